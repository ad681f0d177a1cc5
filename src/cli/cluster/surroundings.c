/* Fits the cluster network to the networks of a new machine. Nearly always they have nothing in common, and fleet is not asked. */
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

/* A machine that does not answer adds only its address. If it has a route in the new range, the status says so. */
static int add_others(FleetClient *fleet, const json_t *machines, StringList *taken) {
        json_auto_t *answers = fleet_ask_machines(fleet, "ranges", machines);
        const json_t *machine;
        size_t i;

        json_array_foreach (machines, i, machine) {
                const json_t *ranges = json_object_get(json_object_get(answers, json_text(machine, "id")), "ranges");

                if (string_list_take(taken, str_printf("%s/32", json_text(machine, "ip"))) < 0)
                        return -ENOMEM;
                for (size_t k = 0; k < json_array_size(ranges); k++)
                        if (string_list_add(taken, json_item(ranges, k)) < 0)
                                return -ENOMEM;
        }
        return 0;
}

/* A daemon that has just started knows the names before it has counted the units. */
static bool is_in_use(const json_t *network) {
        return json_int(network, "units") > 0 || json_int(network, "names") > 0;
}

/* `plan` gets a free range as soon as one is known, also if the cluster does not take it. */
static int move_range(StringList *taken, AddressPlan *plan, Error *error) {
        const bool is_our_choice = address_plan_is_candidate(plan);
        _cleanup_fleet_client_ FleetClient fleet = {0};
        _cleanup_json_answer_ JsonAnswer answer = {0};
        json_auto_t *facts = NULL, *change = NULL;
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
        if (add_others(&fleet, json_object_get(json_object_get(facts, "fleet"), "machines"), taken) < 0)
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
