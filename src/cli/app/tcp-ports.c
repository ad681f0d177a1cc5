/* Judges a published TCP port by the reports of the entrance's machines. */
#include "cli/app/tcp-ports.h"

#include "app/draft/publish.h"
#include "base/json.h"
#include "client/fleet/entrance.h"

enum { OPENING_SEC = 20, LOOK_MSEC = 200 };

/* The machine with the highest one decides. */
typedef enum TcpState { TCP_OF_SSHD, TCP_TAKEN, TCP_UNOPENED, TCP_SERVED } TcpState;

static const char *const problems[] = {
        [TCP_OF_SSHD] = "sshd is set to listen there on each machine of the entrance",
        [TCP_TAKEN] = "another program or unit has the port on each machine of the entrance",
        [TCP_UNOPENED] = "the entrance has not opened the port",
        [TCP_SERVED] = NULL,
};

static bool has_port(const json_t *ports, const char *name) {
        for (size_t i = 0; i < json_array_size(ports); i++)
                if (json_integer_value(json_array_get(ports, i)) == strtol(name + 1, NULL, 10))
                        return true;
        return false;
}

static TcpState find_state_on(const json_t *machine, const char *name) {
        const json_t *of_sshd = json_object_get(machine, "sshdPorts");

        if (json_object_get(of_sshd, name))
                return TCP_OF_SSHD;
        if (has_port(json_object_get(machine, "takenPorts"), name))
                return TCP_TAKEN;
        if (!str_equals(json_text(machine, "state"), "serving") && !str_equals(json_text(machine, "state"), "failed"))
                return TCP_UNOPENED;
        if (!of_sshd && str_equals(json_text(machine, "state"), "serving")) /* 0.4.0 reports only the taken ports */
                return TCP_SERVED;
        return has_port(json_object_get(machine, "ports"), name) ? TCP_SERVED : TCP_UNOPENED;
}

static TcpState find_state(const json_t *entrance, const char *name) {
        TcpState best = TCP_OF_SSHD;
        const json_t *machine;
        size_t i, count = 0;

        if (!entrance || !app_publish_is_tcp(name))
                return TCP_SERVED;
        json_array_foreach (json_object_get(entrance, "machines"), i, machine) {
                if (str_equals(json_text(machine, "state"), "displaced"))
                        continue;
                best = max_of(best, find_state_on(machine, name));
                count++;
        }
        return count > 0 ? best : TCP_UNOPENED;
}

const char *app_port_problem(const json_t *entrance, const char *name) {
        return problems[find_state(entrance, name)];
}

static bool is_published(const Version *version, const char *name) {
        version_foreach (version, service)
                if (pairs_has(&service->publish, name))
                        return true;
        return false;
}

static TcpState read_state(const App *app, const char *name) {
        json_auto_t *entrance = app_publish_is_tcp(name) ? entrance_read(app->fleet) : NULL;

        return find_state(entrance, name);
}

int app_check_new_ports(const App *app, const Version *version) {
        version_foreach (version, service)
                for (size_t i = 0; i < service->publish.keys.length; i++) {
                        const char *name = service->publish.keys.items[i];

                        if (is_published(app->state.current, name) || is_published(app->state.pending, name))
                                continue;
                        if (read_state(app, name) == TCP_OF_SSHD)
                                return ui_fail(
                                        app->ui,
                                        "no machine could serve the TCP port %s of %s, since %s. Nothing was changed: "
                                        "publish another port, or move sshd, which the entrance notices after about 15 "
                                        "s. If the file has the port, \"--unpublish %s\" leaves it out",
                                        name + 1, service->name, problems[TCP_OF_SSHD], name);
                }
        return 0;
}

/* A port can count as taken for a moment after the service itself has given it up. */
static int await_port(App *app, const char *name, Usec end, TcpState *ret) {
        for (;;) {
                *ret = read_state(app, name);
                if (*ret == TCP_SERVED || *ret == TCP_OF_SSHD || clock_monotonic() >= end)
                        return 0;
                if (app_wait(app, clock_monotonic() + LOOK_MSEC * USEC_PER_MSEC) != 0)
                        return UI_FAILED;
        }
}

int app_await_ports(App *app, const Version *before, StringList *unserved) {
        const Usec end = clock_monotonic() + OPENING_SEC * USEC_PER_SEC;
        _cleanup_pairs_ Pairs names = {0};
        int code = 0;

        if (app_publish_list(app->state.current, &names) < 0)
                return app_out_of_memory(app);
        for (size_t i = 0; i < names.keys.length; i++) {
                const char *name = names.keys.items[i];
                const bool is_new = !is_published(before, name);
                TcpState state;

                if (await_port(app, name, is_new ? end : 0, &state) != 0)
                        return UI_FAILED;
                if (state == TCP_SERVED)
                        continue;
                if (string_list_add(unserved, name) < 0)
                        return app_out_of_memory(app);
                if (is_new && state == TCP_OF_SSHD)
                        code = UI_FAILED;
                ui_complain(app->ui,
                            "%sno machine serves the TCP port %s, since %s. See \"faering entrance show\", or take the "
                            "port back with \"faering deploy --name %s --unpublish %s\" in the project's folder",
                            code == 0 ? "warning: " : "", name + 1, problems[state], app->name, name);
        }
        return code;
}
