/* The first container of a service that has merged new files has a label with those that had changed on both sides. */
#include "cli/app/conflicts.h"

#include "app/deploy/engine.h"
#include "base/json.h"

void app_name_conflicts(App *app, const Version *before, const Service *service, const Instance *instance) {
        const Service *old = version_service(before, service->name);
        const AppName container = app_container_name(app->name, service->name, instance->number);
        _cleanup_docker_ DockerClient *engine = NULL;
        _cleanup_json_answer_ JsonAnswer answer = {0};
        Slice rest, path;

        if (!instance->is_present || !string_list_contains(&service->volumes, app_folder_volume(app->name).text) ||
            (old && str_equals(service->bundle, old->bundle)))
                return;
        engine = app_engine_try(app, instance->machine);
        if (!engine || docker_ask_about(engine, "GET", "containers", container.text, "/json", NULL, &answer) != 0) {
                ui_complain(app->ui,
                            "warning: the container engine of %s cannot be asked whether files of %s have changed on "
                            "both sides",
                            instance->machine, service->name);
                return;
        }
        rest = slice_from(docker_label(answer.json, APP_CONFLICTS_LABEL));
        while (slice_split(&rest, '\n', &path) && path.length > 0) {
                const size_t skip = strncmp(path.data, "project/", 8) == 0 ? 8 : 0;

                ui_complain(app->ui, "warning: %.*s has changed both here and on %s, where it stays as it is",
                            (int)(path.length - skip), path.data + skip, instance->machine);
        }
}
