/* Lists, stops and removes the containers of applications, through the API of this machine's container engine. */
#include "fleet/agent/local-services.h"

#include <errno.h>
#include <stdio.h>
#include <unistd.h>

#include "app/model/names.h"
#include "base/app-labels.h"
#include "base/json.h"
#include "base/volume-files.h"
#include "fleet/agent/local-containers.h"
#include "fleet/agent/local-machine.h"

#define LIST_TARGET "/containers/json?all=1&filters=%7B%22label%22:%5B%22" APPLICATION_LABEL "%22%5D%7D"
#define LIST_TIMEOUT (10 * USEC_PER_SEC)

/* Applications run on Docker's engine only where ours is not used. */
static const char *choose_socket(void) {
        return access(ENGINE_RUN_DIR, F_OK) < 0 && access(DOCKER_SOCKET, F_OK) == 0 ? DOCKER_SOCKET : OWN_SOCKET;
}

static int ask(LocalMachine *machine, HttpCallSpec spec, const HttpCallOps *ops) {
        Url engine = {.scheme = URL_UNIX};

        (void)snprintf(engine.host, sizeof(engine.host), "%s", choose_socket());
        spec.url = &engine;
        return http_client_call(machine->http, &spec, ops, machine, &machine->services.call);
}

/* Returns the text of `problem`. */
static const char *describe_failure(HttpCall *call, int r, const json_t *answer, Error *problem) {
        if (r < 0)
                (void)error_set(problem, r, "the container engine does not answer");
        else
                (void)error_set(problem, -EIO, "the container engine answers with HTTP status %u: %s",
                                http_call_status(call), json_text(answer, "message"));
        return problem->text;
}

static void on_list(HttpCall *call, int r, const Error *error) {
        LocalServices *services = &((LocalMachine *)http_call_userdata(call))->services;
        json_auto_t *answer = r < 0 ? NULL : json_loads(http_call_body(call).data ?: "", 0, NULL);
        _cleanup_free_ ServiceContainer *containers = calloc(json_array_size(answer) + 1, sizeof(*containers));
        _cleanup_free_ AppName *units = calloc(json_array_size(answer) + 1, sizeof(*units));
        ServiceListing listing = {.containers = containers};
        Error problem = ERROR_NONE;
        const json_t *row;
        size_t i;

        (void)error;
        services->call = NULL;
        if (!containers || !units || !json_is_array(answer)) {
                listing.problem = describe_failure(call, r, answer, &problem);
                listing.is_dormant = r == -ENOENT && access(ENGINE_RUN_DIR, F_OK) < 0;
                services->listed(services->userdata, &listing);
                return;
        }
        json_array_foreach (answer, i, row) {
                const char *name = json_item(json_object_get(row, "Names"), 0), *state = json_text(row, "State");
                const char *app = json_text(json_object_get(row, "Labels"), APPLICATION_LABEL);

                if (!app_unit_of_container(app, name + (*name == '/'), &units[i]))
                        continue;
                containers[listing.count++] = (ServiceContainer){
                        .unit = units[i].text,
                        .id = json_text(row, "Id"),
                        .runs = str_equals(state, "running") || str_equals(state, "paused") ||
                                str_equals(state, "restarting"),
                };
        }
        services->listed(services->userdata, &listing);
}

int local_services_list(AgentMachine *base, ServicesListed listed, void *userdata) {
        static const HttpCallOps ops = {.done = on_list};
        LocalMachine *machine = container_of(base, LocalMachine, base);

        machine->services = (LocalServices){.listed = listed, .userdata = userdata};
        return ask(machine,
                   (HttpCallSpec){.target = LIST_TARGET, .head_timeout = LIST_TIMEOUT, .idle_timeout = LIST_TIMEOUT},
                   &ops);
}

static void on_end(HttpCall *call, int r, const Error *error) {
        LocalServices *services = &((LocalMachine *)http_call_userdata(call))->services;
        json_auto_t *answer = r < 0 ? NULL : json_loads(http_call_body(call).data ?: "", 0, NULL);
        const bool is_done = r >= 0 && (http_call_status(call) < 400 || http_call_status(call) == 404);
        Error problem = ERROR_NONE;

        (void)error;
        services->call = NULL;
        services->ended(services->userdata, is_done ? NULL : describe_failure(call, r, answer, &problem));
}

/* There is no time limit: an engine that hangs would carry the request out later, when the unit runs again. */
int local_services_end(AgentMachine *base, const char *id, bool removes, ServiceEnded ended, void *userdata) {
        static const HttpCallOps ops = {.done = on_end};
        LocalMachine *machine = container_of(base, LocalMachine, base);
        _cleanup_free_ char *target = str_printf("/containers/%s%s", id, removes ? "?v=1" : "/stop");

        if (!target)
                return -ENOMEM;
        machine->services = (LocalServices){.ended = ended, .userdata = userdata};
        return ask(machine, (HttpCallSpec){.method = removes ? "DELETE" : "POST", .target = target}, &ops);
}

void local_services_cancel(AgentMachine *base) {
        http_call_cancel(take_ptr(container_of(base, LocalMachine, base)->services.call));
}
