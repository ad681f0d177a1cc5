/* Reads where a service's image comes from, and turns its `build` section into the arguments of "docker build". */
#include <errno.h>

#include "app/draft/internal.h"
#include "base/json.h"

/* An option with a value for each entry of the key. */
static const struct {
        const char *key, *option;
} options[] = {
        {"args", "--build-arg"},    {"extra_hosts", "--add-host"}, {"labels", "--label"},   {"network", "--network"},
        {"no_cache", "--no-cache"}, {"platforms", "--platform"},   {"pull", "--pull"},      {"shm_size", "--shm-size"},
        {"tags", "--tag"},          {"target", "--target"},        {"ulimits", "--ulimit"},
};

#define WITHOUT_EFFECT "cache_from cache_to isolation provenance sbom"
#define READ_BELOW "context dockerfile dockerfile_inline secrets"

static int add(json_t *arguments, json_t *argument) {
        return json_array_append_new(arguments, argument) < 0 ? -ENOMEM : 0;
}

/* `name` is the key of a mapping's entry, or NULL. */
static int add_value(json_t *arguments, const char *option, const char *name, const json_t *value) {
        _cleanup_buffer_ Buffer text = BUFFER_INIT;

        if (json_is_null(value)) /* an argument that is set nowhere keeps the Dockerfile's default */
                return 0;
        (void)buffer_printf(&text, "%s=%s%s", option, name ?: "", name ? "=" : "");
        if (json_is_object(value))
                (void)buffer_printf(&text, "%lld:%lld", (long long)json_int(value, "soft"),
                                    (long long)json_int(value, "hard"));
        else if (json_is_integer(value))
                (void)buffer_printf(&text, "%lld", (long long)json_integer_value(value));
        else
                (void)buffer_append_string(&text, json_string_value(value) ?: json_is_true(value) ? "true" : "false");
        if (str_equals(option, "--add-host") && buffer_string(&text) &&
            strchr(buffer_data(&text) + strlen(option) + 1, '='))
                *strchr(buffer_data(&text) + strlen(option) + 1, '=') = ':';
        return buffer_failed(&text) ?: add(arguments, json_string(buffer_string(&text)));
}

static int add_option(json_t *arguments, const char *option, json_t *value) {
        const char *name;
        json_t *item;
        size_t i;

        json_object_foreach (value, name, item)
                if (add_value(arguments, option, name, item) < 0)
                        return -ENOMEM;
        json_array_foreach (value, i, item)
                if (add_value(arguments, option, NULL, item) < 0)
                        return -ENOMEM;
        return json_is_object(value) || json_is_array(value) ? 0 : add_value(arguments, option, NULL, value);
}

static int read_key(Drafting *service, json_t *build, const char *key, json_t *arguments, Error *error) {
        json_t *value = json_object_get(build, key);

        if (str_equals(key, "platforms") && json_array_size(value) > 1)
                return compose_warn(service->project, build, key,
                                    "the image is built only for the platform of the machine that builds it");
        for (size_t i = 0; i < ARRAY_SIZE(options); i++)
                if (str_equals(options[i].key, key))
                        return add_option(arguments, options[i].option, value);
        if (str_starts_with(key, "x-") || json_is_false(value) ||
            slice_find_word(slice_from(READ_BELOW), ' ', slice_from(key)) >= 0)
                return 0;
        if (slice_find_word(slice_from(WITHOUT_EFFECT), ' ', slice_from(key)) >= 0)
                return compose_warn(service->project, build, key, "%s has no effect on a build in the cluster", key);
        return compose_refuse(
                service->project, build, key, error,
                "a build in the cluster cannot use %s. Build the image with Docker, push it, and name it in \"image\"",
                key);
}

static int add_secrets(Drafting *service, const json_t *build, json_t *image) {
        json_t *use;
        size_t i;

        json_array_foreach (json_object_get(build, "secrets"), i, use) {
                const char *name = json_text(use, "source");
                const json_t *declared = json_object_get(json_object_get(service->project->model, "secrets"), name);
                const char *variable = json_text(declared, "environment");
                json_t *value = json_object_get(service->project->variables, variable);

                if (add(json_object_get(image, "arguments"),
                        json_sprintf(
                                "--secret=id=%s,%s=%s", *json_text(use, "target") ? json_text(use, "target") : name,
                                *variable ? "env" : "src", *variable ? variable : json_text(declared, "file"))) < 0 ||
                    (value && json_object_set(json_object_get(image, "variables"), variable, value) < 0))
                        return -ENOMEM;
        }
        return 0;
}

