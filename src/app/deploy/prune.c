/* Removes what no kept version needs: records and bundles from the store, and containers, networks and images from the machines. */
#include "app/deploy/editions.h"
#include "app/deploy/engine.h"
#include "app/deploy/failures.h"
#include "app/deploy/images.h"
#include "app/deploy/sources.h"
#include "app/draft/diff.h"
#include "base/json.h"

enum { VERSIONS_KEPT = 10 };

/* Sets the tags of the version's images and the names of its bundles and uploads as keys of `needed`. */
static int note_needs(App *app, const Version *version, json_t *needed) {
        version_foreach (version, service)
                if (json_object_set_new(needed, service->bundle, json_true()) < 0 ||
                    json_object_set_new(needed, service->source, json_true()) < 0 ||
                    json_object_set_new(needed, service->image.tag, json_true()) < 0)
                        return app_out_of_memory(app);
        version_foreach (version, service)
                service_editions_foreach (service, edition)
                        if (json_object_set_new(needed, edition->bundle, json_true()) < 0)
                                return app_out_of_memory(app);
        for (size_t i = 0; version && i < version->uploads.length; i++)
                if (json_object_set_new(needed, version->uploads.items[i], json_true()) < 0)
                        return app_out_of_memory(app);
        return 0;
}

/* The oldest go first, but never the current version, the one before it, or the one that deploy keys are held against. */
static int abandon_oldest(App *app) {
        const Version *current = app->state.current;
        Numbers *versions = &app->state.head.versions;

        for (size_t i = 0; versions->length > VERSIONS_KEPT && i < versions->length;) {
                const unsigned number = versions->items[i];

                if (number == app->state.head.granted ||
                    (current && (number == current->number || number == current->previous))) {
                        i++;
                        continue;
                }
                if (numbers_add(&app->state.head.abandoned, number) < 0)
                        return app_out_of_memory(app);
                versions->length--;
                memmove(&versions->items[i], &versions->items[i + 1], (versions->length - i) * sizeof(number));
        }
        return 0;
}

/* 409: some unit still has it. */
static int remove_bundle(App *app, const char *bundle) {
        _cleanup_free_ char *target = str_printf("/faering/v1/files/%s", bundle);
        _cleanup_json_answer_ JsonAnswer answer = {0};

        if (!target)
                return app_out_of_memory(app);
        return app_send(app, &(FleetRequest){.method = "DELETE", .target = target, .takes_refusals = true}, &answer);
}

static int remove_version(App *app, unsigned number, const json_t *needed) {
        _cleanup_json_answer_ JsonAnswer answer = {0};
        _cleanup_version_ Version *version = NULL;

        if (app_check_lock(app) != 0 || app_find_version(app, number, &version) != 0)
                return UI_FAILED;
        version_foreach (version, service)
                if (!json_object_get(needed, service->bundle) && remove_bundle(app, service->bundle) != 0)
                        return UI_FAILED;
        return app_request(app, "DELETE", NULL, &answer, "/faering/v1/application-versions/%s@%u", app->name, number);
}

/* The head gives a version up before its parts go, and forgets it only afterwards. */
static int collect_store(App *app, json_t *needed) {
        Head *head = &app->state.head;

        if (abandon_oldest(app) != 0 || note_needs(app, app->state.pending, needed) != 0)
                return UI_FAILED;
        for (size_t i = 0; i < head->versions.length; i++) {
                _cleanup_version_ Version *version = NULL;

                if (app_read_version(app, head->versions.items[i], &version) != 0 ||
                    note_needs(app, version, needed) != 0)
                        return UI_FAILED;
        }
        if (head->abandoned.length == 0)
                return 0;
        if (app_write_head(app) != 0)
                return UI_FAILED;
        for (size_t i = 0; i < head->abandoned.length; i++)
                if (remove_version(app, head->abandoned.items[i], needed) != 0)
                        return UI_FAILED;
        head->abandoned.length = 0;
        return app_write_head(app);
}

/* A user's bundle may have such a name, too, so its content decides. */
static int remove_if_own(App *app, const char *bundle) {
        json_auto_t *files = NULL, *container = NULL;

        if (app_read_bundle(app, bundle, &files) != 0)
                return UI_FAILED;
        container = app_container_of(files);
        return str_equals(json_text(container, "application"), app->name) ? remove_bundle(app, bundle) : 0;
}

/* A deploy seals its bundles before it records its version. If it ends in between, no version names them. */
static int collect_stray_bundles(App *app, const json_t *needed) {
        const FleetRequest request = {.method = "GET", .target = "/faering/v1/files", .takes_refusals = true};
        _cleanup_json_answer_ JsonAnswer answer = {0};
        const size_t length = strlen(app->name);
        const json_t *entry;
        size_t i;

        if (app_send(app, &request, &answer) != 0)
                return UI_FAILED;
        json_array_foreach (json_object_get(answer.json, "files"), i, entry) {
                const char *name = json_text(entry, "name");
                _cleanup_free_ char *bundle = str_printf("%s@%s", name, json_text(entry, "version"));

                if (!bundle)
                        return app_out_of_memory(app);
                if (!str_starts_with(name, app->name) || name[length] != '.' || json_object_get(needed, bundle))
                        continue;
                if (app_check_lock(app) != 0 || remove_if_own(app, bundle) != 0)
                        return UI_FAILED;
        }
        return 0;
}

