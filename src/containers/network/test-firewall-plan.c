/* Tables as nft lists them. The JSON is written with ' for ". */
#include "containers/network/firewall-plan.h"
#include "containers/network/rules.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>

#include <cmocka.h>

#define BASE_OF(family, hook, policy)                                                                                  \
        "{'chain':{'family':'" family "','table':'t','name':'" hook "','type':'filter','hook':'" hook                  \
        "','policy':'" policy "'}},"
#define BASE(hook, policy) BASE_OF("ip", hook, policy)
#define ENTRY(chain, handle, more)                                                                                     \
        "{'rule':{'family':'ip','table':'t','chain':'" chain "','handle':" #handle "," more "}},"
#define RULE(chain, handle, statements) ENTRY(chain, handle, "'expr':[{'counter':{}}," statements "]")
#define OURS(chain, handle, mark) ENTRY(chain, handle, "'comment':'faering containers" mark "','expr':[" IF ACCEPT "]")
#define IF "{'match':{'right':'x'}},"
#define ACCEPT "{'accept':null}"
#define DROP "{'drop':null}"
#define JUMP(chain) "{'jump':{'target':'" chain "'}}"
#define GOTO(chain) "{'goto':{'target':'" chain "'}}"

#define ACCEPTS(beginning)                                                                                             \
        beginning " iifname \"br\" counter accept comment \"faering containers br\"\n" beginning                       \
                  " oifname \"br\" counter accept comment \"faering containers br\"\n"
#define DELETE(chain, handle) "delete rule ip t " chain " handle " #handle "\n"

static const FirewallOpening plain = {.bridge = "br"};

static json_t *parse(const char *entries) {
        _cleanup_free_ char *text = str_printf("[%s{}]", entries);
        json_t *table;

        for (char *quote = strchr(text, '\''); quote; quote = strchr(quote, '\''))
                *quote = '"';
        table = json_loads(text, 0, NULL);
        assert_non_null(table);
        return table;
}

static void expect_for(const FirewallOpening *opening, const char *entries, int result, const char *wanted) {
        _cleanup_buffer_ Buffer commands = BUFFER_INIT;
        json_auto_t *table = parse(entries);

        assert_int_equal(firewall_plan(table, opening, opening ? 1 : 0, &commands, NULL), result);
        assert_string_equal(buffer_string(&commands), wanted);
}

static void expect(const char *entries, const char *wanted) {
        expect_for(&plain, entries, 0, wanted);
}

static void test_a_chain_that_accepts_by_default_gets_nothing(void **state) {
        (void)state;
        expect(BASE("forward", "accept") RULE("forward", 1, IF DROP), "");
        expect(BASE("forward", "drop") RULE("forward", 1, ACCEPT), "");
        expect(BASE("output", "drop"), "");
}

static void test_our_rules_come_last(void **state) {
        (void)state;
        expect(BASE("forward", "drop") RULE("forward", 1, IF DROP), ACCEPTS("add rule ip t forward"));
        expect(BASE("forward", "drop") RULE("forward", 1, IF DROP) OURS("forward", 2, " br") OURS("forward", 3, " br"),
               "");
        expect(BASE("forward", "drop") OURS("forward", 2, " br") OURS("forward", 3, " br") RULE("forward", 1, IF DROP),
               ACCEPTS("add rule ip t forward") DELETE("forward", 2) DELETE("forward", 3));
}

static void test_rules_that_are_not_needed_any_more_go(void **state) {
        (void)state;
        expect(BASE("forward", "accept") OURS("forward", 2, "") RULE("forward", 1, IF DROP), DELETE("forward", 2));
        expect(BASE("forward", "drop") OURS("forward", 2, " gone") OURS("forward", 3, " gone"),
               ACCEPTS("add rule ip t forward") DELETE("forward", 2) DELETE("forward", 3));
        expect_for(NULL, BASE("forward", "drop") OURS("forward", 2, ""), 0, DELETE("forward", 2));
}

static void test_a_rule_that_drops_everything_is_a_default(void **state) {
        (void)state;
        expect(BASE("forward", "accept") RULE("forward", 1, IF DROP) RULE("forward", 2, "{'log':null},{'reject':null}"),
               ACCEPTS("insert rule ip t forward position 2"));
        expect(BASE("forward", "accept") OURS("forward", 3, " br") OURS("forward", 4, " br") RULE("forward", 2, DROP),
               "");
        expect(BASE("forward", "drop") RULE("forward", 1, JUMP("no")) RULE("no", 2, "{'xt':{'name':'REJECT'}}"),
               ACCEPTS("insert rule ip t forward position 1"));
        expect(BASE("forward", "drop") RULE("forward", 1, "{'return':null}"),
               ACCEPTS("insert rule ip t forward position 1"));
}

