/* Fits the cluster network to the machines' own networks. For a new machine, fleet is asked only if they overlap. */
#include <errno.h>

#include "base/fleet-keys.h"
#include "base/json.h"
#include "base/text.h"
#include "cli/cluster/network.h"
#include "client/fleet/machines.h"
#include "cluster/rules/keys.h"
#include "fleet/registry/address-plan.h"
#include "monitoring/status/ways.h"
#include "os/routes.h"

enum { FLEET_START_SEC = 30 };

/* A machine that has just joined may not have the key yet, so the majority is asked. */
static int read_plan(System *system, AddressPlan *ret, Error *error) {
        _cleanup_keys_ Keys keys = {0};
        json_auto_t *settings = NULL;
        const int r =
                system_get(system, STORE_HERE, FLEET_PREFIX_DEFAULT "/network/settings", READ_QUORUM, &keys, error);

        if (r < 0)
                return r;
        if (keys.values.length > 0)
                settings = json_loads(keys.values.items[0], 0, NULL);
        *ret = address_plan_default;
        return address_plan_change(ret, settings, error);
}

static int add_ranges(const json_t *answers, const json_t *machine, StringList *to) {
        const json_t *ranges = json_object_get(json_object_get(answers, json_text(machine, "id")), "ranges");

        for (size_t i = 0; i < json_array_size(ranges); i++)
                if (string_list_add(to, json_item(ranges, i)) < 0)
                        return -ENOMEM;
        return 0;
}

static const json_t *machines_of(const json_t *facts, const char *part) {
        return json_object_get(json_object_get(facts, part), "machines");
}

/* A machine that has not answered adds only its address. If it has a route in the new range, the status says so. */
static int add_taken(const json_t *facts, const json_t *answers, StringList *taken) {
        const json_t *machine;
        size_t i;

        json_array_foreach (machines_of(facts, "fleet"), i, machine)
                if (string_list_take(taken, str_printf("%s/32", json_text(machine, "ip"))) < 0 ||
                    add_ranges(answers, machine, taken) < 0)
                        return -ENOMEM;
        return 0;
}

/* ---- a new machine ---- */

/* A daemon that has just started knows the names before it has counted the units. */
static bool is_in_use(const json_t *network) {
        return json_int(network, "units") > 0 || json_int(network, "names") > 0;
}

/* `plan` gets a free range as soon as one is known, also if the cluster does not take it. */
static int move_range(StringList *taken, AddressPlan *plan, Error *error) {
        const bool is_our_choice = address_plan_is_candidate(plan);
        _cleanup_fleet_client_ FleetClient fleet = {0};
        _cleanup_json_answer_ JsonAnswer answer = {0};
        json_auto_t *facts = NULL, *answers = NULL, *change = NULL;
        int r = fleet_client_init(&fleet);

        if (r < 0)
                return r;
        (void)address_plan_choose(plan, taken);
        fleet.outage = FLEET_START_SEC * USEC_PER_SEC;
        r = fleet_client_connect(&fleet, error);
        if (r < 0)
                return r;
        r = ways_begin_facts(&fleet, &facts, error);
        if (r < 0)
                return r;
        answers = fleet_ask_machines(&fleet, "ranges", machines_of(facts, "fleet"));
        if (add_taken(facts, answers, taken) < 0)
                return -ENOMEM;
        if (!address_plan_choose(plan, taken))
                return error_set(error, -ENOSPC, "the machines have routes to all ranges that Faering chooses from");
        if (is_in_use(json_object_get(facts, "network")))
                return error_set(error, -EBUSY, "a change restarts the units that use it");
        if (!is_our_choice)
                return error_set(error, -EBUSY, "somebody has chosen it");
        change = json_pack("{s:s}", "range", address_text(plan->start, plan->prefix).text);
        return change ? fleet_client_call(&fleet, "PUT", change, &answer, error, "/faering/v1/network") : -ENOMEM;
}

static void fit_range(System *system, const Ui *ui) {
        _cleanup_string_list_ StringList taken = {0};
        Error error = {"out of memory"};
        const char *route;
        AddressText before, after;
        AddressPlan plan;
        int r = routes_list_ranges(CLUSTER_LINKS, &taken);

        if (r < 0)
                (void)error_set_errno(&error, r, "cannot read them");
        if (r < 0 || read_plan(system, &plan, &error) < 0) {
                ui_complain(ui, "warning: this machine's routes were not compared with the cluster network: %s",
                            error.text);
                return;
        }
        route = address_plan_find_overlap(&plan, &taken);
        if (!route)
                return;
        before = address_text(plan.start, plan.prefix);
        r = move_range(&taken, &plan, &error);
        after = address_text(plan.start, plan.prefix);
        if (r >= 0)
                ui_remark(ui,
                          "The cluster network gets the range %s, because %s overlaps this machine's route to %s.\n",
                          after.text, before.text, route);
        else
                ui_complain(
                        ui,
                        "warning: the cluster network's range %s overlaps this machine's route to %s, so services "
                        "cannot run here. The range stays: %s. Run \"faering cluster network --range %s\" on a voter",
                        before.text, route, error.text, address_plan_find_overlap(&plan, &taken) ? "CIDR" : after.text);
}