static int read_build(Drafting *service, json_t *build, json_t *image, Error *error) {
        const char *context = json_text(build, "context"), *file = json_text(build, "dockerfile"), *key;
        json_t *arguments = json_array(), *text = json_object_get(build, "dockerfile_inline"), *value;
        const bool is_beside = context[0] == '/' && file[0] != '/';
        int r;

        if (json_object_set_new(image, "arguments", arguments) < 0 ||
            json_object_set_new(image, "variables", json_object()) < 0)
                return -ENOMEM;
        json_object_foreach (build, key, value) {
                r = read_key(service, build, key, arguments, error);
                if (r < 0)
                        return r;
        }
        if (text ? json_object_set(image, "text", text) < 0
                 : *file && !str_equals(file, "Dockerfile") &&
                            add(arguments, json_sprintf("--file=%s%s%s", is_beside ? context : "", is_beside ? "/" : "",
                                                        file)) < 0)
                return -ENOMEM;
        r = add_secrets(service, build, image);
        if (r < 0)
                return r;
        r = add(arguments, json_string("--"));
        if (r < 0)
                return r;
        return add(arguments, json_string(context));
}

static bool is_missing(const Drafting *service, const char *path) {
        AppSource source = {0};

        if (service->input->is_missing)
                return service->input->is_missing(service->input->disk->userdata, path);
        return service->input->look(service->input->disk->userdata, path, &source, &(Error){0}) >= 0 &&
               source.kind == APP_SOURCE_MISSING;
}

/* 1: the file that the build would begin with does not exist, and there is a warning. A context at a URL is not looked at. */
static int warn_if_nothing_to_build(Drafting *service, const json_t *build) {
        const char *context = json_text(build, "context"), *file = json_text(build, "dockerfile");
        _cleanup_free_ char *path = NULL, *lower = str_printf("%s/dockerfile", context);

        if (context[0] != '/')
                return 0;
        if (json_object_get(build, "dockerfile_inline"))
                path = strdup(context);
        else
                path = file[0] == '/' ? strdup(file) : str_printf("%s/%s", context, *file ? file : "Dockerfile");
        if (!path || !lower)
                return -ENOMEM;
        if (!is_missing(service, path))
                return 0;
        if ((!*file || str_equals(file, "Dockerfile")) && !is_missing(service, lower)) /* the builder takes that, too */
                return 0;
        if (compose_warn(service->project, service->model, "build", "%s does not exist, so %s uses the image %s", path,
                         service->name, json_text(service->model, "image")) < 0)
                return -ENOMEM;
        return 1;
}

/* Without a policy, a deploy builds as "docker compose up --build" does. */
static int read_source(Drafting *service, json_t *build, const char *policy, json_t *image, Error *error) {
        const bool may_skip = *json_text(image, "name") && !str_equals(policy, "build");
        const int r = may_skip ? warn_if_nothing_to_build(service, build) : 0;

        if (r != 0)
                return min_of(r, 0);
        if (may_skip && *policy && json_object_set_new(image, "buildsLast", json_true()) < 0)
                return -ENOMEM;
        return read_build(service, build, image, error);
}

int app_draft_image(Drafting *service, Error *error) {
        json_t *build = json_object_get(service->model, "build");
        const char *policy = json_text(service->model, "pull_policy");
        const bool is_known = !*policy || slice_find_word(slice_from("always never missing if_not_present build"), ' ',
                                                          slice_from(policy)) >= 0;
        json_t *image = json_pack("{s:s, s:s, s:s}", "name", json_text(service->model, "image"), "platform",
                                  json_text(service->model, "platform"), "pull",
                                  str_equals(policy, "always") || str_equals(policy, "never") ? policy : "missing");

        if (json_object_set_new(service->work, "image", image) < 0)
                return -ENOMEM;
        if (!is_known && compose_warn(service->project, service->model, "pull_policy",
                                      "the image is not pulled by its age; a deploy with --pull upgrades it") < 0)
                return -ENOMEM;
        return build ? read_source(service, build, policy, image, error) : 0;
}