/* ---- one machine. What is in use answers 409 and stays; nothing here fails the command. ---- */

static void remove_quietly(DockerClient *engine, const char *kind, const char *name, const char *query) {
        _cleanup_free_ char *target = docker_target(kind, name, query);
        _cleanup_json_answer_ JsonAnswer answer = {0};
        Error error;

        if (target)
                (void)docker_ask(engine, "DELETE", target, NULL, &answer, &error);
}

static void list_own(const App *app, DockerClient *engine, const char *path, JsonAnswer *ret) {
        _cleanup_free_ char *filters = str_printf("{\"label\":[\"" APPLICATION_LABEL "=%s\"]}", app->name);
        _cleanup_buffer_ Buffer target = BUFFER_INIT;

        (void)buffer_printf(&target, "%s?all=1", path);
        docker_add_query(&target, "filters", filters);
        if (filters && buffer_string(&target))
                (void)docker_request(engine, "GET", buffer_string(&target), NULL, ret);
}

static bool belongs_here(const App *app, const json_t *container, const char *machine) {
        const char *name = json_item(json_object_get(container, "Names"), 0), *number = strrchr(name, '.');
        const char *service = docker_label(container, "com.docker.compose.service");

        return number && strlen(service) <= APP_SERVICE_MAX &&
               app_instance_on(app, service, (unsigned)strtoul(number + 1, NULL, 10), machine);
}

/* A network without running containers can go at any time, but a service that is about to start would then fail. */
static void collect_containers(const App *app, DockerClient *engine, const char *machine, const json_t *needed) {
        _cleanup_json_answer_ JsonAnswer containers = {0}, networks = {0}, volumes = {0};
        _cleanup_free_ char *incoming = str_printf("%s.incoming.", app->name);
        _cleanup_string_list_ StringList used = {0};
        const json_t *item;
        size_t i;

        list_own(app, engine, "/containers/json", &containers);
        json_array_foreach (containers.json, i, item)
                if (!belongs_here(app, item, machine))
                        remove_quietly(engine, "containers", json_text(item, "Id"), "?v=1");
        instances_foreach (&app->state.instances, instance) {
                const Service *service = version_service(app->state.current, instance->service.text);

                if (service && str_equals(instance->machine, machine))
                        (void)string_list_add_all(&used, &service->bridges);
        }
        list_own(app, engine, "/networks", &networks);
        json_array_foreach (networks.json, i, item)
                if (!string_list_contains(&used, json_text(item, "Name")))
                        remove_quietly(engine, "networks", json_text(item, "Id"), "");
        list_own(app, engine, "/volumes", &volumes);
        json_array_foreach (json_object_get(volumes.json, "Volumes"), i, item)
                if (incoming && str_starts_with(json_text(item, "Name"), incoming) &&
                    !json_object_get(needed, json_text(item, "Name")))
                        remove_quietly(engine, "volumes", json_text(item, "Name"), "");
}

/* The engine removes an image with its last such tag, unless a user has given it a name. */
static void collect_images(const App *app, DockerClient *engine, const json_t *needed) {
        _cleanup_free_ char *prefix = str_printf(APPLICATION_TAG_PREFIX "%s.", app->name);
        _cleanup_json_answer_ JsonAnswer images = {0};
        const json_t *image;
        size_t i;

        if (!prefix || docker_request(engine, "GET", "/images/json", NULL, &images) != 0)
                return;
        json_array_foreach (images.json, i, image) {
                const json_t *tags = json_object_get(image, "RepoTags");

                for (size_t k = 0; k < json_array_size(tags); k++) {
                        const char *tag = json_item(tags, k);

                        if (str_starts_with(tag, prefix) && !json_object_get(needed, tag) &&
                            (app->state.head.is_removed ||
                             !str_starts_with(tag + strlen(prefix), APPLICATION_BASE_TAG)))
                                remove_quietly(engine, "images", tag, "");
                }
        }
}

int app_prune(App *app) {
        _cleanup_string_list_ StringList machines = {0};
        json_auto_t *needed = json_object();
        int code;

        if (app_sweep_one_offs(app) != 0 || collect_store(app, needed) != 0 || collect_stray_bundles(app, needed) != 0)
                return UI_FAILED;
        if (sources_prune(app, needed) != 0 || editions_prune(app, needed) != 0)
                return UI_FAILED;
        if (app->state.head.is_removed)
                (void)app_failures_remove(app->fleet, app->name, &(Error){0}); /* as for the stray bundles */
        code = app_list_machines(app, &machines);
        for (size_t i = 0; code == 0 && i < machines.length; i++) {
                _cleanup_docker_ DockerClient *engine = app_engine_try(app, machines.items[i]);

                code = app_check_lock(app);
                if (code != 0 || !engine)
                        continue;
                collect_containers(app, engine, machines.items[i], needed);
                collect_images(app, engine, needed);
        }
        return code;
}
