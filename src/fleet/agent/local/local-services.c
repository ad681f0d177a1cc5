/* Lists, stops and removes the containers of applications, through the API of this machine's container engine.
 * While our engine does not answer, its files still tell which containers there are, and which of them run. */
#include "fleet/agent/local/local-services.h"

#include <errno.h>
#include <stdio.h>
#include <sys/socket.h>
#include <unistd.h>

#include "base/app-labels.h"
#include "base/array.h"
#include "base/json.h"
#include "base/unit-clients.h"
#include "base/volume-files.h"
#include "containers/shim/engine-files.h"
#include "fleet/agent/local/local-containers.h"
#include "fleet/agent/local/local-machine.h"
#include "fleet/unit/app-names.h"

#define LIST_TARGET "/containers/json?all=1&filters=%7B%22label%22:%5B%22" APPLICATION_LABEL "%22%5D%7D"
#define LIST_TIMEOUT (10 * USEC_PER_SEC)

const char *local_services_socket(void) {
        return access(ENGINE_RUN_DIR, F_OK) < 0 && access(DOCKER_SOCKET, F_OK) == 0 ? DOCKER_SOCKET : OWN_SOCKET;
}

static int ask(LocalMachine *machine, HttpCallSpec spec, const HttpCallOps *ops) {
        Url engine = {.scheme = URL_UNIX};

        (void)snprintf(engine.host, sizeof(engine.host), "%s", local_services_socket());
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

/* The containers that were found so far. */
typedef struct Found {
        ServiceContainer *items;
        size_t length, capacity;
        StringList texts; /* that they borrow */
} Found;

static void found_deinit(Found *found) {
        free(found->items);
        string_list_deinit(&found->texts);
}

static int add_found(Found *found, const char *id, const char *name, const json_t *labels, bool runs) {
        char **texts;
        AppName unit;

        if (!app_unit_of_container(json_text(labels, APPLICATION_LABEL), name + (*name == '/'), &unit))
                return 0;
        if (array_reserve(&found->items, &found->capacity, found->length + 1) < 0 ||
            string_list_add(&found->texts, unit.text) < 0 || string_list_add(&found->texts, id) < 0)
                return -ENOMEM;
        texts = &found->texts.items[found->texts.length - 2];
        found->items[found->length++] =
                (ServiceContainer){.unit = texts[0],
                                   .id = texts[1],
                                   .runs = runs,
                                   .host = instance_host_of_container(json_text(labels, APPLICATION_HOST_LABEL), id)};
        return 0;
}

static int read_answer(const json_t *answer, Found *found) {
        const json_t *row;
        size_t i;

        json_array_foreach (answer, i, row) {
                const char *state = json_text(row, "State");

                if (add_found(found, json_text(row, "Id"), json_item(json_object_get(row, "Names"), 0),
                              json_object_get(row, "Labels"),
                              str_equals(state, "running") || str_equals(state, "paused") ||
                                      str_equals(state, "restarting")) < 0)
                        return -ENOMEM;
        }
        return 0;
}

static int read_files(void *userdata, const char *id, int folder, json_t *record) {
        return add_found(userdata, id, json_text(record, "Name"),
                         json_object_get(json_object_get(record, "Config"), "Labels"), engine_files_is_running(folder));
}

static void on_list(HttpCall *call, int r, const Error *error) {
        LocalServices *services = &((LocalMachine *)http_call_userdata(call))->services;
        json_auto_t *answer = r < 0 ? NULL : json_loads(http_call_body(call).data ?: "", 0, NULL);
        _cleanup_(found_deinit) Found found = {0};
        ServiceListing listing = {0};
        Error problem = ERROR_NONE;

        (void)error;
        services->call = NULL;
        if (json_is_array(answer)) {
                listing.is_whole = read_answer(answer, &found) == 0;
                listing.problem = listing.is_whole ? NULL : "out of memory";
        } else {
                listing.is_whole = engine_files_walk(read_files, &found) == 0;
                listing.problem = describe_failure(call, r, answer, &problem);
                listing.is_dormant = r == -ENOENT && access(ENGINE_RUN_DIR, F_OK) < 0;
        }
        listing.containers = found.items;
        listing.count = found.length;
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
        _cleanup_free_ char *target =
                str_printf("/containers/%s%s", id, removes ? "?v=1" : "/stop?" UNIT_CLIENT_OWN_STOP "=1");

        if (!target)
                return -ENOMEM;
        machine->services = (LocalServices){.ended = ended, .userdata = userdata};
        return ask(machine, (HttpCallSpec){.method = removes ? "DELETE" : "POST", .target = target}, &ops);
}

void local_services_cancel(AgentMachine *base) {
        http_call_cancel(take_ptr(container_of(base, LocalMachine, base)->services.call));
}
