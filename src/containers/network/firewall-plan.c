/* Follows the way that a packet takes through a table when no condition matches it, and plans our rules at its end. */
#include "containers/network/firewall-plan.h"

#include <stdio.h>

#include "base/json.h"
#include "base/pair-ports.h"
#include "containers/network/network.h"
#include "containers/network/rules.h"

#define MARK "faering containers" /* and behind it the bridge, unless that is the first one */

enum { JUMPS_MAX = 16 /* the kernel's limit */, RULES_PER_BRIDGE = 2, MARK_TEXT = 48 };

typedef struct Plan {
        const json_t *table;
        const FirewallOpening *openings;
        size_t n_openings;
        Buffer *commands;
        StringList in_place; /* the chains whose rules of ours are right */
} Plan;

typedef enum Fate {
        FATE_OPEN, /* the chain does not decide */
        FATE_ACCEPTED,
        FATE_DROPPED,
} Fate;

/* What becomes of a packet that no condition matches. */
typedef struct Way {
        Fate fate;
        const char *chain;    /* where our rules belong if it is dropped; NULL: there is no fit place */
        const json_t *before; /* the rule that they come before; NULL: they come last */
        bool has_drops;       /* rules on the way drop some packets */
} Way;

/* How often `value` has a member `key` at any depth, or a string `text`, or such a member with such a string. */
/* NOLINTNEXTLINE(misc-no-recursion): jansson limits the depth */
static size_t count(const json_t *value, const char *key, const char *text) {
        const json_t *member = key ? json_object_get(value, key) : value;
        size_t found = member && (!text || str_equals(json_as_text(member), text)), i;
        const char *name;
        json_t *inner;

        json_array_foreach (value, i, inner)
                found += count(inner, key, text);
        json_object_foreach ((json_t *)(uintptr_t)value, name, inner)
                found += count(inner, key, text);
        return found;
}

static bool is_ours(const json_t *rule) {
        return str_equals(json_text(rule, "comment"), MARK) || str_starts_with(json_text(rule, "comment"), MARK " ");
}

/* NULL: the entry is no rule of that chain. */
static const json_t *rule_in(const json_t *entry, const char *chain) {
        const json_t *rule = json_object_get(entry, "rule");

        return str_equals(json_text(rule, "chain"), chain) ? rule : NULL;
}

/* ---- where packets end ---- */

/* iptables leaves its extensions in the rules, and nft shows only their names. */
static bool is_extension(const json_t *statement, const char *name) {
        return str_equals(json_text(json_object_get(statement, "xt"), "name"), name);
}

/* The first statement that does more than take note of the packet. If that is a verdict, it holds for all packets. */
static const json_t *first_deed(const json_t *rule) {
        json_t *statement;
        size_t i;

        json_array_foreach (json_object_get(rule, "expr"), i, statement)
                if (!json_object_get(statement, "counter") && !json_object_get(statement, "log") &&
                    !is_extension(statement, "comment"))
                        return statement;
        return NULL;
}

static bool may_drop(const json_t *rule) {
        return count(rule, "drop", NULL) || count(rule, "reject", NULL) || count(rule, "name", "REJECT") ||
               count(rule, "target", NULL) || count(rule, "vmap", NULL) || count(rule, "queue", NULL);
}

