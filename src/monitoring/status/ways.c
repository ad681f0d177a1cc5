/*
 * A machine tries its own firewall. Only others can try that of its provider, so a few machines knock at the rest as
 * witnesses, and so does the computer of a context.
 */
#include "monitoring/status/ways.h"

#include <errno.h>

#include "base/json.h"
#include "base/text.h"
#include "client/fleet/machines.h"
#include "cluster/rules/system.h"
#include "monitoring/status/report.h"
#include "os/port-trial.h"
#include "os/routes.h"

/* WireGuard repeats a lost handshake after 5 to 5.33 s, and a machine waits for a silent peer for one second in each round. */
enum { TUNNEL_ROUNDS = 6 };

enum { WITNESSES = 3, PROXIES_MAX = 32 };

/* Takes `answers`. */
static int record(json_t *facts, Fact fact, json_t *answers, json_t *failures) {
        if (json_object_set_new(facts, fact_info(fact)->name, answers) < 0)
                return -ENOMEM;
        return fact_mark(facts, fact, FACT_KNOWN, NULL, failures);
}

json_t *ways_list_answering(const json_t *facts, Fact probe) {
        json_t *answering = json_array(), *machine;
        size_t i;

        json_array_foreach (json_object_get(json_object_get(facts, "fleet"), "machines"), i, machine)
                if (!json_object_get(fact_failures(facts, probe), json_text(machine, "id")))
                        (void)json_array_append(answering, machine);
        return answering;
}

/* Silence between two running machines shows a closed port only if it outlasts WireGuard's next handshake. Each silent pair
 * names one machine to ask again: if both sent at the same moment, their handshakes would cross and fail. */
int ways_try_tunnels(FleetClient *fleet, const json_t *machines, json_t *facts) {
        json_auto_t *failures = json_object();

        if (record(facts, FACT_TUNNELS, fleet_survey_machines(fleet, "tunnel", machines, failures), failures) < 0)
                return -ENOMEM;
        for (unsigned round = 1; round < TUNNEL_ROUNDS; round++) {
                json_auto_t *cut_off = report_list_cut_off(facts);

                if (json_array_size(cut_off) == 0)
                        break;
                (void)json_object_update_new(json_object_get(facts, "tunnels"),
                                             fleet_ask_machines(fleet, "tunnel", cut_off));
        }
        return 0;
}

/* ---- ports ---- */

typedef struct Round {
        FleetClient *fleet;
        const json_t *machines, *proxies;
        const char *owner;
        json_t *answers;
} Round;

static void write_resource(const Round *round, const char *resource, const char *key, const json_t *addresses,
                           size_t most, Buffer *to) {
        (void)buffer_printf(to, "%s?%s=", resource, key);
        for (size_t i = 0; i < min_of(json_array_size(addresses), most); i++) {
                (void)buffer_append_string(to, i > 0 ? "," : "");
                (void)url_encode(to, URL_SEGMENT, slice_from(json_item(addresses, i)));
        }
        if (!round->owner)
                return;
        (void)buffer_append_string(to, "&owner=");
        (void)url_encode(to, URL_SEGMENT, slice_from(round->owner));
}

/* Adds the members of each machine's answer to its earlier one. */
static int ask_more(const Round *round, const char *resource, const json_t *machines) {
        json_auto_t *more = fleet_ask_machines(round->fleet, resource, machines);

        return json_object_update_recursive(round->answers, more) < 0 ? -ENOMEM : 0;
}

static const json_t *outer_side(const Round *round, const json_t *machine) {
        return json_array_get(json_object_get(json_object_get(round->answers, json_text(machine, "id")), "sides"), 0);
}

static void add_trial(PortTrial *trials, size_t *count, const char *address, json_int_t port) {
        if (*count == PORT_TRIALS_MAX)
                return;
        TEXT_COPY(trials[*count].address, address);
        trials[(*count)++].port = (uint16_t)port;
}

