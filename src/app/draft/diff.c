/* Flattens each side into a mapping from phrases to values, and compares the two mappings. */
#include "app/draft/diff.h"

#include <errno.h>
#include <stdio.h>

#include "app/draft/copying.h"
#include "app/draft/publish.h"
#include "base/encode.h"
#include "base/json.h"
#include "base/text.h"

#define RUNS_AGAIN "runs again"
#define NEW_CONTAINERS "new containers"
#define NEW_DATA "new data, so it runs again"
#define FILES_GO "deleted files go"

bool app_diff_is_event(const char *phrase) {
        return str_equals(phrase, RUNS_AGAIN) || str_equals(phrase, NEW_CONTAINERS) || str_equals(phrase, NEW_DATA) ||
               str_equals(phrase, FILES_GO);
}

json_t *app_container_of(const json_t *files) {
        for (size_t i = 0; i < json_array_size(files); i++) {
                _cleanup_buffer_ Buffer text = BUFFER_INIT;
                const json_t *file = json_array_get(files, i);

                if (str_equals(json_text(file, "path"), "container.json") &&
                    decode_base64(&text, BASE64_STANDARD, slice_from(json_text(file, "data"))) == 0)
                        return json_loadb(buffer_text(&text).data, buffer_length(&text), 0, NULL);
        }
        return NULL;
}

/* Control characters of a name must not reach a terminal. */
static int put(json_t *flat, const char *what, Slice name, json_t *value) {
        _cleanup_free_ char *phrase = str_printf("%s%.*s", what, (int)name.length, name.data);

        if (!phrase)
                return -ENOMEM;
        for (char *at = phrase; *at; at++)
                if ((unsigned char)*at < ' ' || *at == '\x7f')
                        *at = '?';
        return json_object_set_nocheck(flat, phrase, value ?: json_null()) < 0 ? -ENOMEM : 0;
}

static int put_members(json_t *flat, const char *what, json_t *object, const char *but) {
        const char *key;
        json_t *value;

        json_object_foreach (object, key, value)
                if (slice_find_word(slice_from(but), ' ', slice_from(key)) < 0 &&
                    put(flat, what, slice_from(key), value) < 0)
                        return -ENOMEM;
        return 0;
}

/* mounts.c has encoded the path in the container as the first part of a name in the bundle. Returns the rest. */
static const char *decode_target(const char *path, Buffer *to) {
        const char *end;

        path += strlen("files/");
        for (end = path + strcspn(path, "/"); path < end; path++)
                if (*path == '%' && end - path > 2 && decode_hex(to, (Slice){path + 1, 2}) == 0)
                        path += 2;
                else
                        (void)buffer_append_byte(to, *path);
        return end;
}

static int put_file(json_t *flat, json_t *file) {
        const char *path = json_text(file, "path");
        _cleanup_buffer_ Buffer name = BUFFER_INIT;

        if (str_equals(path, APP_BEFORE_COPY))
                return put(flat, "before_copy", slice_from(""), file);
        if (!str_starts_with(path, "files/"))
                return 0;
        (void)buffer_append_string(&name, decode_target(path, &name));
        return buffer_failed(&name) ?: put(flat, "file ", buffer_text(&name), file);
}

/* Whether the file of the old bundle was merged into a folder that the service keeps. A folder itself always stays. */
static bool stays(AppSide from, AppSide to, const json_t *container, const json_t *file) {
        const char *path = json_text(file, "path"), *source;
        _cleanup_buffer_ Buffer target = BUFFER_INIT;
        const json_t *seed;
        Slice top;
        size_t i;

        if (!str_starts_with(path, "files/"))
                return false;
        top = (Slice){path, (size_t)(decode_target(path, &target) - path)};
        source = pairs_get(&to.service->data, text_of(&target));
        if (!*source || !str_equals(source, pairs_get(&from.service->data, text_of(&target))))
                return false;
        json_array_foreach (json_object_get(container, "seeds"), i, seed) {
                const char *place = strchr(source, '/') ? strchr(source, '/') + 1 : "";

                if (json_object_get(seed, "incoming") && str_equals(json_text(seed, "to"), place))
                        return false; /* the folder has outgrown the bundle, and nobody knows what it has lost */
                if (json_flag(seed, "clean") && slice_equals(top, slice_from(json_text(seed, "from"))))
                        return json_flag(file, "directory");
        }
        return true;
}

/* With the same text before it, a higher mark means that the job meets new data. */
static bool only_runs_again(const Service *from, const Service *to) {
        const char *old = strstr(from->unit, "\nSince="), *new = strstr(to->unit, "\nSince=");

        return old && new &&
               old - from->unit == new - to->unit &&strncmp(from->unit, to->unit, (size_t)(old - from->unit)) == 0 &&
               strtoul(new + strlen("\nSince="), NULL, 10) > strtoul(old + strlen("\nSince="), NULL, 10);
}

