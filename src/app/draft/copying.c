/* Reads the keys of x-faering and the options that concern copies. model/units.c writes them into units. */
#include "app/draft/copying.h"

#include <errno.h>

#include "app/draft/internal.h"
#include "base/encode.h"
#include "base/json.h"
#include "fleet/unit/application-keys.h"

#define A_TIME "a time with its unit, such as 1h"

static const struct {
        const char *file, *option; /* its names */
        const char *expected;
        UnitCopyTime time;
} keys[COPY_KEYS] = {
        [COPY_KEY_EVERY] = {"copy_every", "--copy-every", A_TIME, UNIT_COPY_EVERY},
        [COPY_KEY_KEEP] = {"copy_keep", "--copy-keep", A_TIME, UNIT_COPY_KEEP},
        [COPY_KEY_PAUSE] = {"copy_pause", "--copy-pause", A_TIME, UNIT_COPY_PAUSE},
        [COPY_KEY_TO] = {.file = "copy_to", .option = "--copy-to", .expected = "a machine's name, or a list of names"},
        [COPY_KEY_RECOVER] = {"recover_after", "--recover-after", A_TIME, UNIT_RECOVER_AFTER},
        [COPY_KEY_MIRROR] = {.file = "mirror", .option = "--mirror", .expected = "a size, such as 20G, or never"},
};

void copy_settings_deinit(CopySettings *settings) {
        for (CopyKey key = 0; key < COPY_KEYS; key++)
                free(take_ptr(settings->values[key]));
}

/* ---- values ---- */

static int check_amount(CopyKey key, const char *text, Error *error) {
        const bool is_plain = !text[strspn(text, APP_PLAIN_CHARACTERS " ")];
        uint64_t amount;

        if (key == COPY_KEY_TO || copies_is_never(key, text))
                return 0;
        if (key == COPY_KEY_MIRROR)
                return unit_mirror_size_parse(text, &amount, error);
        return unit_copy_time_parse(keys[key].time, is_plain ? text : "", &amount, error);
}

/* Appends the value as a unit file has it. Only checked words get there. */
static int check_value(CopyKey key, const char *text, Buffer *to, Error *error) {
        const char *separators = key == COPY_KEY_TO ? ", " : " ";

        if (check_amount(key, text, error) < 0)
                return -EINVAL;
        for (const char *at = text + strspn(text, separators); *at; at += strspn(at, separators)) {
                _cleanup_free_ char *word = slice_dup((Slice){at, strcspn(at, separators)});

                if (!word)
                        return -ENOMEM;
                if (unit_host_name_check(word, error) < 0)
                        return -EINVAL;
                (void)buffer_printf(to, "%s%s", buffer_length(to) > 0 ? " " : "", word);
                at += strlen(word);
        }
        return buffer_failed(to);
}

static int put_value(CopyKey key, const char *text, CopySettings *settings, Error *error) {
        _cleanup_buffer_ Buffer value = BUFFER_INIT;
        const int r = check_value(key, text, &value, error);

        if (r < 0)
                return r;
        free(settings->values[key]);
        settings->values[key] = buffer_steal_string(&value, NULL);
        return settings->values[key] ? 0 : -ENOMEM;
}

int app_copying_read_option(CopyKey key, const char *text, CopySettings *given, Error *error) {
        const int r = put_value(key, text, given, error);

        return r == -EINVAL ? error_prefix(error, r, "%s \"%.100s\"", keys[key].option, text) : r;
}

/* ---- the Compose file ---- */

/* YAML has made numbers of some words. */
static bool append_word(const json_t *value, Buffer *to) {
        if (json_is_integer(value))
                (void)buffer_printf(to, "%" JSON_INTEGER_FORMAT, json_integer_value(value));
        else if (json_is_string(value) && strlen(json_string_value(value)) == json_string_length(value))
                (void)buffer_append_string(to, json_string_value(value));
        else
                return false;
        return true;
}

