/* Checks the names of --only, and says what the deploy leaves undone. app/draft/partial.c makes the version. */
#include "cli/deploy/only.h"

#include "app/draft/diff.h"
#include "app/draft/partial.h"
#include "base/json.h"
#include "base/text.h"
#include "cli/verb.h"

void deploy_only_deinit(DeployOnly *only) {
        StringList *lists[] = {&only->named, &only->differing, &only->lacking, &only->dropped, &only->unbuilt};

        for (size_t i = 0; i < ARRAY_SIZE(lists); i++)
                string_list_deinit(lists[i]);
}

int deploy_only_check(const DeployOnly *only, const Ui *ui, const Project *project, const StringList *scale) {
        _cleanup_buffer_ Buffer names = BUFFER_INIT;

        version_foreach (project->draft.version, service)
                text_list(&names, service->name);
        for (size_t i = 0; i < only->named.length; i++) {
                const char *name = only->named.items[i];

                if (string_list_contains(&project->compose.disabled, name))
                        return ui_fail(ui, "--only %s: that service has a profile; select it with --profile", name);
                if (!version_service(project->draft.version, name))
                        return ui_fail(ui,
                                       "--only %s: the Compose file has no such service; it has %s. Only a deploy "
                                       "without --only removes a service",
                                       name, text_of(&names));
        }
        for (size_t i = 0; i < scale->length; i++) {
                _cleanup_free_ char *name = slice_dup((Slice){scale->items[i], strcspn(scale->items[i], "=")});

                if (name && !deploy_only_takes(only, name))
                        return ui_fail(ui, "--scale %s concerns a service that --only leaves out", scale->items[i]);
        }
        return 0;
}

static int sort_others(DeployOnly *only, const App *app, const Project *project) {
        version_foreach (project->draft.version, service) {
                const Service *old = version_service(app->state.current, service->name);
                const json_t *image = json_object_get(json_object_get(project->draft.work, service->name), "image");
                StringList *list = NULL;

                if (!old)
                        list = &only->lacking;
                else if (!service_equals(old, service))
                        list = &only->differing;
                else if (json_object_get(image, "arguments") && !json_flag(image, "isKept"))
                        list = &only->unbuilt;
                if (list && !deploy_only_takes(only, service->name) && string_list_add(list, service->name) < 0)
                        return app_out_of_memory(app);
        }
        version_foreach (app->state.current, service)
                if (!version_service(project->draft.version, service->name) &&
                    !string_list_contains(&project->compose.disabled, service->name) &&
                    string_list_add(&only->dropped, service->name) < 0)
                        return app_out_of_memory(app);
        return 0;
}

/* Only its bundle says which of the current version's uploads a service needs. If that cannot be read, all stay. */
static int keep_uploads(App *app, const Service *service, Version *version) {
        const StringList *uploads = &app->state.current->uploads;
        json_auto_t *files = NULL, *container = NULL;

        if (uploads->length > 0 && app_read_bundle(app, service->bundle, &files) != 0)
                return CLI_FAILED;
        container = app_container_of(files);
        for (size_t i = 0; i < uploads->length; i++)
                if ((!container || json_find(json_object_get(container, "seeds"), "incoming", uploads->items[i])) &&
                    list_add_once(&version->uploads, uploads->items[i]) < 0)
                        return app_out_of_memory(app);
        return 0;
}

int deploy_only_narrow(DeployOnly *only, App *app, Project *project) {
        Error error = {.text = "out of memory"};

        if (sort_others(only, app, project) != 0)
                return CLI_FAILED;
        if (app_draft_narrow(&project->draft, &app->state, &only->named, &error) < 0)
                return ui_fail(app->ui, "%s", error.text);
        version_foreach (app->state.current, service)
                if (!deploy_only_takes(only, service->name) && keep_uploads(app, service, project->draft.version) != 0)
                        return CLI_FAILED;
        return 0;
}

static void describe(const char *what, const StringList *services) {
        _cleanup_buffer_ Buffer names = BUFFER_INIT;

        for (size_t i = 0; i < services->length; i++)
                text_list(&names, services->items[i]);
        if (services->length > 0)
                printf("--only leaves out %s: %s.\n", what, text_of(&names));
}

void deploy_only_describe(const DeployOnly *only) {
        describe("services that differ from the file", &only->differing);
        describe("services that are new in the file", &only->lacking);
        describe("the removal of services that the file has dropped", &only->dropped);
        describe("builds, which may give other images", &only->unbuilt);
}