static int flatten_bundle(const json_t *files, json_t *flat) {
        json_auto_t *container = app_container_of(files);
        json_t *body = json_object_get(container, "create"), *value;
        json_auto_t *networks =
                json_pack("[O?, O?, O?, O?]", json_object_get(flat, "networks"), json_object_get(container, "networks"),
                          json_object_get(body, "NetworkingConfig"),
                          json_object_get(json_object_get(body, "HostConfig"), "NetworkMode"));
        size_t i;

        json_array_foreach (json_object_get(body, "Env"), i, value) {
                const char *text = json_as_text(value);

                if (put(flat, "variable ", (Slice){text, strcspn(text, "=")}, value) < 0)
                        return -ENOMEM;
        }
        json_array_foreach (files, i, value)
                if (put_file(flat, value) < 0)
                        return -ENOMEM;
        json_array_foreach (json_object_get(container, "seeds"), i, value)
                if (json_object_get(value, "incoming") &&
                    put(flat, "files in ", slice_from(json_text(value, "to")), value) < 0)
                        return -ENOMEM;
        return put_members(flat, "label ", json_object_get(body, "Labels"), "")
               ?: put_members(flat, "setting ", body, "Env Labels Image HostConfig NetworkingConfig")
               ?: put_members(flat, "setting ", json_object_get(body, "HostConfig"), "NetworkMode PortBindings")
               ?: put(flat, "ports", slice_from(""), json_object_get(json_object_get(body, "HostConfig"), "PortBindings"))
               ?: put(flat, "networks", slice_from(""), networks)
               ?: put(flat, "volumes", slice_from(""), json_object_get(container, "volumes"));
}

static int put_published(json_t *flat, const Service *service) {
        for (size_t i = 0; i < service->publish.keys.length; i++) {
                const char *name = service->publish.keys.items[i];
                json_auto_t *value = json_sprintf("%s %s", service->publish.values.items[i],
                                                  pairs_get(&service->publish_options, name));

                if (!value || put(flat, app_publish_prefix(name), slice_from(app_publish_shown(name)), value) < 0)
                        return -ENOMEM;
        }
        return 0;
}

/* The stored form has each setting as one value, which makes them easy to compare. */
static int flatten(AppSide side, bool with_bundle, json_t *flat) {
        static const char *const keys[][2] = {{"replicas", "number of instances"},
                                              {"needs", "dependencies"},
                                              {"schedule", "schedule"},
                                              {"cluster", "networks"},
                                              {"together", "placement"}};
        json_auto_t *record = service_write(side.service);
        json_t *copies = json_object_get(record, "copies");

        if (!record)
                return -ENOMEM;
        for (size_t i = 0; i < ARRAY_SIZE(keys); i++)
                if (put(flat, keys[i][1], slice_from(""), json_object_get(record, keys[i][0])) < 0)
                        return -ENOMEM;
        if (put(flat, "recover_after", slice_from(""), json_object_get(copies, "recover")) < 0 ||
            put(flat, "mirror", slice_from(""), json_object_get(copies, "mirror")) < 0)
                return -ENOMEM;
        (void)json_object_del(copies, "recover");
        (void)json_object_del(copies, "mirror");
        if (put_members(flat, "copy_", copies, "") < 0 || put_published(flat, side.service) < 0 ||
            put_members(flat, "redirect of ", json_object_get(record, "redirects"), "") < 0)
                return -ENOMEM;
        return put(flat, "image", slice_from(""), json_object_get(json_object_get(record, "image"), "use"))
                       ?: with_bundle ? flatten_bundle(side.files, flat)
                                      : 0;
}

int app_diff(AppSide from, AppSide to, json_t *phrases) {
        const bool with_bundles = from.files && to.files;
        const size_t before = json_array_size(phrases);
        json_auto_t *old = json_object(), *new = json_object(), *container = app_container_of(to.files);
        const char *phrase;
        json_t *value;

        if (flatten(from, with_bundles, old) < 0 || flatten(to, with_bundles, new) < 0)
                return -ENOMEM;
        json_object_foreach (new, phrase, value)
                if (!json_equal(value, json_object_get(old, phrase)) &&
                    json_array_append_new(
                            phrases, json_sprintf("%s%s", phrase, json_object_get(old, phrase) ? "" : " (new)")) < 0)
                        return -ENOMEM;
        json_object_foreach (old, phrase, value)
                if (!json_object_get(new, phrase) &&
                    json_array_append_new(phrases, json_sprintf("%s%s", phrase,
                                                                stays(from, to, container, value) ? APP_DIFF_STAYS
                                                                                                  : " (removed)")) < 0)
                        return -ENOMEM;
        if (from.service->recreated != to.service->recreated &&
            app_list_add(phrases, to.service->kind == SERVICE_JOB ? RUNS_AGAIN : NEW_CONTAINERS) < 0)
                return -ENOMEM;
        if (json_array_size(phrases) > before || str_equals(from.service->unit, to.service->unit))
                return 0;
        if (only_runs_again(from.service, to.service))
                return app_list_add(phrases, NEW_DATA);
        if (!str_equals(from.service->cleaned, to.service->cleaned) && *to.service->cleaned)
                return app_list_add(phrases, FILES_GO);
        return app_list_add(phrases, with_bundles || str_equals(from.service->bundle, to.service->bundle)
                                             ? "its unit file"
                                             : "settings or files");
}
