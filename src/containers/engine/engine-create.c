/* Making a container: what was asked for, filled in from the image, and its record. */
#include <errno.h>
#include <limits.h>
#include <stdio.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/app-labels.h"
#include "base/json.h"
#include "base/random.h"
#include "containers/engine/endpoints.h"
#include "containers/engine/engine.h"
#include "containers/engine/networks.h"
#include "containers/engine/second-writer.h"
#include "containers/engine/volume-fill.h"
#include "containers/image/manifest.h"
#include "containers/runtime/json-fields.h"
#include "os/file.h"

static void draw_id(char id[static CONTAINER_ID_LENGTH + 1]) {
        uint8_t secret[CONTAINER_ID_LENGTH / 2];

        random_secret(secret, sizeof(secret));
        container_id_form(secret, id);
}

/* ---- what is shown later ---- */

static bool is_empty(const json_t *object, const char *key) {
        const json_t *value = json_object_get(object, key);

        return !value || json_is_null(value) || (json_is_array(value) && json_array_size(value) == 0);
}

/* An entry point of one's own drops the image's command; after this the two lists say all. */
static void complete_command(json_t *config, const ImageConfig *image) {
        const json_t *entry = json_object_get(config, "Entrypoint");
        bool own_entry = entry && !json_is_null(entry);

        if (!own_entry && image->has_entrypoint)
                (void)json_object_set_new(config, "Entrypoint", json_from_list(&image->entrypoint));
        if (!own_entry && is_empty(config, "Cmd"))
                (void)json_object_set_new(config, "Cmd", json_from_list(&image->command));
}

static void complete_set(json_t *config, const char *key, const StringList *names) {
        json_t *object = json_object_get(config, key);

        if (names->length == 0)
                return;
        if (!json_is_object(object)) {
                object = json_object();
                (void)json_object_set_new(config, key, object);
        }
        for (size_t i = 0; i < names->length; i++)
                (void)json_object_set_new(object, names->items[i], json_object());
}

/* Our programs tell by these labels whose a container is, and anybody can put them into an image. */
static bool is_reserved_label(const json_t *labels, const char *name) {
        return str_starts_with(name, "faering.") ||
               (json_object_get(labels, APPLICATION_LABEL) && str_starts_with(name, "com.docker.compose."));
}

static void complete_labels(json_t *config, const ImageConfig *image) {
        json_t *labels = json_object_get(config, "Labels");

        if (!json_is_object(labels)) {
                labels = json_object();
                (void)json_object_set_new(config, "Labels", labels);
        }
        for (size_t i = 0; i < image->labels.length; i++) {
                const char *label = image->labels.items[i], *equals = strchr(label, '=');
                _cleanup_free_ char *name = equals ? slice_dup((Slice){label, (size_t)(equals - label)}) : NULL;

                if (name && !json_object_get(labels, name) && !is_reserved_label(labels, name))
                        (void)json_object_set_new(labels, name, json_string(equals + 1));
        }
}

/* What a container's own check does not say is as in the image's. */
static void complete_health(json_t *config, const ImageConfig *image) {
        json_t *own = json_object_get(config, "Healthcheck"), *from_image = image->health ? json_loads(image->health, 0, NULL) : NULL,
               *value;
        const char *key;

        if (from_image && !json_is_object(own)) {
                (void)json_object_set_new(config, "Healthcheck", from_image);
                return;
        }
        json_object_foreach (from_image, key, value)
                if (!json_object_get(own, key) || json_is_null(json_object_get(own, key)) ||
                    (json_is_integer(json_object_get(own, key)) && json_integer_value(json_object_get(own, key)) == 0))
                        (void)json_object_set(own, key, value);
        json_decref(from_image);
}

static void default_value(json_t *object, const char *key, json_t *value) {
        const json_t *there = json_object_get(object, key);

        if (!there || json_is_null(there) || (json_is_string(there) && json_string_length(there) == 0))
                (void)json_object_set_new(object, key, value);
        else
                json_decref(value);
}

