/* Tries whether an application's services reach each other, and whether visitors reach them. It only warns. */
#include "app/draft/publish.h"
#include "base/json.h"
#include "cli/app/change.h"
#include "client/fleet/entrance.h"
#include "monitoring/status/report.h"
#include "monitoring/status/ways.h"

enum { START_SEC = 5, LOOK_MSEC = 100 };

static bool has_state(const json_t *entrance, const char *state) {
        return json_find(json_object_get(entrance, "machines"), "state", state);
}

static bool is_up(const json_t *entrance) {
        return has_state(entrance, "serving") || has_state(entrance, "starting");
}

static bool has_settled(const json_t *entrance) {
        if (*json_text(entrance, "problem") || has_state(entrance, "stopped"))
                return true;
        return has_state(entrance, "serving") && !has_state(entrance, "starting");
}

/* The entrance starts with the first name, and after a service has given up its ports. NULL: fleet cannot tell. */
static json_t *await_entrance(App *app) {
        const Usec end = clock_monotonic() + START_SEC * USEC_PER_SEC;

        for (;;) {
                json_auto_t *entrance = entrance_read(app->fleet);

                if (!entrance || has_settled(entrance) || clock_monotonic() >= end)
                        return take_ptr(entrance);
                if (app_wait(app, clock_monotonic() + LOOK_MSEC * USEC_PER_MSEC) != 0)
                        return NULL;
        }
}

static bool uses_tunnel(const Version *version) {
        version_foreach (version, service)
                if (service->n_cluster > 0)
                        return true;
        return false;
}

/* `entrance` is NULL if no name is to be tried. */
static int try_ways(App *app, const Version *version, json_t *entrance, json_t **ret, Error *error) {
        json_auto_t *facts = NULL, *answering = NULL;
        const json_t *machines;
        int r = ways_begin_facts(app->fleet, &facts, error);

        if (r < 0)
                return r;
        machines = json_object_get(json_object_get(facts, "fleet"), "machines");
        if (app->fleet->services && json_object_set_new(facts, "services", json_from_list(app->fleet->services)) < 0)
                return -ENOMEM;
        if (uses_tunnel(version) && json_array_size(machines) > 1 && ways_try_tunnels(app->fleet, machines, facts) < 0)
                return -ENOMEM;
        if (entrance && json_object_set(facts, "entrance", entrance) < 0)
                return -ENOMEM;
        answering = ways_list_answering(facts, FACT_TUNNELS);
        if (is_up(entrance) && ways_try_ports(app->fleet, answering, app->name, facts) < 0)
                return -ENOMEM;
        *ret = report_list_obstacles(facts);
        return *ret ? 0 : -ENOMEM;
}

static void warn(App *app, const Version *version, json_t *entrance) {
        Error error = {"out of memory"};
        json_auto_t *obstacles = NULL;

        cli_flush();
        if (try_ways(app, version, entrance, &obstacles, &error) < 0)
                ui_complain(app->ui, "warning: it is not known whether %s can be reached: %s", app->name, error.text);
        for (size_t i = 0; i < json_array_size(obstacles); i++)
                ui_complain(app->ui, "warning: %s", json_item(obstacles, i));
}

void app_warn_of_tunnel(App *app, const Version *version) {
        if (uses_tunnel(version))
                warn(app, version, NULL);
}

int app_warn_of_obstacles(App *app, StringList *unserved) {
        _cleanup_pairs_ Pairs names = {0};
        json_auto_t *entrance = NULL;

        if (app_publish_list(app->state.current, &names) < 0)
                return app_out_of_memory(app);
        if (names.keys.length == 0) {
                app_warn_of_tunnel(app, app->state.current);
                return 0;
        }
        entrance = await_entrance(app);
        warn(app, app->state.current, entrance);
        app_warn_of_own_proxies(app, entrance);
        /* An entrance with a problem goes on with its last configuration. */
        if (entrance && !is_up(entrance) && !has_state(entrance, "failed") &&
            string_list_add_all(unserved, &names.keys) < 0)
                return app_out_of_memory(app);
        return 0;
}