static void test_drops_in_other_chains_stay_in_force(void **state) {
        (void)state;
        expect(BASE("forward", "drop") RULE("forward", 1, JUMP("user")) RULE("user", 2, IF DROP)
                       RULE("user", 3, "{'return':null}"),
               ACCEPTS("add rule ip t forward"));
        expect(BASE("forward", "accept") RULE("forward", 1, JUMP("all")) RULE("all", 2, IF DROP) RULE("all", 3, DROP),
               ACCEPTS("insert rule ip t all position 3"));
        expect(BASE("forward", "drop") RULE("forward", 1, GOTO("all")) RULE("all", 2, IF DROP),
               ACCEPTS("add rule ip t all"));
}

static void test_a_drop_behind_a_conditional_return_is_no_default(void **state) {
        (void)state;
        expect(BASE("forward", "accept") RULE("forward", 1, JUMP("only")) RULE("only", 2, IF "{'return':null}")
                       RULE("only", 3, DROP),
               "");
        expect(BASE("forward", "drop") RULE("forward", 1, JUMP("only")) RULE("only", 2, IF "{'return':null}")
                       RULE("only", 3, DROP),
               ACCEPTS("add rule ip t forward"));
}

static void test_a_shared_chain_is_not_written_to(void **state) {
        (void)state;
        expect_for(&plain,
                   BASE("forward", "accept") BASE("input", "accept") RULE("forward", 1, JUMP("all"))
                           RULE("input", 4, JUMP("all")) RULE("all", 2, IF DROP) RULE("all", 3, DROP),
                   FIREWALL_PLAN_BLOCKED, "");
        expect(BASE("forward", "accept") BASE("input", "accept") RULE("forward", 1, JUMP("all"))
                       RULE("input", 4, JUMP("all")) RULE("all", 2, IF ACCEPT) RULE("all", 3, DROP),
               ACCEPTS("insert rule ip t forward position 1"));
}

static void test_input_is_opened_only_for_the_store(void **state) {
        (void)state;
        expect(BASE("input", "drop") BASE_OF("ip6", "forward", "drop"), "");
        expect_for(&(FirewallOpening){.bridge = "faering0", .store = true}, BASE("input", "drop"), 0,
                   "add rule ip t input iifname \"faering0\" ip daddr 127.0.0.1 tcp dport 2379 counter accept "
                   "comment \"faering containers\"\n"
                   "add rule ip t input iifname \"faering0\" ip daddr 127.0.0.1 tcp dport 4001 counter accept "
                   "comment \"faering containers\"\n");
        expect_for(&(FirewallOpening){.bridge = "br", .ipv6 = true, .store = true},
                   BASE_OF("ip6", "input", "drop") BASE_OF("ip6", "forward", "drop"), 0,
                   ACCEPTS("add rule ip6 t forward"));
}

static void test_tunnel_is_opened_for_mirrors_only_while_there_are_any(void **state) {
#define FROM_TUNNEL(what)                                                                                              \
        "add rule ip t input iifname \"" RULES_CLUSTER_TUNNEL "*\" " what                                              \
        " counter accept comment \"faering containers br\"\n"
        (void)state;
        expect_for(&(FirewallOpening){.bridge = "br", .tunnel = true}, BASE("input", "drop"), 0,
                   FROM_TUNNEL("meta l4proto icmp"));
        expect_for(&(FirewallOpening){.bridge = "br", .tunnel = true, .mirrors = true}, BASE("input", "drop"), 0,
                   FROM_TUNNEL("meta l4proto icmp") FROM_TUNNEL("tcp dport 2400-2655"));
}

static void test_only_rules_of_others_name_a_bridge(void **state) {
        json_auto_t *ours = parse(OURS("forward", 1, " x")), *theirs = parse(RULE("forward", 1, IF ACCEPT));

        (void)state;
        assert_false(firewall_plan_is_named(ours, "x"));
        assert_true(firewall_plan_is_named(theirs, "x"));
        assert_false(firewall_plan_is_named(theirs, "forward"));
}

int main(void) {
        const struct CMUnitTest tests[] = {
                cmocka_unit_test(test_a_chain_that_accepts_by_default_gets_nothing),
                cmocka_unit_test(test_our_rules_come_last),
                cmocka_unit_test(test_rules_that_are_not_needed_any_more_go),
                cmocka_unit_test(test_a_rule_that_drops_everything_is_a_default),
                cmocka_unit_test(test_drops_in_other_chains_stay_in_force),
                cmocka_unit_test(test_a_drop_behind_a_conditional_return_is_no_default),
                cmocka_unit_test(test_a_shared_chain_is_not_written_to),
                cmocka_unit_test(test_input_is_opened_only_for_the_store),
                cmocka_unit_test(test_tunnel_is_opened_for_mirrors_only_while_there_are_any),
                cmocka_unit_test(test_only_rules_of_others_name_a_bridge),
        };

        return cmocka_run_group_tests(tests, NULL, NULL);
}