int app_read_copy_keys(const ComposeProject *project, const json_t *own, CopySettings *settings, Error *error) {
        for (CopyKey key = 0; key < COPY_KEYS; key++) {
                const json_t *value = json_object_get(own, keys[key].file);
                const bool is_list = key == COPY_KEY_TO && json_is_array(value);
                _cleanup_buffer_ Buffer text = BUFFER_INIT;
                Error why = ERROR_NONE;
                int r;

                if (!value)
                        continue;
                for (size_t i = 0; i < (is_list ? json_array_size(value) : 1); i++) {
                        (void)buffer_append_string(&text, i > 0 ? " " : "");
                        if (!append_word(is_list ? json_array_get(value, i) : value, &text))
                                return compose_refuse(project, own, keys[key].file, error, "%s must be %s",
                                                      keys[key].file, keys[key].expected);
                }
                r = buffer_string(&text) ? put_value(key, buffer_string(&text), settings, &why) : -ENOMEM;
                if (r == -EINVAL)
                        return compose_refuse(project, own, keys[key].file, error, "%s: %s", keys[key].file, why.text);
                if (r < 0)
                        return r;
        }
        return 0;
}

int app_keep_copy_keys(Service *service, const CopySettings *settings) {
        for (CopyKey key = 0; key < COPY_KEYS; key++)
                if (settings->values[key] && !service->copies[key] &&
                    keep_text(&service->room, settings->values[key], &service->copies[key]) < 0)
                        return -ENOMEM;
        return 0;
}

/* The command may contain secrets, so it travels as a script in the bundle. That gets the container's name as $1. */
int app_read_before_copy(Drafting *service, const json_t *own, Error *error) {
        json_t *value = json_object_get(own, "before_copy"), *item;
        json_auto_t *words =
                json_is_string(value) ? json_pack("[s, s, O]", "/bin/sh", "-c", value) : json_incref(value);
        _cleanup_buffer_ Buffer script = BUFFER_INIT;
        bool is_valid = json_string_length(json_is_array(value) ? json_array_get(value, 0) : value) > 0;
        size_t i;

        if (!value)
                return 0;
        if (!words)
                return -ENOMEM;
        if (service->record->kind != SERVICE_LASTING)
                return compose_refuse(service->project, own, "before_copy", error,
                                      "before_copy needs a container that keeps running, and %s is meant to end",
                                      service->name);
        (void)buffer_append_string(&script, "exec faering containers exec \"$1\"");
        json_array_foreach (words, i, item) {
                _cleanup_buffer_ Buffer word = BUFFER_INIT;

                is_valid &= append_word(item, &word);
                (void)buffer_append_byte(&script, ' ');
                if (buffer_failed(&word) || shell_quote(buffer_text(&word), &script) < 0)
                        return -ENOMEM;
        }
        if (!is_valid)
                return compose_refuse(service->project, own, "before_copy", error,
                                      "before_copy must be a command: a text, or a list of texts");
        if (buffer_append_byte(&script, '\n') < 0 ||
            json_array_append_new(json_object_get(service->work, "files"),
                                  json_pack("{s:s, s:s, s:i}", "path", APP_BEFORE_COPY, "text", buffer_string(&script),
                                            "mode", 0600)) < 0 ||
            json_object_set_new(service->unit, "beforeCopy", json_true()) < 0)
                return -ENOMEM;
        return 0;
}

static const char *first_file_key(const json_t *own) {
        for (CopyKey key = 0; key < COPY_KEYS; key++)
                if (json_object_get(own, keys[key].file) && !copies_is_never(key, json_text(own, keys[key].file)))
                        return keys[key].file;
        return NULL;
}