static void complete(Container *container, const ImageConfig *image) {
        ContainerSpec *spec = &container->spec;
        json_t *config = container->config, *host = container->host_config, *log = json_object_get(host, "LogConfig");

        (void)json_object_set_new(config, "Env", json_from_list(&spec->environment));
        complete_set(config, "ExposedPorts", &spec->exposed);
        complete_set(config, "Volumes", &image->volumes);
        complete_labels(config, image);
        complete_health(config, image);
        (void)json_object_set_new(config, "User", json_string(spec->user ?: ""));
        (void)json_object_set_new(config, "WorkingDir", json_string(spec->directory ?: ""));
        if (image->stop_signal)
                default_value(config, "StopSignal", json_string(image->stop_signal));
        if (!spec->host_name) {
                char name[HOST_NAME_MAX + 1] = "";

                if (spec->network == NETWORK_HOST || spec->uts_host)
                        (void)gethostname(name, HOST_NAME_MAX);
                else
                        (void)snprintf(name, sizeof(name), "%s",
                                       container_network_owner(container)->spec.host_name ?: "");
                spec->host_name = name[0] ? strdup(name) : slice_dup((Slice){container->id, 12});
                (void)json_object_set_new(config, "Hostname", json_string(spec->host_name ?: ""));
        }
        default_value(host, "NetworkMode", json_string("bridge"));
        if (str_equals(json_text(host, "NetworkMode"), "default"))
                (void)json_object_set_new(host, "NetworkMode", json_string("bridge")); /* which clients compare it with */
        default_value(host, "CgroupnsMode",
                      json_string(bundle_has_cgroup_namespace(spec, &container->engine->host) ? "private" : "host"));
        default_value(host, "RestartPolicy", json_pack("{s:s, s:i}", "Name", "no", "MaximumRetryCount", 0));
        default_value(host, "LogConfig", json_pack("{s:s, s:{}}", "Type", "json-file", "Config"));
        if (log)
                default_value(log, "Type", json_string("json-file"));
        (void)json_object_set_new(host, "ShmSize", json_integer(spec->shm_size));
        default_value(host, "Runtime", json_string(container->engine->runtime_name));
}

/* ---- making ---- */

/* The default options belong to the default driver. */
static void default_log(json_t *own, json_t *usual) {
        default_value(own, "Type", json_string(json_text(usual, "Type")));
        default_value(own, "Config", json_object());
        if (str_equals(json_text(own, "Type"), json_text(usual, "Type")))
                (void)json_object_update_missing(json_object_get(own, "Config"), json_object_get(usual, "Config"));
}

/* Defaults go first, so that the container's own entries win. A limit may be named only once. */
static void default_entries(json_t *own, const json_t *usual) {
        for (size_t i = 0; i < json_array_size(usual); i++) {
                json_t *entry = json_array_get(usual, i);
                bool named = false;

                for (size_t k = 0; json_is_object(entry) && k < json_array_size(own); k++)
                        named |= str_equals(json_text(json_array_get(own, k), "Name"), json_text(entry, "Name"));
                if (!named)
                        (void)json_array_insert(own, 0, entry);
        }
}

static void apply_defaults(json_t *host, json_t *defaults) {
        const char *key;
        json_t *usual;

        json_object_foreach (defaults, key, usual) {
                json_t *own = json_object_get(host, key);

                if (str_starts_with(key, "Dns") && str_starts_with(json_text(host, "NetworkMode"), "container:"))
                        continue; /* it has the other container's name servers */
                if (is_empty(host, key) || (json_is_integer(own) && json_integer_value(own) == 0) ||
                    (json_is_string(own) && json_string_length(own) == 0))
                        (void)json_object_set_new(host, key, json_deep_copy(usual));
                else if (str_equals(key, "LogConfig"))
                        default_log(own, usual);
                else if (str_equals(key, "Ulimits") || str_equals(key, "SecurityOpt"))
                        default_entries(own, usual);
        }
}