/* NOLINTNEXTLINE(misc-no-recursion): up to JUMPS_MAX */
static Way follow(const json_t *table, const char *chain, unsigned depth) {
        Way way = {.chain = chain};
        bool some_return = false;
        json_t *entry;
        size_t i;

        json_array_foreach (table, i, entry) {
                const json_t *rule = rule_in(entry, chain), *deed = first_deed(rule);
                const char *target =
                        json_text(json_object_get(deed, "jump") ?: json_object_get(deed, "goto"), "target");
                Way inner;

                /* What follows a conditional return is no default, but a rule for the other packets: so ufw drops
                 * those that are not for this machine, and an administrator those of addresses that are not listed. */
                if (rule && some_return && depth > 0)
                        return (Way){.fate = FATE_OPEN, .has_drops = true};
                if (json_object_get(deed, "return"))
                        return (Way){FATE_OPEN, chain, rule, way.has_drops};
                if (json_object_get(deed, "accept"))
                        return (Way){.fate = FATE_ACCEPTED};
                if (json_object_get(deed, "drop") || json_object_get(deed, "reject") || is_extension(deed, "REJECT"))
                        return (Way){FATE_DROPPED, chain, rule, way.has_drops};
                if (!target[0] || depth == JUMPS_MAX) {
                        way.has_drops = way.has_drops || may_drop(rule);
                        some_return = some_return || count(rule, "return", NULL) > 0;
                        continue;
                }
                inner = follow(table, target, depth + 1);
                if (inner.fate == FATE_DROPPED && !inner.has_drops)
                        return (Way){FATE_DROPPED, chain, rule, way.has_drops};
                /* In a chain that others jump to as well, our rules would open more than they are meant to. */
                if (inner.fate == FATE_DROPPED && count(table, "target", target) > 1)
                        return (Way){.fate = FATE_DROPPED, .has_drops = true};
                if (inner.fate != FATE_OPEN)
                        return inner;
                way.has_drops = way.has_drops || inner.has_drops;
                if (!json_object_get(deed, "goto"))
                        continue;
                /* The packet does not come back here, so what the other chain drops must be dropped there. */
                if (inner.has_drops && count(table, "target", target) == 1)
                        return inner;
                return (Way){FATE_OPEN, inner.has_drops ? NULL : chain, rule, way.has_drops};
        }
        return way;
}

/* ---- our rules ---- */

static bool is_wanted(const json_t *base, const FirewallOpening *opening) {
        const bool is_ipv6 = str_equals(json_text(base, "family"), "ip6");

        return str_equals(json_text(base, "hook"), "input") ? (opening->store || opening->tunnel) && !is_ipv6
                                                            : opening->ipv6 || !is_ipv6;
}

static size_t count_rules(const json_t *base, const FirewallOpening *opening) {
        return opening->tunnel && str_equals(json_text(base, "hook"), "input") ? 1 + opening->mirrors
                                                                               : RULES_PER_BRIDGE;
}

static const char *mark_of(const char *bridge, char room[static MARK_TEXT]) {
        (void)snprintf(room, MARK_TEXT, MARK " %s", bridge);
        return str_equals(bridge, NETWORK_BRIDGE_NAME) ? MARK : room;
}

/* Whether the chain has our rules for just these networks, and nothing between them and their place. */
static bool is_in_place(const Plan *plan, const json_t *base, const Way *way) {
        size_t at = 0, seen = 0, seen_at = 0, wanted = 0, i;
        bool is_behind = false;
        json_t *entry;

        for (i = 0; i < plan->n_openings; i++)
                wanted += is_wanted(base, &plan->openings[i]) ? count_rules(base, &plan->openings[i]) : 0;
        json_array_foreach (plan->table, i, entry) {
                const json_t *rule = rule_in(entry, way->chain);
                char room[MARK_TEXT];

                if (!rule)
                        continue;
                is_behind = is_behind || rule == way->before;
                if (!is_ours(rule)) {
                        if (seen > 0 && !is_behind)
                                return false;
                        continue;
                }
                if (is_behind || seen == wanted)
                        return false;
                while (!is_wanted(base, &plan->openings[at]))
                        at++;
                if (!str_equals(json_text(rule, "comment"), mark_of(plan->openings[at].bridge, room)))
                        return false;
                seen++;
                seen_at = (seen_at + 1) % count_rules(base, &plan->openings[at]);
                at += seen_at == 0;
        }
        return seen == wanted;
}

static long long handle_of(const json_t *rule) {
        return json_int(rule, "handle");
}

static void begin_rule(const Plan *plan, const json_t *base, const Way *way) {
        (void)buffer_printf(plan->commands, "%s rule %s %s %s ", way->before ? "insert" : "add",
                            json_text(base, "family"), json_text(base, "table"), way->chain);
        if (way->before)
                (void)buffer_printf(plan->commands, "position %lld ", handle_of(way->before));
}

/* Only what iptables can read, too: it refuses to work on a table with anything else, such as sets. What may pass the
 * bridge is for the network's own table to say. */
