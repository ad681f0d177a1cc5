/* app/draft/revise.h has the pure part. This reads and stores the bundles. */
#include "cli/app/revision.h"

#include "app/draft/diff.h"
#include "app/draft/revise.h"
#include "base/json.h"
#include "client/fleet/gather.h"

#define CONTAINER_FILE "container.json"

enum { CONTAINER_MODE = 0600 };

void revision_deinit(Revision *revision) {
        (void)version_unref(revision->base);
        (void)version_unref(revision->version);
        json_decref(revision->bundles);
        *revision = (Revision){0};
}

int revision_begin(App *app, Version *base, Revision *revision) {
        *revision = (Revision){.base = version_ref(base), .version = app_revision_new(base), .bundles = json_object()};
        return revision->version && revision->bundles ? 0 : app_out_of_memory(app);
}

void open_bundle_deinit(OpenBundle *bundle) {
        json_decref(bundle->container);
        json_decref(bundle->files);
}

int revision_open_bundle(App *app, const Service *service, OpenBundle *bundle) {
        if (app_read_bundle(app, service->bundle, &bundle->files) != 0)
                return CLI_FAILED;
        bundle->container = app_container_of(bundle->files);
        if (!bundle->container)
                return ui_fail(app->ui, "the sealed files of %s cannot be read. That needs full access on a voter",
                               service->name);
        for (size_t i = json_array_size(bundle->files); i-- > 0;)
                if (str_equals(json_text(json_array_get(bundle->files, i), "path"), CONTAINER_FILE))
                        (void)json_array_remove(bundle->files, i);
        return 0;
}

typedef enum Sealing { SEAL_LOOK, SEAL_STORE } Sealing;

/* A look at a bundle that the cluster lacks gives a placeholder as its version. */
static int seal(App *app, Revision *revision, Service *service, json_t *files, Sealing sealing) {
        const AppName name = app_container_name(app->name, service->name, 0);
        json_auto_t *body = json_pack("{s:i, s:O}", "format", 1, "files", files);
        _cleanup_json_answer_ JsonAnswer answer = {0};
        _cleanup_free_ char *bundle = NULL;

        if (!body)
                return app_out_of_memory(app);
        if (app_request(app, "POST", body, &answer, "/faering/v1/files/%s%s", name.text,
                        sealing == SEAL_LOOK ? "?look=true" : "") != 0)
                return CLI_FAILED;
        if (answer.status == 404 && sealing == SEAL_STORE)
                return app_fail_refused(app, &answer);
        if (answer.status == 404 && json_object_set(revision->bundles, service->name, files) < 0)
                return app_out_of_memory(app);
        bundle = str_printf("%s@%s", name.text, answer.status == 404 ? "new" : json_text(answer.json, "version"));
        return bundle && keep_text(&service->room, bundle, &service->bundle) == 0 ? 0 : app_out_of_memory(app);
}

int revision_set_bundle(App *app, Revision *revision, Service *service, const OpenBundle *bundle) {
        _cleanup_free_ char *text = json_dumps(bundle->container, JSON_COMPACT | JSON_SORT_KEYS);
        json_auto_t *files = json_copy(bundle->files);
        Error error = ERROR_NONE;

        if (!text || !files)
                return app_out_of_memory(app);
        if (files_gather_text(&(FilesGathered){.files = files}, slice_from(text), CONTAINER_FILE, CONTAINER_MODE, 0, 0,
                              &error) < 0)
                return ui_fail(app->ui, "%s", error.text);
        return seal(app, revision, service, files, SEAL_LOOK);
}

int revision_write_units(App *app, Revision *revision) {
        const AppEarlier running = {.version = application_latest(&app->state), .number = app->state.head.last + 1};

        return app_revise_units(revision->version, revision->base, &running) < 0 ? app_out_of_memory(app) : 0;
}

int revision_list_concerned(App *app, const Revision *revision, StringList *services) {
        version_foreach (revision->version, service)
                if (!service_equals(service, version_service(app->state.current, service->name)) &&
                    string_list_add(services, service->name) < 0)
                        return app_out_of_memory(app);
        return app_add_dependencies(app, revision->version, services);
}

int revision_seal(App *app, Revision *revision, Version **ret) {
        const char *name;
        json_t *files;

        json_object_foreach (revision->bundles, name, files)
                if (app_check_lock(app) != 0 ||
                    seal(app, revision, version_service(revision->version, name), files, SEAL_STORE) != 0)
                        return CLI_FAILED;
        if (revision_write_units(app, revision) != 0)
                return CLI_FAILED;
        revision->version->base = revision->base->number;
        *ret = app_choose_version(app, revision->version, revision->base->folder, &revision->base->commit);
        return *ret ? 0 : app_out_of_memory(app);
}
