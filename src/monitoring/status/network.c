/* What the report says of networks: what a machine's engine cannot restore, machines where the cluster network does not
 * work, and pairs whose tunnel is blocked or too narrow. */
#include "base/buffer.h"
#include "base/json.h"
#include "monitoring/status/judge.h"
#include "monitoring/status/report.h"

/* The machine's own answer; NULL: it has given none. */
static const json_t *tunnel_of(const Judge *judge, const char *id) {
        return json_object_get(json_object_get(judge->facts, "tunnels"), id);
}

static const char *problem_of(const Judge *judge, const json_t *machine) {
        return *json_text(machine, "problem") ? json_text(machine, "problem")
                                              : json_text(tunnel_of(judge, json_text(machine, "id")), "problem");
}

static void judge_member(Judge *judge, const json_t *network, const json_t *machine) {
        const char *id = json_text(machine, "id");

        if (!json_flag(machine, "present") || !json_flag(machine, "able"))
                return;
        if (*problem_of(judge, machine))
                judge_add_problem(
                        judge, PROBLEM_NETWORK, id,
                        str_printf("The cluster network does not work on %s: %s.", id, problem_of(judge, machine)),
                        strdup("Units with Network= wait there, and start by themselves when it works."));
        else if (json_array_size(json_object_get(machine, "blocks")) == 0 &&
                 json_int(network, "blocks") >= json_int(network, "blocksMax"))
                judge_add_problem(
                        judge, PROBLEM_NETWORK, id,
                        str_printf("The range %s has no addresses left for %s.", json_text(network, "range"), id),
                        strdup("Choose a larger one with \"faering cluster network --range\"."));
}

static bool finds_silent(const Judge *judge, const char *id, const char *other) {
        return json_has_text(json_object_get(tunnel_of(judge, id), "silent"), other);
}

/* A machine that is down, or has a problem of its own, has been reported. */
static bool are_cut_off(const Judge *judge, const json_t *a, const json_t *b) {
        const char *one = json_text(a, "id"), *other = json_text(b, "id");

        return a != b && !*problem_of(judge, a) && !*problem_of(judge, b) && finds_silent(judge, one, other) &&
               finds_silent(judge, other, one);
}

json_t *report_list_cut_off(const json_t *facts) {
        const json_t *machines = json_object_get(json_object_get(facts, "network"), "machines");
        const Judge judge = {.facts = facts};
        json_auto_t *found = json_array();
        json_t *machine;
        size_t i;

        json_array_foreach (machines, i, machine) {
                bool is_cut_off = false;

                for (size_t k = 0; k < i && !is_cut_off; k++)
                        is_cut_off = are_cut_off(&judge, machine, json_array_get(machines, k));
                if (is_cut_off && json_array_append(found, machine) < 0)
                        return NULL;
        }
        return take_ptr(found);
}

/* Lists those that the machine does not reach, and returns their number. `names` may be NULL. */
static size_t list_unreached(const Judge *judge, const json_t *machines, const json_t *machine, Buffer *names) {
        const json_t *other;
        size_t count = 0, i;

        json_array_foreach (machines, i, other) {
                if (!are_cut_off(judge, machine, other))
                        continue;
                if (names)
                        (void)buffer_printf(names, "%s%s", count ? ", " : "", json_text(other, "id"));
                count++;
        }
        return count;
}

/* One closed port cuts a machine off from all others. So the machine with the most such pairs speaks for them. */
static bool judge_worst(Judge *judge, const json_t *network, json_t *machines) {
        _cleanup_buffer_ Buffer names = BUFFER_INIT;
        size_t most = 0, worst = 0, i;
        const json_t *machine;

        json_array_foreach (machines, i, machine) {
                const size_t count = list_unreached(judge, machines, machine, NULL);

                worst = count > most ? i : worst;
                most = max_of(most, count);
        }
        if (most == 0)
                return false;
        machine = json_array_get(machines, worst);
        (void)list_unreached(judge, machines, machine, &names);
        judge_add_problem(
                judge, PROBLEM_TUNNEL, json_text(machine, "id"),
                str_printf("The tunnel between %s and %s is blocked, so their containers cannot reach each other.",
                           json_text(machine, "id"), buffer_string(&names) ?: ""),
                str_printf("Open UDP port %lld between these machines, in their firewalls and in that of "
                           "your provider.",
                           json_int(network, "port")));
        return json_array_remove(machines, worst) == 0;
}

