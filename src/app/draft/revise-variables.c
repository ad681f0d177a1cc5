/* Each covered setting is taken whole from the new draft, so it does not matter how often a service was revised before. */
#include "app/draft/revise-variables.h"

#include <errno.h>

#include "app/model/writes.h"
#include "base/encode.h"
#include "base/json.h"

/* A key of a service in the Compose file, and its member in the body that creates the container. */
static const struct {
        const char *key, *member;
} covered[] = {
        {"environment", "Env"},        {"command", "Cmd"}, {"entrypoint", "Entrypoint"}, {"user", "User"},
        {"working_dir", "WorkingDir"},
};

static json_t *work_of(const Replay *replay, const char *service) {
        return json_object_get(replay->draft.work, service);
}

static json_t *body_of(const Replay *replay, const char *service) {
        return json_object_get(json_object_get(work_of(replay, service), "container"), "create");
}

static json_t *setting_of(const Replay *replay, const char *service, const char *key) {
        return json_object_get(json_object_get(work_of(replay, service), "model"), key);
}

static json_t *test_of(const json_t *body) {
        return json_object_get(json_object_get(body, "Healthcheck"), "Test");
}

static bool is_command(const json_t *test) {
        return str_starts_with(json_item(test, 0), "CMD");
}

/* Whether a service has a health check at all is written in its unit. */
static bool covers_test(VariablesChange change, const char *service) {
        return is_command(test_of(body_of(change.deployed, service))) &&
               is_command(test_of(body_of(change.wanted, service)));
}

/* ---- revising ---- */

static int take_member(json_t *to, const json_t *from, const char *member) {
        if (json_object_get(from, member))
                return json_object_set(to, member, json_object_get(from, member)) < 0 ? -ENOMEM : 0;
        (void)json_object_del(to, member);
        return 0;
}

/* The container also has labels of our own, which depend on the cluster. */
static int revise_labels(VariablesChange change, const char *service, json_t *body) {
        const Replay *const replays[] = {change.deployed, change.wanted};
        const json_t *wanted = json_object_get(body_of(change.wanted, service), "Labels"), *value;
        const char *label;

        for (size_t i = 0; i < ARRAY_SIZE(replays); i++)
                json_object_foreach (setting_of(replays[i], service, "labels"), label, value)
                        if (take_member(json_object_get(body, "Labels"), wanted, label) < 0)
                                return -ENOMEM;
        return 0;
}

static int revise_body(VariablesChange change, const char *service, json_t *body) {
        const json_t *wanted = body_of(change.wanted, service);

        for (size_t i = 0; i < ARRAY_SIZE(covered); i++)
                if (take_member(body, wanted, covered[i].member) < 0)
                        return -ENOMEM;
        if (covers_test(change, service) &&
            json_object_set(json_object_get(body, "Healthcheck"), "Test", test_of(wanted)) < 0)
                return -ENOMEM;
        return change.is_of_key ? 0 : revise_labels(change, service, body);
}

/* 1: the entry has other data now. */
static int revise_text(json_t *entry, const json_t *text) {
        _cleanup_buffer_ Buffer data = BUFFER_INIT;

        if (!text || !json_object_get(entry, "data"))
                return 0;
        if (encode_base64(&data, BASE64_STANDARD, json_string_value(text), json_string_length(text)) < 0)
                return -ENOMEM;
        if (slice_equals(buffer_text(&data), json_as_slice(json_object_get(entry, "data"))))
                return 0;
        return json_object_set_new(entry, "data", json_string(buffer_string(&data))) < 0 ? -ENOMEM : 1;
}

/* A deploy digests the entries in the order of the draft's files, and a stored bundle has them sorted. */
static int digest_files(const json_t *drafted, const json_t *files, char digest[static APP_DIGEST_TEXT]) {
        json_auto_t *ordered = json_array();
        json_t *file, *entry;
        size_t i, k;

        json_array_foreach (drafted, i, file)
                json_array_foreach (files, k, entry) {
                        const char *top = json_text(file, "path"), *path = json_text(entry, "path");

                        if (str_starts_with(path, top) && strchr("/", path[strlen(top)]) &&
                            json_array_append(ordered, entry) < 0)
                                return -ENOMEM;
                }
        return app_digest_json(ordered, digest);
}