int app_copying_warn_of_mirrors(ComposeProject *project, const AppDraft *draft, const AppOptions *options) {
        version_foreach (draft->version, service) {
                const json_t *model = json_object_get(json_object_get(draft->work, service->name), "model");
                const json_t *own = json_object_get(model, "x-faering");
                const char *size = copies_value(&(AppOptions){0}, draft->version, service, COPY_KEY_MIRROR);

                if (!*size || !json_object_get(own, "mirror") ||
                    copies_amount(COPY_KEY_MIRROR, json_text(own, "mirror")) == copies_amount(COPY_KEY_MIRROR, size))
                        continue;
                if (!str_equals(size, copies_value(options, draft->version, service, COPY_KEY_MIRROR)))
                        continue; /* an option replaces them all */
                if (compose_warn(project, own, "mirror",
                                 "%s gets the mirror of %s that another service of its group asks for. Services that "
                                 "share data have one mirror",
                                 service->name, size) < 0)
                        return -ENOMEM;
        }
        return 0;
}

int app_copying_settle(ComposeProject *project, AppDraft *draft, Error *error) {
        const json_t *top = json_object_get(project->model, "x-faering"), *work;
        _cleanup_copy_settings_ CopySettings common = {0};
        bool has_data = false;
        const char *name;

        if (app_read_copy_keys(project, top, &common, error) < 0)
                return -ENOMEM; /* app_draft() has checked them */
        json_object_foreach (draft->work, name, work) {
                const json_t *own = json_object_get(json_object_get(work, "model"), "x-faering");
                Service *service = version_service(draft->version, name);

                if (service->volumes.length == 0 && json_object_get(own, "before_copy"))
                        return compose_refuse(project, own, "before_copy", error,
                                              "%s has no data, so its before_copy would never run. Give it the volume "
                                              "that the command writes to",
                                              name);
                if (service->volumes.length == 0 && first_file_key(own) &&
                    compose_warn(
                            project, own, first_file_key(own),
                            "%s has no data, so its %s has no effect. At the top of the file it holds for all services",
                            name, first_file_key(own)) < 0)
                        return -ENOMEM;
                has_data |= service->volumes.length > 0;
                if (!copies_are_carried_by(draft->version, service))
                        memset((void *)service->copies, 0, sizeof(service->copies));
                else if (app_keep_copy_keys(service, &common) < 0)
                        return -ENOMEM;
        }
        if (has_data || !first_file_key(top))
                return 0;
        return compose_warn(project, top, first_file_key(top), "no service has data, so %s has no effect",
                            first_file_key(top));
}

/* ---- what was deployed before ---- */

static bool is_same_amount(CopyKey key, const char *a, const char *b) {
        return a && b && copies_amount(key, a) > 0 && copies_amount(key, a) == copies_amount(key, b);
}

/* The text that the current version has for the service's time or size, or NULL. The service's own text comes first. */
static const char *known_spelling(const AppOptions *options, const Version *current, const Service *service,
                                  CopyKey key) {
        const Service *running = version_service(current, service->name);
        const char *in_unit = copies_value(options, current, running, key);

        if (running && is_same_amount(key, running->copies[key], service->copies[key]))
                return running->copies[key];
        if (is_same_amount(key, in_unit, service->copies[key]))
                return in_unit;
        /* A second text for one amount would count as a change of the file, and so end an option. */
        version_foreach (current, other)
                if (is_same_amount(key, other->copies[key], service->copies[key]))
                        return other->copies[key];
        return NULL;
}

int app_copying_keep_spellings(const AppOptions *options, const Version *current, Version *version) {
        version_foreach (version, service)
                for (CopyKey key = 0; key < COPY_KEYS; key++) {
                        const char *known = known_spelling(options, current, service, key);

                        if (known && keep_text(&service->room, known, &service->copies[key]) < 0)
                                return -ENOMEM;
                }
        return 0;
}

int app_copying_remember(AppOptions *options, const Version *version, const CopySettings *given) {
        for (CopyKey key = 0; key < COPY_KEYS; key++) {
                CopyOption *option = &options->copies[key];
                const char *in_force;
                char *value;

                if (!given->values[key])
                        continue;
                in_force = copies_overall(options, version, key);
                value = strdup(is_same_amount(key, in_force, given->values[key]) ? in_force : given->values[key]);
                free(option->value);
                string_list_deinit(&option->instead);
                option->value = value;
                if (!option->value || copies_written(version, key, &option->instead) < 0)
                        return -ENOMEM;
        }
        return 0;
}