/* The same as a machine does for "knocks". It is filed under the ID "". */
static int knock_from_here(const Round *round) {
        _cleanup_free_ PortTrial *trials = calloc(PORT_TRIALS_MAX, sizeof(*trials));
        json_auto_t *rows = json_array();
        const json_t *machine, *port;
        size_t count = 0, i, k;

        if (!trials)
                return -ENOMEM;
        json_array_foreach (round->machines, i, machine) {
                const json_t *side = outer_side(round, machine);
                const char *address = json_text(side, "address");

                if (str_equals(address, json_text(machine, "ip")))
                        add_trial(trials, &count, address, FLEET_PORT);
                else if (!routes_is_public(address))
                        continue;
                json_array_foreach (json_object_get(side, "passing"), k, port)
                        add_trial(trials, &count, address, json_integer_value(port));
        }
        port_trials_knock(trials, count);
        for (i = 0; i < count; i++)
                if (json_array_append_new(rows, json_pack("{s:s, s:i, s:s, s:b}", "address", trials[i].address, "port",
                                                          trials[i].port, "result", port_result_name(trials[i].result),
                                                          "control", trials[i].port == FLEET_PORT)) < 0)
                        return -ENOMEM;
        return json_object_set_new(round->answers, "", json_pack("{s:O}", "knocks", rows)) < 0 ? -ENOMEM : 0;
}

static int call_witnesses(const Round *round) {
        json_auto_t *witnesses = json_array(), *addresses = json_array();
        _cleanup_buffer_ Buffer resource = BUFFER_INIT;
        json_t *machine;
        size_t i;

        json_array_foreach (round->machines, i, machine) {
                const json_t *side = outer_side(round, machine);

                if (json_array_size(json_object_get(side, "passing")) > 0 &&
                    json_array_append(addresses, json_object_get(side, "address")) < 0)
                        return -ENOMEM;
                if (side && json_array_size(witnesses) < WITNESSES && json_array_append(witnesses, machine) < 0)
                        return -ENOMEM;
        }
        if (json_array_size(addresses) == 0)
                return 0;
        write_resource(round, "knocks", "at", addresses, SIZE_MAX, &resource);
        if (json_array_size(witnesses) > 1 && ask_more(round, text_of(&resource), witnesses) < 0)
                return -ENOMEM;
        return round->fleet->has_context ? knock_from_here(round) : 0;
}

/* An older release has no such resource. So a failure counts only if another machine of that release has answered. */
static void excuse_older_releases(const Round *round, json_t *failures) {
        json_auto_t *able = json_object();
        const json_t *machine;
        size_t i;

        json_array_foreach (round->machines, i, machine)
                if (json_object_get(round->answers, json_text(machine, "id")))
                        (void)json_object_set(able, json_text(machine, "version"), json_true());
        json_array_foreach (round->machines, i, machine)
                if (!json_object_get(able, json_text(machine, "version")))
                        (void)json_object_del(failures, json_text(machine, "id"));
}

/* Behind proxies, a provider's firewall may be meant to keep all witnesses out. */
static int try_ports(Round *round, json_t *facts) {
        _cleanup_buffer_ Buffer resource = BUFFER_INIT;
        json_auto_t *failures = json_object();

        write_resource(round, "ports", "proxies", round->proxies, PROXIES_MAX, &resource);
        round->answers = fleet_survey_machines(round->fleet, text_of(&resource), round->machines, failures);
        excuse_older_releases(round, failures);
        if (record(facts, FACT_PORTS, round->answers, failures) < 0)
                return -ENOMEM;
        return json_array_size(round->proxies) > 0 ? 0 : call_witnesses(round);
}

/* A second round rules out a lost packet, and an instance that was just being replaced. */
int ways_try_ports(FleetClient *fleet, const json_t *machines, const char *owner, json_t *facts) {
        const json_t *settings = json_object_get(json_object_get(facts, "entrance"), "settings");
        Round round = {
                .fleet = fleet, .machines = machines, .proxies = json_object_get(settings, "proxies"), .owner = owner};
        int r = try_ports(&round, facts);

        if (r < 0 || !report_finds_closed_port(facts))
                return r;
        r = try_ports(&round, facts);
        return r < 0 ? r : ask_more(&round, "firewalls", machines);
}

/* ---- without a report ---- */

int ways_begin_facts(FleetClient *fleet, json_t **ret, Error *error) {
        _cleanup_json_answer_ JsonAnswer overview = {0}, network = {0};
        int r = fleet_client_send(fleet,
                                  &(FleetRequest){.method = "GET", .target = "/faering/v1/overview", .key = "machines"},
                                  &overview, error);

        if (r < 0)
                return r;
        r = fleet_client_send(fleet,
                              &(FleetRequest){.method = "GET", .target = "/faering/v1/network", .key = "machines"},
                              &network, error);
        if (r < 0)
                return r;
        *ret = json_pack("{s:O, s:O}", "fleet", overview.json, "network", network.json);
        return *ret ? 0 : -ENOMEM;
}