static void add_rules(const Plan *plan, const json_t *base, const Way *way, const FirewallOpening *opening) {
        static const char *const sides[RULES_PER_BRIDGE] = {"iifname", "oifname"};
        static const int ports[RULES_PER_BRIDGE] = {RULES_STORE_PORT, RULES_STORE_OLD_PORT};
        const bool is_input = str_equals(json_text(base, "hook"), "input");
        const char *bridge = opening->bridge;
        char room[MARK_TEXT];

        for (size_t i = 0; i < count_rules(base, opening); i++) {
                begin_rule(plan, base, way);
                if (is_input && opening->tunnel && i > 0)
                        (void)buffer_printf(plan->commands, "iifname \"" RULES_CLUSTER_TUNNEL "*\" tcp dport %d-%d",
                                            PAIR_PORT_FIRST, PAIR_PORT_FIRST + PAIR_PORTS - 1);
                else if (is_input && opening->tunnel)
                        (void)buffer_append_string(plan->commands,
                                                   "iifname \"" RULES_CLUSTER_TUNNEL "*\" meta l4proto icmp");
                else if (is_input)
                        (void)buffer_printf(plan->commands, "iifname \"%s\" ip daddr 127.0.0.1 tcp dport %d", bridge,
                                            ports[i]);
                else
                        (void)buffer_printf(plan->commands, "%s \"%s\"", sides[i], bridge);
                (void)buffer_printf(plan->commands, " counter accept comment \"%s\"\n", mark_of(bridge, room));
        }
}

static bool is_filter(const json_t *chain) {
        return str_equals(json_text(chain, "type"), "filter") &&
               (str_equals(json_text(chain, "hook"), "forward") || str_equals(json_text(chain, "hook"), "input"));
}

static int plan_chain(Plan *plan, const json_t *base, Error *error) {
        const Way way = follow(plan->table, json_text(base, "name"), 0);

        if (way.fate == FATE_ACCEPTED || (way.fate == FATE_OPEN && !str_equals(json_text(base, "policy"), "drop")))
                return 0;
        if (way.chain && is_in_place(plan, base, &way))
                return string_list_add(&plan->in_place, way.chain);
        for (size_t i = 0; i < plan->n_openings; i++) {
                if (!is_wanted(base, &plan->openings[i]) ||
                    (!way.chain && firewall_plan_is_named(plan->table, plan->openings[i].bridge)))
                        continue;
                if (!way.chain)
                        return error_set(error, FIREWALL_PLAN_BLOCKED,
                                         "its chain %s drops their traffic. The "
                                         "engine adds no rule, because the chain ends in one that is also used "
                                         "elsewhere. Add rules that "
                                         "accept what comes from and goes to the bridge %s",
                                         json_text(base, "name"), plan->openings[i].bridge);
                add_rules(plan, base, &way, &plan->openings[i]);
        }
        return 0;
}

int firewall_plan(const json_t *table, const FirewallOpening *openings, size_t n_openings, Buffer *commands,
                  Error *error) {
        Plan plan = {.table = table, .openings = openings, .n_openings = n_openings, .commands = commands};
        int result = 0;
        json_t *entry;
        size_t i;

        json_array_foreach (table, i, entry) {
                const json_t *chain = json_object_get(entry, "chain");
                int r = is_filter(chain) ? plan_chain(&plan, chain, error) : 0;

                if (r != 0 && result >= 0)
                        result = r;
        }
        json_array_foreach (table, i, entry) {
                const json_t *rule = json_object_get(entry, "rule");

                if (is_ours(rule) && !string_list_contains(&plan.in_place, json_text(rule, "chain")))
                        (void)buffer_printf(commands, "delete rule %s %s %s handle %lld\n", json_text(rule, "family"),
                                            json_text(rule, "table"), json_text(rule, "chain"), handle_of(rule));
        }
        string_list_deinit(&plan.in_place);
        return buffer_failed(commands) ?: result;
}

bool firewall_plan_is_named(const json_t *table, const char *bridge) {
        json_t *entry;
        size_t i;

        json_array_foreach (table, i, entry) {
                const json_t *rule = json_object_get(entry, "rule");

                if (!is_ours(rule) && count(json_object_get(rule, "expr"), NULL, bridge) > 0)
                        return true;
        }
        return false;
}
