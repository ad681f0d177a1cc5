/* write_files, in the order of the cloud-config. All contents are decoded here, before any is written. */
#include <errno.h>

#include "host/boot/config/content.h"
#include "host/boot/config/keys.h"
#include "host/boot/config/planner.h"
#include "host/boot/config/values.h"

const ConfigKey write_files_keys[] = {
        {"encoding", KEY_STRING, .ours_pattern = "^ *(text/plain|([gG][zZ]([iI][pP])?\\+?)?([bB]([aA][sS][eE])?64)?) *$",
         .pattern = "^(base64|b64|gz|gzip|gz\\+base64|gzip\\+base64|gz\\+b64|gzip\\+b64)$"},
        {"content", .type = KEY_STRING},
        {"owner", .type = KEY_STRING},
        {"path", .type = KEY_STRING},
        {"permissions", KEY_STRING, .ours_pattern = "^(0[oO][0-7]{1,4}|0*[0-7]{1,4}|[1-9][0-9]{0,3}|0x[0-9a-fA-F]{1,3})$",
         .pattern = "^0?[0-7]{3,4}$"},
        {"append", KEY_ANY, .ours = true},
        {"defer", KEY_ANY, .ours = true},
        {"source", KEY_ANY, .ours = true, .instead = "fetch the file in runcmd, with curl"},
        {0},
};

/* coreos-cloudinit takes a value of the wrong type for none. Otherwise it leaves the file out, which would be emptied. */
static int read_text(Planner *planner, const ConfigNode *file, const char *name, Slice *ret) {
        const ConfigEntry *entry = config_peek(file, name);

        *ret = config_string(file, name);
        if (!entry || entry->used || planner->coreos)
                return 0;
        return value_refuse(entry, "a text; put it in quotes, or below \"|\"", planner->error);
}

static int read_content(Planner *planner, const ConfigNode *file, const char *path, Buffer *content) {
        Slice text, encoding;
        int r;

        if (read_text(planner, file, "content", &text) < 0 || read_text(planner, file, "encoding", &encoding) < 0)
                return -EINVAL;
        r = (planner->coreos ? content_decode : content_decode_loosely)(text, encoding, content, planner->error);
        if (r < 0 && r != -ENOMEM) /* also when it is too long: that is this file's own limit */
                return error_prefix(planner->error, -EINVAL, "line %u: cannot decode the content of %s", file->line, path);
        return r;
}

static bool has_nul(Slice text) {
        return text.length > 0 && memchr(text.data, '\0', text.length);
}

static int plan_file(Planner *planner, const ConfigNode *file, const char *path) {
        _cleanup_buffer_ Buffer content = BUFFER_INIT;
        Step step = {.kind = STEP_FILE, .line = file->line, .owns_folders = !planner->coreos};
        bool appends = false, defers = false;
        Slice owner;
        int r;

        if (str_equals(path, "/"))
                return error_set(planner->error, -EINVAL, "line %u: an element of write_files has no path", file->line);
        if (read_text(planner, file, "owner", &owner) < 0 || value_bool(file, "append", &appends, planner->error) < 0 ||
            value_bool(file, "defer", &defers, planner->error) < 0)
                return -EINVAL;
        if (has_nul(config_string(file, "path")) || has_nul(owner))
                return error_set(planner->error, -EINVAL, "line %u: a path or owner contains a NUL "
                                                          "character", file->line);
        if (config_peek(file, "source") && !config_peek(file, "content")) /* it would be emptied */
                return error_set(planner->error, -EINVAL, "line %u: %s is not written, as source: is not supported; fetch it in runcmd, with curl",
                                 file->line, path);
        r = planner_read_mode(planner, file, path, &step.mode);
        if (r >= 0)
                r = read_content(planner, file, path, &content);
        if (r < 0)
                return r;
        step.text = buffer_steal_string(&content, &step.text_length);
        step.path = strdup(path);
        step.owner = owner.length ? slice_dup(owner) : NULL;
        if (!step.text || !step.path || (owner.length && !step.owner))
                return planner_add(planner, step, false);
        if (appends) {
                step.kind = STEP_APPEND;
                step.unless_there = planner->facts->begun_before;
                if (config_is_null(config_child(file, "permissions")))
                        step.mode = PLAN_MODE_KEEP;
        }
        return defers ? planner_add_deferred(planner, step) : planner_add(planner, step, true);
}

int plan_write_files(Planner *planner) {
        const ConfigEntry *entry = config_entry(planner->root, "write_files");
        const ConfigNode *files = entry ? entry->value : NULL;
        int r = 0;

        if (config_is_null(files) || (files->kind != CONFIG_SEQUENCE && planner->coreos))
                return 0;
        if (files->kind != CONFIG_SEQUENCE)
                return value_refuse(entry, "a list: begin each file with \"- path:\"", planner->error);
        for (size_t i = 0; i < files->length && r >= 0; i++) {
                const ConfigNode *file = files->entries[i].value;
                _cleanup_free_ char *path = path_clean(config_string(file, "path"));

                if (!path)
                        return -ENOMEM;
                if (file->kind == CONFIG_MAP || (!planner->coreos && !config_is_null(file)))
                        r = planner_tolerate_item(planner, plan_file(planner, file, path), file,
                                                  str_equals(path, "/") ? NULL : path);
        }
        return r;
}