static int split_body(const json_t *body, Container *container, Error *error) {
        json_t *host;
        int r = json_field_get_object(body, "HostConfig", &host, error);

        if (r < 0)
                return r;
        container->config = json_deep_copy(body);
        container->host_config = host ? json_deep_copy(host) : json_object();
        if (!container->config || !container->host_config)
                return -ENOMEM;
        apply_defaults(container->host_config, container->engine->settings->defaults);
        (void)json_object_set_new(container->host_config, "NetworkMode",
                                  json_string(network_internal_id(json_text(host, "NetworkMode"))));
        spec_defaults_drop_host(container->host_config);
        (void)json_object_del(container->config, "HostConfig");
        (void)json_object_del(container->config, "NetworkingConfig");
        return 0;
}

static int find_image(Engine *engine, const char *name, Image **ret, Error *error) {
        int r = image_store_find(engine->images, name, ret, error);

        if (r == -ENOENT)
                return error_set(error, r, "No such image: %s%s", name,
                                 strchr(name, ':') || strchr(name, '@') ? "" : ":latest");
        return r;
}

/* "linux/arm64", "linux/arm/v7"; NULL and "": whatever the image is for. */
static int check_platform(const Image *image, const char *name, const char *platform, Error *error) {
        char wanted[PLATFORM_TEXT_MAX];
        int r = platform_parse(platform, wanted, error);

        return r < 0 ? r : platform_check(wanted, &image->config, name, error);
}

/* Clients pull the image when something is "not found": only the image may be. */
static int not_the_image(int r) {
        return r == -ENOENT ? -EINVAL : r;
}

static int fill(Container *container, const char *name, const json_t *body, const Image *image, Error *error) {
        Engine *engine = container->engine;
        int r;

        complete_command(container->config, &image->config);
        r = container_settle(container, &image->config, error);
        if (r >= 0)
                r = spec_check_values(&container->spec, error);
        if (r < 0)
                return r;
        if (container->spec.apparmor && !str_equals(container->spec.apparmor, "unconfined") && !engine->host.apparmor)
                return error_set(error, -EOPNOTSUPP, "apparmor=%.64s: this machine's kernel has no AppArmor",
                                 container->spec.apparmor);
        if (container->spec.network == NETWORK_BRIDGE && !engine->network)
                return error_set(error, -EINVAL, "this engine runs without a bridge: use --network host or none");
        r = endpoints_parse(container, body, error);
        if (r >= 0)
                r = container_check_links(container, error);
        if (r < 0)
                return r;
        complete(container, &image->config);
        container->name = name ? strdup(name) : engine_make_name(engine);
        container->image_id = strdup(image->id);
        container->image_name = strdup(container->spec.image);
        return container->name && container->image_id && container->image_name && container->spec.host_name ? 0
                                                                                                            : -ENOMEM;
}

/* A service is refused only at its start. Its container must exist, so that Compose cannot take the volumes again. */
static int refuse_compose(Container *container, Error *error) {
        const int r = container_is_of_compose(container) ? container_refuse_second_writer(container, error) : 0;

        if (r < 0)
                container_remove_volumes(container); /* the unnamed ones, which were made for it */
        return r;
}

static int enter(Container *container, Error *error) {
        Engine *engine = container->engine;
        _cleanup_free_ char *mark = str_printf("%s/" CONTAINER_UNSYNCED_MARK, container->directory);
        int r = file_make_folder(container->directory, 0700, error);

        container->unsynced = r >= 0 && container->spec.auto_remove && mark && mknod(mark, S_IFREG | 0600, 0) >= 0;

        if (r >= 0)
                r = container_make_volumes(container, error);
        if (r >= 0)
                r = container_take_volumes(container, error);
        if (r >= 0)
                r = refuse_compose(container, error);
        if (r >= 0 && container->intermediate)
                r = container_save(container, error);
        if (r >= 0)
                r = map_put(&engine->by_id, slice_from(container->id), container, NULL);
        if (r >= 0)
                r = map_put(&engine->by_name, slice_from(container->name), container, NULL);
        if (r < 0) {
                map_remove(&engine->by_id, slice_from(container->id));
                (void)file_remove_tree(container->directory, NULL);
                start_trial_note_failure(engine);
        }
        return r;
}

