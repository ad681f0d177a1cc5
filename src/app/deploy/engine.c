/* Lists the machines whose engines can be used, and connects to them. */
#include "app/deploy/engine.h"

#include <poll.h>
#include <unistd.h>

#include "base/app-labels.h"
#include "client/fleet/names.h"

#define ANNOUNCING ((APPLICATION_ANNOUNCE_SEC + 5) * USEC_PER_SEC)
#define SILENCE_MAX (4 * APPLICATION_ANNOUNCE_SEC * USEC_PER_SEC) /* an announcement has run out by then */

enum { PAUSE_MSEC = 100 };

int app_engine_open(const App *app, const char *machine, DockerClient **ret) {
        Error error;

        *ret = docker_open_machine(app->fleet, app->ui, machine, &error);
        return *ret ? 0 : ui_fail(app->ui, "%s", error.text);
}

DockerClient *app_engine_try(const App *app, const char *machine) {
        Error error;
        DockerClient *engine = docker_open_machine(app->fleet, app->ui, machine, &error);

        if (engine)
                engine->asks_again = true;
        return engine;
}

int app_pull_image(DockerClient *engine, const char *name, const char *platform) {
        engine->lends = true;
        return docker_pull(engine, name, *platform ? platform : NULL, false, !isatty(STDOUT_FILENO), stdout);
}

/* Appends the machines that are on, and either only vote or do not. */
static int list_machines(const App *app, bool only_votes, StringList *ids) {
        json_auto_t *machines = NULL;
        Error error = ERROR_NONE;
        int code = ui_check(app->ui, fleet_client_list(app->fleet, "machines", "machines", &machines, &error), &error);

        for (size_t i = 0; code == 0 && i < json_array_size(machines); i++)
                if (json_flag(json_array_get(machines, i), "voteOnly") == only_votes)
                        code = string_list_add(ids, json_text(json_array_get(machines, i), "id")) < 0 ? UI_FAILED : 0;
        return code;
}

int app_list_machines(const App *app, StringList *ids) {
        return list_machines(app, false, ids);
}

static int get_image_servers(const App *app, JsonAnswer *ret) {
        return app_send(app, &(FleetRequest){.method = "GET", .target = "/faering/v1/image-servers", .key = "records"},
                        ret);
}

int app_list_image_servers(const App *app, StringList *ids) {
        _cleanup_string_list_ StringList present = {0};
        _cleanup_json_answer_ JsonAnswer answer = {0};
        const json_t *record;
        size_t i;
        int code = get_image_servers(app, &answer) ?: app_list_machines(app, &present);

        if (code != 0 || string_list_add(ids, json_text(answer.json, "self")) < 0)
                return UI_FAILED;
        json_array_foreach (json_object_get(answer.json, "records"), i, record) {
                const char *id = json_text(record, "name");

                if (string_list_contains(&present, id) && list_add_once(ids, id) < 0)
                        return UI_FAILED;
        }
        return 0;
}

int app_list_builders(const App *app, StringList *ids) {
        _cleanup_string_list_ StringList servers = {0}, voting = {0};

        if (app_list_image_servers(app, &servers) != 0 || list_machines(app, true, &voting) != 0)
                return UI_FAILED;
        for (size_t i = 0; i < servers.length; i++)
                if (!string_list_contains(&voting, servers.items[i]) && string_list_add(ids, servers.items[i]) < 0)
                        return app_out_of_memory(app);
        if (ids->length > 0)
                return 0;
        return ui_fail(app->ui, "%s only votes, and no other member's container engine is there to take images",
                       fleet_machine_label(servers.items[0]).text);
}

int app_await_image_server(const App *app, const char *machine) {
        const Usec end = clock_monotonic() + ANNOUNCING;

        for (bool is_first = true; clock_monotonic() < end; is_first = false) {
                _cleanup_json_answer_ JsonAnswer answer = {0};
                const int code = get_image_servers(app, &answer);

                if (code != 0 || json_find(json_object_get(answer.json, "records"), "name", machine))
                        return code;
                if (is_first) {
                        ui_say(app->ui, "Waiting for %s to offer its images\n", fleet_machine_label(machine).text);
                        app->ui->flush();
                }
                (void)poll(NULL, 0, PAUSE_MSEC);
        }
        ui_complain(app->ui, "warning: %s does not offer its images to the other machines",
                    fleet_machine_label(machine).text);
        return 0;
}

static DockerClient *reach_engine(const App *app, const char *machine) {
        _cleanup_docker_ DockerClient *engine = app_engine_try(app, machine);
        _cleanup_json_answer_ JsonAnswer answer = {0};
        Error error;

        if (!engine || docker_ask(engine, "GET", "/version", NULL, &answer, &error) < 0)
                return NULL;
        engine->asks_again = false;
        return take_ptr(engine);
}

int app_await_engine(const App *app, const char *machine, DockerClient **ret) {
        const MachineLabel label = fleet_machine_label(machine);
        const Usec end = clock_monotonic() + SILENCE_MAX;

        for (bool is_first = true; clock_monotonic() < end; is_first = false) {
                _cleanup_string_list_ StringList servers = {0};

                *ret = reach_engine(app, machine);
                if (*ret)
                        return 0;
                if (app_list_image_servers(app, &servers) != 0)
                        return UI_FAILED;
                if (!string_list_contains(&servers, machine)) {
                        ui_complain(app->ui, "warning: images that only %s has are not found, since its engine is away",
                                    label.text);
                        return 0;
                }
                if (is_first) {
                        ui_say(app->ui, "Waiting for the container engine of %s, which may have the image\n",
                               label.text);
                        app->ui->flush();
                }
                (void)poll(NULL, 0, 10 * PAUSE_MSEC);
        }
        return ui_fail(app->ui, "the container engine of %s does not say which images it has. Nothing was changed",
                       label.text);
}

int app_get_volumes(const App *app, json_t **ret) {
        Error error = ERROR_NONE;

        return ui_check(app->ui, fleet_client_get_volumes(app->fleet, ret, &error), &error);
}