/* As in a deploy, the mark of --delete-files ends when any file changes. */
static int revise_files(const json_t *drafted, Service *service, json_t *container, json_t *files) {
        char digest[APP_DIGEST_TEXT];
        bool has_changed = false;
        json_t *item;
        size_t i;

        json_array_foreach (drafted, i, item) {
                const int r =
                        revise_text(json_find(files, "path", json_text(item, "path")), json_object_get(item, "text"));

                if (r < 0)
                        return r;
                has_changed |= r > 0;
        }
        if (!has_changed)
                return 0;
        if (digest_files(drafted, files, digest) < 0 ||
            json_object_set_new(container, "files", json_string(digest)) < 0)
                return -ENOMEM;
        service->cleaned = "";
        json_array_foreach (json_object_get(container, "seeds"), i, item)
                (void)json_object_del(item, "clean");
        return 0;
}

int app_revise_variables(VariablesChange change, const Version *version, Service *service, json_t *container,
                         json_t *files) {
        const json_t *work = work_of(change.wanted, service->name);

        if (!work || !work_of(change.deployed, service->name))
                return 0;
        if (revise_body(change, service->name, json_object_get(container, "create")) < 0 ||
            revise_files(json_object_get(work, "files"), service, container, files) < 0)
                return -ENOMEM;
        service->has_old_variables = false;
        return service_find_writes(version, service, container); /* a variable can name the place of a database */
}

/* ---- what is left ---- */

/* Whether the two differ in more than that member, which may be NULL. */
static bool differ_beside(const json_t *a, const json_t *b, const char *member) {
        json_auto_t *first = json_copy((json_t *)(uintptr_t)a), *second = json_copy((json_t *)(uintptr_t)b);

        if (member) {
                (void)json_object_del(first, member);
                (void)json_object_del(second, member);
        }
        return (first || second) && !json_equal(first, second);
}

static bool is_left(VariablesChange change, const char *service, const char *key) {
        const json_t *deployed = setting_of(change.deployed, service, key),
                     *wanted = setting_of(change.wanted, service, key);

        for (size_t i = 0; i < ARRAY_SIZE(covered); i++)
                if (str_equals(key, covered[i].key))
                        return false;
        if (str_equals(key, "x-faering"))
                return differ_beside(deployed, wanted, "before_copy");
        if (str_starts_with(key, "x-") || (str_equals(key, "labels") && !change.is_of_key))
                return false;
        return differ_beside(deployed, wanted,
                             str_equals(key, "healthcheck") && covers_test(change, service) ? "test" : NULL);
}

/* The values of a build's secrets are not in the model. */
static bool has_other_build_secrets(VariablesChange change, const char *service) {
        const json_t *deployed = json_object_get(work_of(change.deployed, service), "image");
        const json_t *wanted = json_object_get(work_of(change.wanted, service), "image");

        return differ_beside(json_object_get(deployed, "variables"), json_object_get(wanted, "variables"), NULL);
}

int app_list_unrevised(VariablesChange change, const char *service, StringList *keys) {
        const Replay *const replays[] = {change.deployed, change.wanted};
        const json_t *value;
        const char *key;

        for (size_t i = 0; i < ARRAY_SIZE(replays); i++)
                json_object_foreach (json_object_get(work_of(replays[i], service), "model"), key, value)
                        if (is_left(change, service, key) && list_add_once(keys, key) < 0)
                                return -ENOMEM;
        return has_other_build_secrets(change, service) ? list_add_once(keys, "build") : 0;
}

/* The text of a secret or a config is covered, and the path of its file is not. */
static bool has_other_files(const json_t *deployed, json_t *wanted) {
        const json_t *item;
        const char *name;

        json_object_foreach (wanted, name, item)
                if (differ_beside(json_object_get(deployed, name), item, "content"))
                        return true;
        return false;
}

int app_list_unrevised_at_top(VariablesChange change, StringList *keys) {
        static const char *const sections[] = {"networks", "volumes", "x-faering"};
        static const char *const of_files[] = {"secrets", "configs"};
        const json_t *deployed = change.deployed->project.model, *wanted = change.wanted->project.model;

        for (size_t i = 0; i < ARRAY_SIZE(sections); i++)
                if (differ_beside(json_object_get(deployed, sections[i]), json_object_get(wanted, sections[i]), NULL) &&
                    list_add_once(keys, sections[i]) < 0)
                        return -ENOMEM;
        for (size_t i = 0; i < ARRAY_SIZE(of_files); i++)
                if (has_other_files(json_object_get(deployed, of_files[i]), json_object_get(wanted, of_files[i])) &&
                    list_add_once(keys, of_files[i]) < 0)
                        return -ENOMEM;
        return 0;
}
