/* Reads the keys of x-faering and the options that concern copies, and writes them into units. */
#include "app/copying.h"

#include <errno.h>

#include "app/internal.h"
#include "base/encode.h"
#include "base/json.h"
#include "fleet/unit/application-keys.h"

#define OWN_SECTION "\n[X-Faering]\n"
#define FOLLOWS "\nFollows="

static const struct {
        const char *record, *file, *option, *unit; /* its names */
        UnitCopyTime time;
} keys[APP_COPY_KEYS] = {
        [APP_COPY_EVERY] = {"every", "copy_every", "--copy-every", "CopyEvery", UNIT_COPY_EVERY},
        [APP_COPY_KEEP] = {"keep", "copy_keep", "--copy-keep", "CopyKeep", UNIT_COPY_KEEP},
        [APP_COPY_PAUSE] = {"pause", "copy_pause", "--copy-pause", "CopyPause", UNIT_COPY_PAUSE},
        [APP_COPY_TO] = {.record = "to", .file = "copy_to", .option = "--copy-to", .unit = "CopyTo"},
};

/* ---- values ---- */

/* Appends the value as a unit file has it. Only checked words get there. */
static int check_value(AppCopyKey key, const char *text, Buffer *to, Error *error) {
        const char *separators = key == APP_COPY_TO ? ", " : " ";
        Usec time;

        if (key != APP_COPY_TO && !(key == APP_COPY_EVERY && str_equals(text, APP_COPY_NEVER)) &&
            unit_copy_time_parse(keys[key].time, text[strspn(text, APP_PLAIN_CHARACTERS " ")] ? "" : text, &time,
                                 error) < 0)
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

static int put_value(AppCopyKey key, const char *text, json_t *settings, Error *error) {
        _cleanup_buffer_ Buffer value = BUFFER_INIT;
        const int r = check_value(key, text, &value, error);

        if (r < 0)
                return r;
        return json_object_set_new(settings, keys[key].record, json_string(buffer_string(&value))) < 0 ? -ENOMEM : 0;
}

int app_copying_read_option(AppCopyKey key, const char *text, json_t *options, Error *error) {
        const int r = put_value(key, text, options, error);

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

int app_read_copy_keys(const ComposeProject *project, const json_t *own, json_t *settings, Error *error) {
        for (AppCopyKey key = 0; key < APP_COPY_KEYS; key++) {
                const json_t *value = json_object_get(own, keys[key].file);
                const bool is_list = key == APP_COPY_TO && json_is_array(value);
                _cleanup_buffer_ Buffer text = BUFFER_INIT;
                Error why = ERROR_NONE;
                int r;

                if (!value)
                        continue;
                for (size_t i = 0; i < (is_list ? json_array_size(value) : 1); i++) {
                        (void)buffer_append_string(&text, i > 0 ? " " : "");
                        if (!append_word(is_list ? json_array_get(value, i) : value, &text))
                                return compose_refuse(project, own, keys[key].file, error, "%s must be %s",
                                                      keys[key].file,
                                                      key == APP_COPY_TO ? "a machine's name, or a list of names"
                                                                         : "a time with its unit, such as 1h");
                }
                r = buffer_string(&text) ? put_value(key, buffer_string(&text), settings, &why) : -ENOMEM;
                if (r == -EINVAL)
                        return compose_refuse(project, own, keys[key].file, error, "%s: %s", keys[key].file, why.text);
                if (r < 0)
                        return r;
        }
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
        if (!str_equals(json_text(service->record, "kind"), "service"))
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

static bool has_volumes(const json_t *record) {
        return json_array_size(json_object_get(record, "volumes")) > 0;
}

/*
 * The keys hold for all volumes of a group, so one unit would be enough. A job runs again when its unit changes, so it gets
 * the application's settings only if no lasting service of its group can carry them.
 */
static bool is_carrier(const json_t *version, const char *service) {
        const json_t *services = json_object_get(version, "services"), *record = json_object_get(services, service);
        _cleanup_string_list_ StringList group = {0};

        if (!has_volumes(record))
                return false;
        if (!str_equals(json_text(record, "kind"), "job") || json_object_get(record, "copies"))
                return true;
        (void)app_group_of(version, service, &group); /* without memory, the job carries them, too */
        for (size_t i = 0; i < group.length; i++) {
                const json_t *other = json_object_get(services, group.items[i]);

                if (has_volumes(other) && !str_equals(json_text(other, "kind"), "job") &&
                    json_int(other, "replicas") > 0)
                        return false;
        }
        return true;
}

static const char *first_file_key(const json_t *own) {
        for (AppCopyKey key = 0; key < APP_COPY_KEYS; key++)
                if (json_object_get(own, keys[key].file))
                        return keys[key].file;
        return NULL;
}

int app_copying_settle(ComposeProject *project, AppDraft *draft, Error *error) {
        const json_t *top = json_object_get(project->model, "x-faering"), *work;
        json_auto_t *common = json_object();
        bool has_data = false;
        const char *name;

        if (!common || app_read_copy_keys(project, top, common, error) < 0)
                return -ENOMEM; /* app_draft() has checked them */
        json_object_foreach (draft->work, name, work) {
                const json_t *own = json_object_get(json_object_get(work, "model"), "x-faering");
                json_t *record = json_object_get(json_object_get(draft->version, "services"), name);

                if (!has_volumes(record) && json_object_get(own, "before_copy"))
                        return compose_refuse(project, own, "before_copy", error,
                                              "%s has no data, so its before_copy would never run. Give it the volume "
                                              "that the command writes to",
                                              name);
                if (!has_volumes(record) && first_file_key(own) &&
                    compose_warn(
                            project, own, first_file_key(own),
                            "%s has no data, so its %s has no effect. At the top of the file it holds for all services",
                            name, first_file_key(own)) < 0)
                        return -ENOMEM;
                has_data |= has_volumes(record);
                if (!is_carrier(draft->version, name)) {
                        (void)json_object_del(record, "copies");
                        continue;
                }
                if (json_object_size(common) > 0 &&
                    ((!json_object_get(record, "copies") && json_object_set_new(record, "copies", json_object()) < 0) ||
                     json_object_update_missing(json_object_get(record, "copies"), common) < 0))
                        return -ENOMEM;
        }
        if (has_data || !first_file_key(top))
                return 0;
        return compose_warn(project, top, first_file_key(top), "no service has data, so %s has no effect",
                            first_file_key(top));
}

/* ---- the options ---- */

/* The different values that the version's services have for the key, as the keys of an object. */
static json_t *written_values(const json_t *version, AppCopyKey key) {
        json_t *values = json_object();
        const json_t *record;
        const char *name;

        json_object_foreach (json_object_get(version, "services"), name, record) {
                const char *value = json_text(json_object_get(record, "copies"), keys[key].record);

                if (*value && json_object_set_new(values, value, json_true()) < 0) {
                        json_decref(values);
                        return NULL;
                }
        }
        return values;
}

int app_copying_remember(json_t *head, const json_t *version, const json_t *options) {
        for (AppCopyKey key = 0; key < APP_COPY_KEYS; key++) {
                json_t *value = json_object_get(options, keys[key].record);

                if (!value)
                        continue;
                if ((!json_object_get(head, "copies") && json_object_set_new(head, "copies", json_object()) < 0) ||
                    json_object_set_new(
                            json_object_get(head, "copies"), keys[key].record,
                            json_pack("{s:O, s:o}", "value", value, "instead", written_values(version, key))) < 0)
                        return -ENOMEM;
        }
        return 0;
}

/* Whether the version has exactly the values that it had when the option was given. */
static bool option_holds(const json_t *option, const json_t *version, AppCopyKey key) {
        json_auto_t *written = option ? written_values(version, key) : NULL;

        return option && json_equal(written, json_object_get(option, "instead"));
}

const char *app_copying_value(const json_t *options, const json_t *version, const char *service, AppCopyKey key) {
        const json_t *record = json_object_get(json_object_get(version, "services"), service);
        const json_t *option = json_object_get(options, keys[key].record);
        const char *value;

        if (!is_carrier(version, service))
                return "";
        value = option_holds(option, version, key) ? json_text(option, "value")
                                                   : json_text(json_object_get(record, "copies"), keys[key].record);
        return key == APP_COPY_EVERY && str_equals(value, APP_COPY_NEVER) ? "" : value;
}

const char *app_copying_overall(const json_t *options, const json_t *version, AppCopyKey key) {
        const char *name, *best = "";
        const json_t *record;
        Usec best_time = 0;

        json_object_foreach (json_object_get(version, "services"), name, record) {
                const char *value = app_copying_value(options, version, name, key);
                Usec time = 0;

                if (!*value)
                        continue;
                if (key != APP_COPY_EVERY && key != APP_COPY_KEEP)
                        return value;
                (void)unit_copy_time_parse(keys[key].time, value, &time, NULL);
                if (!*best || (key == APP_COPY_EVERY ? time < best_time : time > best_time)) {
                        best = value;
                        best_time = time;
                }
        }
        return best;
}

/* ---- units ---- */

static void write_keys(const json_t *options, const json_t *version, const char *service, Buffer *to) {
        for (AppCopyKey key = 0; key < APP_COPY_KEYS; key++) {
                const char *value = app_copying_value(options, version, service, key);

                if (*value)
                        (void)buffer_printf(to, "%s=%s\n", keys[key].unit, value);
        }
}

/* Adds the services that the text follows, directly or not. */
static int find_followed(const json_t *version, const char *text, StringList *followed) {
        for (size_t next = 0;; next++) {
                for (const char *at = strstr(text, FOLLOWS); at; at = strstr(at, FOLLOWS)) {
                        _cleanup_free_ char *name = NULL;

                        at += strlen(FOLLOWS);
                        name = slice_dup((Slice){at, strcspn(at, " ")});
                        if (!name || (!string_list_contains(followed, name) && string_list_add(followed, name) < 0))
                                return -ENOMEM;
                }
                if (next == followed->length)
                        return 0;
                text = json_text(json_object_get(json_object_get(version, "services"), followed->items[next]), "unit");
        }
}

char *app_unit_text(const json_t *options, const json_t *version, const char *service, bool is_timer) {
        const json_t *record = json_object_get(json_object_get(version, "services"), service);
        const char *text = json_text(record, is_timer ? "timer" : "unit");
        const char *own = strstr(text, OWN_SECTION) ?: text + strlen(text);
        _cleanup_buffer_ Buffer result = BUFFER_INIT, theirs = BUFFER_INIT;
        _cleanup_string_list_ StringList followed = {0};
        char digest[APP_DIGEST_TEXT];

        (void)buffer_append(&result, text, (size_t)(own - text));
        if (!is_timer)
                write_keys(options, version, service, &result);
        (void)buffer_append_string(&result, own);

        /* The digests of Follows= do not cover these keys, and a unit must be replaced with those that it follows. */
        if (find_followed(version, text, &followed) < 0)
                return NULL;
        for (size_t i = 0; i < followed.length; i++)
                write_keys(options, version, followed.items[i], &theirs);
        if (buffer_failed(&theirs) || app_digest(buffer_text(&theirs), digest) < 0)
                return NULL;
        if (buffer_length(&theirs) > 0)
                (void)buffer_printf(&result, "FollowsCopies=%.12s\n", digest);
        return buffer_steal_string(&result, NULL);
}