/* The largest packet that passes, if both machines have found that larger ones are lost. Otherwise 0. */
static json_int_t find_passing(const Judge *judge, const char *one, const char *other) {
        return min_of(json_int(json_object_get(tunnel_of(judge, one), "narrow"), other),
                      json_int(json_object_get(tunnel_of(judge, other), "narrow"), one));
}

/* One setting serves all machines, so the narrowest pair speaks for all. */
static void judge_sizes(Judge *judge, const json_t *machines) {
        const char *one = NULL, *other = NULL;
        json_int_t least = 0;

        for (size_t i = 0; i < json_array_size(machines); i++)
                for (size_t k = i + 1; k < json_array_size(machines); k++) {
                        const char *a = json_text(json_array_get(machines, i), "id");
                        const char *b = json_text(json_array_get(machines, k), "id");
                        const json_int_t passing = find_passing(judge, a, b);

                        if (passing <= 0 || (one && passing >= least))
                                continue;
                        least = passing;
                        one = a;
                        other = b;
                }
        if (one)
                judge_add_problem(
                        judge, PROBLEM_MTU, one,
                        str_printf("The tunnel between %s and %s does not fit their path, which loses large "
                                   "packets, so connections between containers hang.",
                                   one, other),
                        str_printf("Run \"faering cluster network --mtu %lld\". Packets of that size pass.", least));
}

/* ---- the links of one machine ---- */

json_t *report_list_silent_engines(const json_t *facts) {
        json_auto_t *found = json_array();
        const char *id;
        json_t *links;

        json_object_foreach (json_object_get(facts, "links"), id, links)
                if (json_flag(links, "silent") &&
                    json_array_append_new(found, json_pack("{s:s, s:b}", "id", id, "present", true)) < 0)
                        return NULL;
        return take_ptr(found);
}

static void judge_links(Judge *judge, const char *id, const json_t *links) {
        const json_t *faults = json_object_get(links, "faults");
        const MachineLabel name = machine_names_label(&judge->names, id);

        if (json_flag(links, "silent"))
                judge_add_problem(
                        judge, PROBLEM_LINKS, id,
                        str_printf(
                                "The container engine on %s does not answer, so its containers cannot look up names.",
                                id),
                        str_printf("Run \"systemctl restart faering-containers\" on %s. Its containers keep running.",
                                   name.text));
        else if (json_array_size(faults) > 0)
                judge_add_problem(
                        judge, PROBLEM_LINKS, id,
                        str_printf("The network of containers is disturbed on %s: %s.", id, json_item(faults, 0)),
                        str_printf("End the cause on %s; the rest then heals by itself. \"journalctl -u "
                                   "faering-containers\" there lists all that was found.",
                                   name.text));
}

void judge_tunnels(Judge *judge) {
        const json_t *network = json_object_get(judge->facts, "network"), *machine;
        json_auto_t *machines = json_copy(json_object_get(network, "machines"));
        size_t i;

        json_array_foreach (machines, i, machine)
                judge_member(judge, network, machine);
        judge_sizes(judge, machines);
        while (judge_worst(judge, network, machines))
                ;
}

void judge_network(Judge *judge) {
        const json_t *network = json_object_get(judge->facts, "network");
        const char *id;
        json_t *links;

        json_object_foreach (json_object_get(judge->facts, "links"), id, links)
                judge_links(judge, id, links);
        if (json_int(network, "units") == 0)
                return;
        if (*json_text(network, "problem") || json_int(network, "unreadable") > 0) {
                judge_add_problem(judge, PROBLEM_NETWORK, "",
                                  str_printf("The cluster network cannot change: %s.",
                                             *json_text(network, "problem")
                                                     ? json_text(network, "problem")
                                                     : "some keys below network/ are of a later release"),
                                  strdup("Bring all machines to the release that has written them."));
                judge_amend_impact(judge, IMPACT_PERSON); /* what runs keeps its addresses and names */
        }
        if (json_int(network, "names") >= json_int(network, "namesMax")) {
                judge_add_problem(
                        judge, PROBLEM_NETWORK, "",
                        str_printf("The range %s has no addresses left for names.", json_text(network, "range")),
                        strdup("Choose a larger one with \"faering cluster network --range\"."));
                judge_amend_impact(judge, IMPACT_PERSON);
        }
        judge_tunnels(judge);
}