void network_fit_machine(const ClusterGroup *group) {
        const Ui ui = cli_ui(group->program);

        fit_range(group->system, &ui);
        if (routes_have_only_ipv6())
                ui_remark(&ui,
                          "This machine has only IPv6. Containers have only IPv4, so its services and builds reach "
                          "nothing outside the cluster.\n");
}

/* ---- a range that the user chooses ---- */

static bool read_range(const char *text, AddressPlan *ret) {
        json_auto_t *change = json_pack("{s:s}", "range", text);

        *ret = address_plan_default;
        return change && address_plan_change(ret, change, NULL) >= 0;
}

static void advise_free_range(const StringList *taken, Buffer *to) {
        AddressPlan plan = address_plan_default;

        if (address_plan_choose(&plan, taken))
                (void)buffer_printf(
                        to, "For a range that is free on all machines, run \"faering cluster network --range %s\"",
                        address_text(plan.start, plan.prefix).text);
        else
                (void)buffer_append_string(to, "The machines have routes to all ranges that Faering chooses from");
}

static bool has_a_machine(const AddressPlan *plan, const json_t *facts) {
        const json_t *machine;
        size_t i;

        json_array_foreach (machines_of(facts, "fleet"), i, machine)
                if (address_plan_contains(plan, address_from_text(json_text(machine, "ip"))))
                        return true;
        return false;
}

/* A machine without a block may never need the network, so it brings only a warning. */
static int check_machine(FleetGroup *group, const AddressPlan *plan, const json_t *machine, const json_t *answers,
                         const char *advice) {
        _cleanup_string_list_ StringList ranges = {0};
        const char *route;

        if (add_ranges(answers, machine, &ranges) < 0)
                return fleet_fail(group, "out of memory");
        route = address_plan_find_overlap(plan, &ranges);
        if (!route)
                return 0;
        if (json_array_size(json_object_get(machine, "blocks")) > 0)
                return fleet_fail(group,
                                  "that range overlaps the route of %s to %s, so services would stop there. Nothing "
                                  "was changed. %s",
                                  json_text(machine, "id"), route, advice);
        fleet_complain(group, "warning: that range overlaps the route of %s to %s, so services cannot run there. %s",
                       json_text(machine, "id"), route, advice);
        return 0;
}

int network_check_range(FleetGroup *group, const char *range) {
        _cleanup_string_list_ StringList taken = {0};
        _cleanup_buffer_ Buffer advice = BUFFER_INIT;
        json_auto_t *facts = NULL, *answers = NULL;
        const json_t *machine;
        AddressPlan plan;
        size_t i;
        const int r = ways_begin_facts(&group->client, &facts, &group->error);

        if (r < 0)
                return fleet_check(group, r);
        if (!read_range(range, &plan) || has_a_machine(&plan, facts)) /* fleet refuses these itself */
                return 0;
        answers = fleet_ask_machines(&group->client, "ranges", machines_of(facts, "fleet"));
        if (add_taken(facts, answers, &taken) < 0)
                return fleet_fail(group, "out of memory");
        advise_free_range(&taken, &advice);
        json_array_foreach (machines_of(facts, "network"), i, machine)
                if (check_machine(group, &plan, machine, answers, text_of(&advice)) != 0)
                        return CLI_FAILED;
        return 0;
}

void network_advise_range(FleetGroup *group, const json_t *facts) {
        json_auto_t *answers = fleet_ask_machines(&group->client, "ranges", machines_of(facts, "fleet"));
        _cleanup_string_list_ StringList taken = {0};
        _cleanup_buffer_ Buffer advice = BUFFER_INIT;
        AddressPlan plan;

        if (!read_range(json_text(json_object_get(facts, "network"), "range"), &plan) ||
            add_taken(facts, answers, &taken) < 0 || !address_plan_find_overlap(&plan, &taken))
                return;
        advise_free_range(&taken, &advice);
        printf("%s.\n", text_of(&advice));
}
