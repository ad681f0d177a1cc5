/* network: shows and changes the settings of the cluster network. Unlike the other verbs of this group, it talks to fleet. */
#include <stdio.h>

#include "base/json.h"
#include "base/text.h"
#include "cli/cluster/network.h"
#include "cli/confirm.h"
#include "cli/listing.h"

typedef struct NetworkOptions {
        char *range, *port, *mtu, *closed_ports;
        bool tries, yes, as_json;
} NetworkOptions;

static void options_deinit(NetworkOptions *options) {
        free(options->range);
        free(options->port);
        free(options->mtu);
        free(options->closed_ports);
}

/* `change` NULL only reads. Returns the exit code. */
static int ask(FleetGroup *group, const json_t *change, JsonAnswer *answer) {
        _cleanup_free_ char *body = change ? json_dumps(change, JSON_COMPACT) : NULL;
        const int code = fleet_send(group,
                                    &(FleetRequest){.method = change ? "PUT" : "GET",
                                                    .target = "/faering/v1/network",
                                                    .body = body,
                                                    .takes_refusals = true},
                                    answer);

        if (code != 0 || answer->status < 400)
                return code;
        return fleet_fail(group, "%s",
                          answer->status == 404 ? "this machine's fleet has no cluster network: upgrade it"
                                                : fleet_answer_message(answer));
}

static void write_name(const Cell *cell) {
        cell_put(cell, json_text(cell->row, *json_text(cell->row, "hostname") ? "hostname" : "id"));
}

static void write_state(const Cell *cell) {
        const json_t *machine = cell->row;

        cell_put(cell, !json_flag(machine, "present")    ? "away"
                       : !json_flag(machine, "able")     ? "runs an older release"
                       : *json_text(machine, "problem")  ? json_text(machine, "problem")
                       : !*json_text(machine, "address") ? "starting"
                                                         : "ready");
}

static int compare_names(const void *a, const void *b) {
        return strverscmp(json_text(*(const json_t *const *)a, "hostname"),
                          json_text(*(const json_t *const *)b, "hostname"));
}

static void print_machines(const json_t *machines) {
        static const Column columns[] = {
                {"MACHINE", .write = write_name},
                {"ADDRESSES", .key = "blocks", .write = cell_write_commas},
                {"STATE", .write = write_state},
                {0},
        };
        json_auto_t *rows = json_array();
        const size_t count = json_array_size(machines);
        _cleanup_free_ json_t **sorted = calloc(count + 1, sizeof(*sorted));

        if (!sorted)
                return;
        for (size_t i = 0; i < count; i++)
                sorted[i] = json_array_get(machines, i);
        qsort(sorted, count, sizeof(*sorted), compare_names);
        for (size_t i = 0; i < count; i++)
                if (json_array_size(json_object_get(sorted[i], "blocks")) > 0)
                        (void)json_array_append(rows, sorted[i]);
        (void)listing_print(&(Listing){.columns = columns}, rows);
}

static void print_lower_mtu(const json_t *network) {
        const json_int_t mtu = json_int(network, "mtuInForce");
        _cleanup_buffer_ Buffer names = BUFFER_INIT;
        const json_t *machine;
        size_t i;

        if (mtu >= json_int(network, "mtu"))
                return;
        json_array_foreach (json_object_get(network, "machines"), i, machine)
                if (mtu > 0 && json_int(machine, "mtu") == mtu)
                        text_list(&names, json_text(machine, *json_text(machine, "hostname") ? "hostname" : "id"));
        if (buffer_length(&names) > 0)
                printf("The tunnel has the MTU %lld, because the routes of %s take no more.\n", mtu, text_of(&names));
}

static void print_network(const json_t *network) {
        if (*json_text(network, "problem")) {
                printf("The settings are not known: %s.\n", json_text(network, "problem"));
                return;
        }
        printf("Range %s, UDP port %lld, MTU %lld\n", json_text(network, "range"), json_int(network, "port"),
               json_int(network, "mtu"));
        print_lower_mtu(network);
        if (*json_text(network, "closedPorts"))
                printf("Closed to visitors on purpose: %s\n", json_text(network, "closedPorts"));
        if (json_int(network, "blocks") == 0) {
                printf("No unit uses the cluster network yet.\n");
                return;
        }
        print_machines(json_object_get(network, "machines"));
}

/* fleet judges the values. What is no number reaches it as text, and is refused there. */
static json_t *to_value(const char *text) {
        uint64_t value;

        if (!text)
                return NULL;
        return str_parse_u64(slice_from(text), INT32_MAX, &value) < 0 ? json_string(text) ?: json_null()
                                                                      : json_integer((json_int_t)value);
}

static bool changes_range(const json_t *network, const NetworkOptions *options) {
        return options->range && !str_equals(options->range, json_text(network, "range"));
}

