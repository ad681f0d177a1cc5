/* The first container of a service that has merged new files has labels with those that have stayed as they were. */
#include "cli/app/conflicts.h"

#include "app/deploy/engine.h"
#include "base/json.h"
#include "base/text.h"

#define PROJECT "project/"

enum { WITHHELD_NAMED = 5 };

static Slice shown(Slice path) {
        const size_t skip = str_starts_with(path.data, PROJECT) ? strlen(PROJECT) : 0;

        return (Slice){path.data + skip, path.length - skip};
}

/* The command uses "app run", since a service that cannot write to its folder may not stay up for "app exec". */
static void name_withheld(const App *app, const Service *service, const char *machine, Slice lines) {
        _cleanup_buffer_ Buffer names = BUFFER_INIT;
        size_t count = 0;
        Slice path;

        for (; slice_split(&lines, '\n', &path) && path.length > 0; count++)
                if (count < WITHHELD_NAMED)
                        (void)buffer_printf(&names, "%s%.*s", count > 0 ? ", " : "", (int)shown(path).length,
                                            shown(path).data);
        if (count == 0)
                return;
        ui_complain(
                app->ui,
                "warning: your owner or mode of %s%s has not reached %s, because the earlier deploy came from another "
                "folder or release, whose user numbers may differ. If %s needs it, run chown or chmod there: "
                "\"faering app run --user 0 --entrypoint chown %s %s -- -R USER PATH\"",
                text_of(&names), count > WITHHELD_NAMED ? " and others" : "", machine, service->name, app->name,
                service->name);
}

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
        while (slice_split(&rest, '\n', &path) && path.length > 0)
                ui_complain(app->ui, "warning: %.*s has changed both here and on %s, where it stays as it is",
                            (int)shown(path).length, shown(path).data, instance->machine);
        name_withheld(app, service, instance->machine, slice_from(docker_label(answer.json, APP_WITHHELD_LABEL)));
}
