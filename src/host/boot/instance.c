#include "host/boot/instance.h"

#include <errno.h>
#include <jansson.h>

#include "base/json-write.h"
#include "base/json.h"

enum { INSTANCE_VERSION = 1 };

void instance_deinit(Instance *instance) {
        free(instance->id);
        free(instance->machine);
        string_list_deinit(&instance->begun);
        string_list_deinit(&instance->once);
        string_list_deinit(&instance->done);
        *instance = (Instance){0};
}

static int read_list(const json_t *json, const char *name, StringList *list) {
        size_t i;
        json_t *one;
        int r = 0;

        json_array_foreach (json_object_get(json, name), i, one)
                if (r >= 0 && json_is_string(one) && i < INSTANCE_SOURCES_MAX)
                        r = string_list_add(list, json_string_value(one));
        return r;
}

int instance_parse(Slice text, Instance *instance, Error *error) {
        json_t *json = json_loadb(text.data, text.length, 0, NULL);
        const char *id = json_string_value(json_object_get(json, "instance"));
        const char *machine = json_string_value(json_object_get(json, "machine"));
        long long version = json_int(json, "version");
        int r = json_is_object(json) ? 0
                                     : error_set(error, -EINVAL,
                                                 "%s is damaged: remove it to apply the user-data again from the start",
                                                 INSTANCE_PATH);

        if (version > INSTANCE_VERSION)
                r = error_set(error, -EPROTONOSUPPORT,
                              "%s has format %lld, and this version of Faering reads format %d: install the version "
                              "that wrote it, or a later one",
                              INSTANCE_PATH, version, INSTANCE_VERSION);
        if (r >= 0 && id && *id) {
                instance->id = strdup(id);
                r = instance->id ? 0 : -ENOMEM;
        }
        if (r >= 0 && machine && *machine) {
                instance->machine = strdup(machine);
                r = instance->machine ? 0 : -ENOMEM;
        }
        if (r >= 0)
                r = read_list(json, "begun", &instance->begun);
        if (r >= 0)
                r = read_list(json, "once", &instance->once);
        if (r >= 0)
                r = read_list(json, "done", &instance->done);
        json_decref(json);
        return r;
}

/* *have becomes `now`, and everything is to be done for it if it was another. */
static int take(Instance *instance, char **have, const char *now) {
        bool is_other = now && *now && *have && !str_equals(*have, now);

        if (!now || !*now || (*have && !is_other))
                return 0;
        if (is_other) {
                string_list_deinit(&instance->begun);
                string_list_deinit(&instance->once);
                string_list_deinit(&instance->done);
                instance->begun = instance->once = instance->done = (StringList){0};
        }
        free(*have);
        *have = strdup(now);
        return *have ? is_other : -ENOMEM;
}

int instance_take_id(Instance *instance, const char *id) {
        return take(instance, &instance->id, id);
}

int instance_take_machine(Instance *instance, const char *uuid) {
        int r = take(instance, &instance->machine, uuid);

        if (r > 0) { /* the cloud's name for it is another one, too, which says nothing new */
                free(instance->id);
                instance->id = NULL;
        }
        return r;
}

int instance_note(StringList *list, const char *source) {
        if (string_list_contains(list, source))
                return 0;
        if (list->length == INSTANCE_SOURCES_MAX) {
                free(list->items[0]);
                memmove(list->items, list->items + 1, list->length * sizeof(*list->items));
                list->length--;
        }
        return string_list_add(list, source);
}

int instance_load(const RootFiles *files, Instance *instance, Error *error) {
        _cleanup_buffer_ Buffer text = BUFFER_INIT;
        int r = root_files_read(files, INSTANCE_PATH, INSTANCE_FILE_MAX, &text, error);

        return r == -ENOENT ? 0 : r < 0 ? r : instance_parse(buffer_slice(&text), instance, error);
}

int instance_save(RootFiles *files, const Instance *instance, Error *error) {
        _cleanup_buffer_ Buffer text = BUFFER_INIT;
        JsonWriter json = json_writer(&text);
        int r;

        json_begin_object(&json);
        json_field_u64(&json, "version", INSTANCE_VERSION);
        json_field_string(&json, "instance", instance->id ?: "");
        json_field_string(&json, "machine", instance->machine ?: "");
        json_field_strings(&json, "begun", &instance->begun);
        json_field_strings(&json, "once", &instance->once);
        json_field_strings(&json, "done", &instance->done);
        json_end_object(&json);
        (void)buffer_append_byte(&text, '\n');
        if (buffer_failed(&text) < 0)
                return -ENOMEM;
        r = files->base.ops->write(&files->base, INSTANCE_PATH, buffer_slice(&text), 0644,
                                   (FileOwner){BOOT_FILE_KEEP, (gid_t)BOOT_FILE_KEEP}, error);
        return min_of(r, 0);
}