static int choose_image(Container *container, const char *platform, const json_t *body, Image **ret, Error *error) {
        const char *name = json_text(body, "Image");
        int r = split_body(body, container, error);

        if (r >= 0)
                r = spec_check_supported(body, error);
        if (r >= 0)
                r = spec_validate(body, error);
        if (r >= 0 && !name[0])
                r = error_set(error, -EINVAL, "config cannot be empty in order to create a container");
        if (r >= 0)
                r = find_image(container->engine, name, ret, error);
        return r < 0 ? r : check_platform(*ret, name, platform, error);
}

static int create(Engine *engine, const char *name, const char *platform, const json_t *body, bool intermediate,
                  Container **ret, Error *error) {
        char id[CONTAINER_ID_LENGTH + 1];
        Container *container;
        Image *image;
        int r;

        if (!json_is_object(body))
                return error_set(error, -EINVAL, "the body must be a JSON object");
        if (engine->by_id.length >= ENGINE_CONTAINERS_MAX)
                return error_set(error, -ENOSPC, "there are %d containers already: remove some", ENGINE_CONTAINERS_MAX);
        if (name && name[0] == '/')
                name++;
        r = name ? engine_check_name(engine, name, error) : 0;
        if (r < 0)
                return r;
        draw_id(id);
        r = container_new(engine, id, str_printf("%s/containers/%s", engine->settings->state_dir, id), &container);
        if (r < 0)
                return r;
        container->created = clock_wall();
        container->intermediate = intermediate;
        r = choose_image(container, platform, body, &image, error);
        if (r >= 0)
                r = not_the_image(fill(container, name, body, image, error));
        if (r >= 0)
                r = not_the_image(enter(container, error));
        if (r < 0) {
                container_free(container);
                return r;
        }
        image->users++;
        engine_emit(container, "create", NULL, NULL);
        *ret = container;
        return 0;
}

int engine_create(Engine *engine, const char *name, const char *platform, const json_t *body, Container **ret,
                  Error *error) {
        return create(engine, name, platform, body, false, ret, error);
}

int engine_create_intermediate(Engine *engine, const json_t *body, Container **ret, Error *error) {
        return create(engine, NULL, NULL, body, true, ret, error);
}

/* ---- the first record ---- */

typedef struct FailedCreate {
        EngineCall removal;
        Container *container;
        int r;
        Error error;
} FailedCreate;

static void on_failed_removed(EngineCall *call, int r, const Error *error) {
        _cleanup_free_ FailedCreate *failed = container_of(call, FailedCreate, removal);

        (void)r; /* the engine has logged it */
        (void)error;
        container_tell_calls(&failed->container->create_calls, failed->r, &failed->error);
}

static void finish_create(Container *container, int r, const Error *error) {
        FailedCreate *failed = r < 0 ? malloc(sizeof(*failed)) : NULL;

        if (r < 0)
                start_trial_note_failure(container->engine);
        if (!failed) {
                container_tell_calls(&container->create_calls, r, error);
                return;
        }
        *failed = (FailedCreate){.removal.done = on_failed_removed, .container = container, .r = r, .error = *error};
        engine_remove(container, true, true, &failed->removal);
}

static void on_new_filled(Container *container, int r, const Error *error) {
        finish_create(container, not_the_image(r), error);
        container_let_go(container);
}

/* As in Docker, volumes are filled now: `docker cp` or another container may use them before this one starts. */
static void on_new_saved(Container *container, int r, const Error *error) {
        Error text = ERROR_NONE;

        if (r < 0 || !volumes_want_filling(container)) {
                finish_create(container, r, error);
                return;
        }
        container->readers++;
        r = volumes_fill(container, on_new_filled, &text);
        if (r < 0)
                on_new_filled(container, r, &text);
}

void engine_save_new(Container *container, EngineCall *call) {
        if (call)
                list_append(&container->create_calls, &call->link);
        container_save_then(container, on_new_saved);
}