static int confirm_change(const json_t *network, const NetworkOptions *options, Error *error) {
        _cleanup_buffer_ Buffer facts = BUFFER_INIT;

        if (changes_range(network, options) && json_int(network, "units") > 0)
                (void)buffer_printf(&facts,
                                    "All containers of the cluster network get new addresses, so fleet starts "
                                    "their units again, all at once. There are %lld such units. ",
                                    json_int(network, "units"));
        if (options->port && json_int(network, "units") > 0)
                (void)buffer_printf(&facts, "UDP port %.20s must be open between all machines. ", options->port);
        if (buffer_length(&facts) == 0)
                return 0;
        buffer_truncate(&facts, buffer_length(&facts) - 1);
        return cli_confirm(buffer_string(&facts) ?: "", options->yes, error);
}

static int change_network(FleetGroup *group, const json_t *network, const NetworkOptions *options) {
        json_auto_t *change = json_pack("{s:o*, s:o*, s:o*}", "range",
                                        options->range ? json_string(options->range) ?: json_null() : NULL, "port",
                                        to_value(options->port), "mtu", to_value(options->mtu));
        _cleanup_json_answer_ JsonAnswer answer = {0};
        Error error = {"out of memory"};

        if (options->closed_ports && !*options->closed_ports) /* as from a variable that is not set */
                return fleet_refuse(group, "--closed-ports is empty: give ports, or none to empty the list");
        if (options->closed_ports && change) {
                const char *ports = str_equals(options->closed_ports, "none") ? "" : options->closed_ports;

                (void)json_object_set_new(change, "closedPorts", json_string(ports) ?: json_null());
        }
        if (changes_range(network, options) && network_check_range(group, options->range) != 0)
                return CLI_FAILED;
        if (!change || confirm_change(network, options, &error) < 0)
                return fleet_fail(group, "%s", error.text);
        return ask(group, change, &answer);
}

/* A machine needs a moment for a new range. Until then its problem is about the old one, and it counts as starting. */
static void forget_outdated_problems(const json_t *before, json_t *after) {
        json_t *machine;
        size_t i;

        if (str_equals(json_text(before, "range"), json_text(after, "range")))
                return;
        json_array_foreach (json_object_get(after, "machines"), i, machine) {
                const json_t *earlier = json_find(json_object_get(before, "machines"), "id", json_text(machine, "id"));

                if (!*json_text(machine, "problem") ||
                    !str_equals(json_text(machine, "problem"), json_text(earlier, "problem")))
                        continue;
                (void)json_object_del(machine, "problem");
                (void)json_object_del(machine, "address");
        }
}

int cluster_verb_network(void *userdata, VerbCall *call) {
        FleetGroup *group = userdata;
        _cleanup_(options_deinit) NetworkOptions given = {0};
        const Option options[] = {
                {"range", 0, OPTION_STRING, "CIDR", NULL, "take the containers' addresses from this range",
                 &given.range, NULL},
                {"port", 0, OPTION_STRING, "PORT", NULL, "the UDP port of the tunnel on all machines", &given.port,
                 NULL},
                {"mtu", 0, OPTION_STRING, "BYTES", NULL, "the largest packet in the tunnel", &given.mtu, NULL},
                {"closed-ports", 0, OPTION_STRING, "PORTS|none", NULL,
                 "report no firewall that closes these ports of the entrance, such as 80,2222 or ipv6",
                 &given.closed_ports, NULL},
                {"try", 0, OPTION_SWITCH, NULL, NULL,
                 "try the tunnel between all machines, and exit with 1 if it fails", &given.tries, NULL},
                {"yes", 'y', OPTION_SWITCH, NULL, NULL, CONFIRM_YES_HELP, &given.yes, NULL},
                VERB_FORM_OPTION(given.as_json),
                {0}};
        _cleanup_json_answer_ JsonAnswer before = {0}, after = {0};
        const json_t *network;
        int code;

        if (!verb_read(call, options))
                return call->exit_code;
        if (given.tries && given.as_json)
                return fleet_refuse(group, "--try prints no JSON; \"faering status -o json\" has the same problems");
        code = ask(group, NULL, &before);
        if (code == 0 && (given.range || given.port || given.mtu || given.closed_ports))
                code = change_network(group, before.json, &given) ?: ask(group, NULL, &after);
        if (code != 0)
                return code;
        if (given.tries)
                return network_try_tunnel(group);
        network = after.json ?: before.json;
        if (given.as_json)
                return cli_print_json(network, JSON_COMPACT);
        forget_outdated_problems(before.json, after.json);
        print_network(network);
        if (changes_range(before.json, &given) && json_int(before.json, "names") > 0)
                fleet_complain(group,
                               "an application that uses ${FAERING_PROXIES} keeps the old range until its next deploy");
        return CLI_OK;
}
