/* Reads Docker's stream of events, which has a line of JSON for each. So this also works on a machine that keeps Docker. */
#include "fleet/agent/local/local-kills.h"

#include <errno.h>
#include <stdio.h>

#include "base/app-labels.h"
#include "base/json.h"
#include "base/unit-clients.h"
#include "fleet/agent/local/local-machine.h"
#include "fleet/unit/app-names.h"

#define TARGET "/events?filters=%7B%22event%22:%5B%22oom%22%5D%7D"

enum { EVENT_MAX = 4 << 20 }; /* an event has all labels of its container */

static void read_event(const LocalKills *kills, Slice line) {
        json_auto_t *event = json_loadb(line.data, line.length, 0, NULL);
        const json_t *attributes = json_object_get(json_object_get(event, "Actor"), "Attributes");
        const char *client = strrchr(json_text(attributes, UNIT_CLIENT_LABEL), '.');
        MemoryKill kill = {
                .container = json_text(attributes, "name"), .unit = "", .time = json_int(event, "timeNano") / 1000};
        AppName unit;
        uint64_t pid;

        if (!str_equals(json_text(event, "Action"), "oom"))
                return;
        if (app_unit_of_container(json_text(attributes, APPLICATION_LABEL), kill.container, &unit))
                kill.unit = unit.text;
        if (client && str_parse_u64(slice_from(client + 1), INT32_MAX, &pid) >= 0)
                kill.client = (pid_t)pid;
        kills->heard(kills->userdata, &kill);
}

static void on_body(HttpCall *call, Slice bytes) {
        LocalKills *kills = http_call_userdata(call);
        Slice rest, line;

        /* What is left of a dropped line is no JSON, and is passed over. */
        if (buffer_length(&kills->input) > EVENT_MAX || buffer_append(&kills->input, bytes.data, bytes.length) < 0) {
                buffer_deinit(&kills->input);
                return;
        }
        for (rest = buffer_slice(&kills->input); slice_split(&rest, '\n', &line) && rest.data;
             rest = buffer_slice(&kills->input)) {
                read_event(kills, line);
                buffer_consume(&kills->input, line.length + 1);
        }
}

static void on_done(HttpCall *call, int r, const Error *error) {
        LocalKills *kills = http_call_userdata(call);

        (void)r;
        (void)error;
        kills->call = NULL;
        buffer_deinit(&kills->input);
        kills->heard(kills->userdata, NULL);
}

int local_kills_watch(AgentMachine *base, WallUsec after, MemoryKillHeard heard, void *userdata) {
        static const HttpCallOps ops = {.body = on_body, .done = on_done};
        LocalMachine *machine = container_of(base, LocalMachine, base);
        const uint64_t since = max_of((uint64_t)after + 1, USEC_PER_SEC); /* 0 would ask for no earlier events */
        _cleanup_free_ char *target =
                str_printf("%s&since=%llu.%06llu", TARGET, (unsigned long long)(since / USEC_PER_SEC),
                           (unsigned long long)(since % USEC_PER_SEC));
        Url engine = {.scheme = URL_UNIX};

        if (!target)
                return -ENOMEM;
        (void)snprintf(engine.host, sizeof(engine.host), "%s", local_services_socket());
        machine->kills = (LocalKills){.input = BUFFER_INIT, .heard = heard, .userdata = userdata};
        return http_client_call(machine->http, &(HttpCallSpec){.url = &engine, .target = target}, &ops, &machine->kills,
                                &machine->kills.call);
}

void local_kills_cancel(AgentMachine *base) {
        LocalKills *kills = &container_of(base, LocalMachine, base)->kills;

        http_call_cancel(take_ptr(kills->call));
        buffer_deinit(&kills->input);
}
