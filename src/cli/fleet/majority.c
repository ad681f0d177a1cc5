/* Finds the voters, counts those that a loss would leave, and puts the result into words. */
#include "cli/fleet/majority.h"

#include <errno.h>

#include "base/json.h"
#include "client/fleet/names.h"
#include "monitoring/status/daemons.h"
#include "monitoring/status/facts.h"
#include "monitoring/status/report.h"

enum { VOTERS_TO_SURVIVE = 3 };

json_t *majority_list_machines(FleetGroup *group, Error *error) {
        FleetClient *client = &group->client;
        json_auto_t *host = NULL, *facts = NULL;
        int r;

        /* This computer's store, if it has one, may belong to another cluster. */
        if (!fleet_client_is_local(client) && !client->has_context) {
                (void)error_set(error, -ENOTSUP,
                                "--endpoint and --tunnel do not show the voters. Run this on a machine of the cluster, "
                                "or with a context");
                return NULL;
        }
        host = client->has_context ? NULL : daemons_look();
        r = facts_gather(host, 0, &facts, error);
        fleet_names_load(client, NULL); /* the end of its own client has made the process forget them */
        if (r < 0)
                return NULL;
        if (json_object_get(facts, "cluster"))
                return report_list_machines(facts);
        (void)error_set(error, -ENOENT, "this machine has no member of the store that could name the voters");
        return NULL;
}

Majority majority_without(const json_t *machines, const json_t *lost) {
        Majority majority = {0};
        const json_t *machine;
        size_t i;

        json_array_foreach (machines, i, machine) {
                const char *role = json_text(machine, "role"), *state = json_text(machine, "state");
                const bool votes = !str_equals(role, "worker") && !str_equals(role, "copy");
                const bool runs = !str_equals(state, "down"), has_store = runs && !str_equals(state, "no-store");
                const bool is_lost = json_has_text(lost, json_text(machine, "id"));

                majority.voters += votes;
                majority.down += votes && !has_store;
                majority.left += votes && has_store && !is_lost;
                majority.standbys += str_equals(role, "copy");
                majority.survivors += runs && !is_lost;
        }
        return majority;
}

void majority_describe(const Majority *majority, Buffer *to) {
        if (!majority_is_missed(majority))
                return;
        (void)buffer_append_string(to, "The cluster would have no majority: ");
        if (majority->voters == 1)
                (void)buffer_append_string(to, "it would lose its only voter");
        else
                (void)buffer_printf(to, "%zu of its %zu voters would be left, and it needs %zu", majority->left,
                                    majority->voters, majority_needed(majority));
        if (majority->down > 0)
                (void)buffer_printf(to, " (%zu %s down already)", majority->down, majority->down == 1 ? "is" : "are");
        (void)buffer_append_string(to, ". No unit would move, and nothing could be changed.\n");
}

void majority_advise(const Majority *majority, Buffer *to) {
        const size_t members = majority->voters + majority->standbys;

        if (members >= VOTERS_TO_SURVIVE)
                return;
        (void)buffer_printf(to,
                            "With %s, all three would vote. The cluster would then keep its majority when any one "
                            "fails, and move units by itself.\n",
                            members == 1 ? "two more machines that are not workers"
                                         : "a third machine that is not a worker");
}
