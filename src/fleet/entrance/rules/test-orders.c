/* Orders by DNS, certificates that browsers distrust, and waits that a CA asks for, on virtual time. */
#include <errno.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "base/json.h"
#include "fleet/entrance/rules/domain.h"
#include "fleet/entrance/rules/plan.h"

#define GOOD "https://good.test/dir"
#define STAGING "https://staging.test/dir"
#define PRIVATE "https://private.test/dir"

enum { HOUR = 3600, DAY = 24 * HOUR, START = 20000 * DAY };

static json_t *state, *routes;
static int64_t now;

static void choose(const char *server) {
        json_object_set_new(state, "settings", json_pack("{s{ss}}", "acme", "server", server));
}

static void publish(const char *host) {
        json_array_append_new(routes, json_pack("{ss}", "host", host));
}

static void add_domain(const char *domain, int id) {
        json_object_set_new(json_object_get(state, "domains"), domain,
                            json_pack("{ss,si,s{ss}}", "provider", "p", "id", id, "variables", "TOKEN", "sesame"));
}

static int set_up(void **unused) {
        (void)unused;
        state = json_pack("{s{},s{},s{}}", "names", "own", "domains");
        routes = json_array();
        now = START;
        choose(GOOD);
        publish("a.home.test");
        return 0;
}

static int tear_down(void **unused) {
        (void)unused;
        json_decref(state);
        json_decref(routes);
        return 0;
}

static json_t *record_of(const char *subject) {
        json_t *names = json_object_get(state, "names");

        if (!json_object_get(names, subject))
                json_object_set_new(names, subject, json_object());
        return json_object_get(names, subject);
}

/* NULL: none is due. It also forgets what the plan drops. */
static json_t *next_order(void) {
        _cleanup_(entrance_plan_deinit) EntrancePlan plan = {0};

        assert_int_equal(entrance_plan(state, routes, now, &plan), 0);
        for (size_t i = 0; i < plan.drop.length; i++)
                json_object_del(json_object_get(state, "names"), plan.drop.items[i]);
        return plan.order ? entrance_describe_order(state, plan.order) : NULL;
}

/* Fulfils all orders that are due, and returns their number. */
static unsigned issue(void) {
        for (unsigned count = 0;; count++) {
                json_auto_t *order = next_order(), *certificate = NULL;
                const char *server = json_text(json_object_get(order, "acme"), "server");

                if (!order)
                        return count;
                assert_true(count < 10);
                certificate = json_pack("{sO,sb,sI,sI}", "names", json_object_get(order, "names"), "trusted",
                                        str_equals(server, GOOD), "from", (json_int_t)now, "until",
                                        (json_int_t)now + 90L * DAY);
                assert_int_equal(entrance_note_success(record_of(json_text(order, "host")), order, certificate, now),
                                 0);
        }
}

static void refuse(AcmeWait wait) {
        json_auto_t *order = next_order();

        assert_non_null(order);
        assert_int_equal(entrance_note_failure(record_of(json_text(order, "host")), order, "no", now), 0);
        assert_int_equal(entrance_note_wait(record_of(json_text(order, "host")), order, wait, now), 0);
}

static int renew(const char *host, bool forces) {
        return entrance_note_renewal(record_of(entrance_domain_subject(state, host).name), state, host, forces, now,
                                     NULL);
}

static void assert_served(const char *host, const char *server, const char *name) {
        const json_t *certificate = entrance_choose(state, host, now).certificate;

        assert_string_equal(json_text(certificate, "server"), server);
        assert_string_equal(json_item(json_object_get(certificate, "names"), 0), name);
}

static bool summary_has(const char *host, const char *member) {
        json_auto_t *summary = entrance_summarize(state, routes, now);
        _cleanup_free_ char *text = json_dumps(summary, 0);

        assert_null(strstr(text, "sesame"));
        return json_object_get(json_object_get(json_object_get(summary, "certificates"), host), member);
}

static void test_a_wildcard_covers_each_level_of_a_domain(void **unused) {
        static const char *const cases[][2] = {
                {"home.test", "*.home.test"},           {"*.home.test", "*.home.test"},
                {"b.home.test", "*.home.test"},         {"x.lab.home.test", "*.lab.home.test"},
                {"*.lab.home.test", "*.lab.home.test"}, {"lab.home.test", "*.home.test"},
                {"myhome.test", "myhome.test"},         {"a.shop.test", "*.shop.test"}};

        (void)unused;
        add_domain("home.test", 1);
        add_domain("shop.test", 2);
        for (size_t i = 0; i < ARRAY_SIZE(cases); i++)
                publish(cases[i][0]);
        assert_int_equal(issue(), 4);
        for (size_t i = 0; i < ARRAY_SIZE(cases); i++)
                assert_served(cases[i][0], GOOD, cases[i][1]);
        add_domain("lab.home.test", 3); /* its wildcard lacks the bare name so far */
        assert_int_equal(issue(), 1);
        assert_served("lab.home.test", GOOD, "*.lab.home.test");
        now += 60L * DAY;
        assert_int_equal(issue(), 4);
}

static void test_a_certificate_stays_until_its_successor_is_there(void **unused) {
        (void)unused;
        assert_int_equal(issue(), 1);
        add_domain("home.test", 1);
        refuse((AcmeWait){0});
        assert_int_equal(issue(), 0);
        assert_true(summary_has("a.home.test", "problem"));
        assert_served("a.home.test", GOOD, "a.home.test");
        add_domain("home.test", 2); /* other variables end the pause */
        now += 70L * DAY;
        assert_int_equal(issue(), 1);
        assert_served("a.home.test", GOOD, "*.home.test");
        now += 30L * DAY;
        json_object_clear(json_object_get(state, "domains"));
        refuse((AcmeWait){0});
        assert_served("a.home.test", GOOD, "*.home.test");
        now += HOUR;
        assert_int_equal(issue(), 1);
        assert_served("a.home.test", GOOD, "a.home.test");
}

static void test_staging_replaces_no_trusted_certificate(void **unused) {
        (void)unused;
        assert_int_equal(issue(), 1);
        choose(STAGING);
        publish("new.test");
        assert_int_equal(issue(), 2);
        assert_served("a.home.test", GOOD, "a.home.test");
        assert_served("new.test", STAGING, "new.test");
        assert_true(summary_has("a.home.test", "held") && !summary_has("new.test", "problem"));
        choose(GOOD);
        assert_int_equal(issue(), 1);
        assert_false(summary_has("a.home.test", "problem"));
        choose(STAGING);
        assert_int_equal(issue(), 1);
        now += 60L * DAY;
        assert_int_equal(issue(), 2);
        assert_served("a.home.test", GOOD, "a.home.test");
        now += 30L * DAY;
        assert_int_equal(issue(), 0);
        assert_served("a.home.test", STAGING, "a.home.test");
}

static void test_a_distrusted_wildcard_is_used_when_the_user_asks(void **unused) {
        (void)unused;
        assert_int_equal(issue(), 1);
        choose(PRIVATE);
        add_domain("home.test", 1);
        assert_int_equal(issue(), 1);
        assert_served("a.home.test", GOOD, "a.home.test");
        assert_true(summary_has("a.home.test", "held"));
        for (unsigned round = 0; round < 2; round++) { /* the wish outlasts a renewal */
                assert_int_equal(renew("a.home.test", round == 0), 0);
                assert_int_equal(issue(), 1);
                assert_served("a.home.test", PRIVATE, "*.home.test");
        }
        choose(STAGING); /* but not another server */
        assert_int_equal(issue(), 1);
        assert_served("a.home.test", GOOD, "a.home.test");
}

static void test_the_users_wish_counts_for_an_order_that_is_under_way(void **unused) {
        json_auto_t *order = NULL, *certificate = json_pack("{s[s],si}", "names", "a.home.test", "until", START + DAY);

        (void)unused;
        assert_int_equal(issue(), 1);
        choose(PRIVATE);
        order = next_order();
        assert_int_equal(renew("a.home.test", true), 0);
        assert_int_equal(entrance_note_success(record_of("a.home.test"), order, certificate, now), 0);
        assert_served("a.home.test", PRIVATE, "a.home.test");
}

static void test_private_cas_replace_each_other(void **unused) {
        (void)unused;
        choose(PRIVATE);
        assert_int_equal(issue(), 1);
        choose(STAGING);
        assert_int_equal(issue(), 1);
        assert_served("a.home.test", STAGING, "a.home.test");
        assert_false(summary_has("a.home.test", "problem"));
}

static void test_certificates_of_the_last_release_are_judged(void **unused) {
        _cleanup_(entrance_plan_deinit) EntrancePlan plan = {0};

        (void)unused;
        json_object_set_new(record_of("a.test"), "acme", json_pack("{ss}", "server", PRIVATE));
        json_object_set_new(record_of("b.test"), "acme", json_pack("{ss}", "server", ENTRANCE_ACME_DEFAULT));
        json_object_set_new(state, "own", json_pack("{s{},s{sb}}", "c.test", "d.test", "trusted", false));
        assert_int_equal(entrance_plan(state, routes, now, &plan), 0);
        assert_int_equal(plan.judge.length, 2);
        assert_true(string_list_contains(&plan.judge, "names/a.test") &&
                    string_list_contains(&plan.judge, "own/c.test"));
}

static void test_a_self_signed_certificate_would_displace_a_trusted_one(void **unused) {
        json_auto_t *own = json_pack("{s[s],sb,si}", "names", "*.home.test", "trusted", false, "until", START + DAY);

        (void)unused;
        assert_null(entrance_find_displaced(state, own, now));
        assert_int_equal(issue(), 1);
        assert_string_equal(entrance_find_displaced(state, own, now), "a.home.test");
        json_object_set_new(json_object_get(state, "own"), "*.home.test", json_deep_copy(own));
        assert_null(entrance_find_displaced(state, own, now));
        json_object_set_new(json_object_get(json_object_get(state, "own"), "*.home.test"), "trusted", json_true());
        assert_string_equal(entrance_find_displaced(state, own, now), "*.home.test");
        json_object_set_new(own, "trusted", json_true());
        assert_null(entrance_find_displaced(state, own, now));
}

static void test_a_wait_for_one_name_is_bounded_and_spares_the_others(void **unused) {
        (void)unused;
        refuse((AcmeWait){INT64_MAX, false});
        publish("b.test");
        assert_int_equal(issue(), 1);
        add_domain("b.test", 1);
        now += 7L * DAY - 1;
        assert_int_equal(renew("a.home.test", true), -EBUSY);
        assert_true(summary_has("a.home.test", "waits"));
        assert_int_equal(issue(), 1);
        now++;
        assert_int_equal(issue(), 1);
}

static void test_a_wait_for_all_holds_at_that_server_alone(void **unused) {
        (void)unused;
        refuse((AcmeWait){3L * DAY, true});
        json_array_clear(routes); /* it outlasts the name */
        publish("b.test");
        now += HOUR;
        assert_int_equal(issue(), 0);
        assert_true(summary_has("b.test", "waits"));
        choose(STAGING);
        assert_int_equal(issue(), 1);
        choose(GOOD);
        assert_int_equal(issue(), 0);
        now = START + DAY;
        assert_int_equal(issue(), 1);
}

static void test_a_wait_of_a_clock_that_was_ahead_is_void(void **unused) {
        (void)unused;
        now += 400L * DAY;
        refuse((AcmeWait){HOUR, true});
        now = START;
        assert_int_equal(issue(), 1);
}

static void test_a_setting_cannot_become_an_option_or_another_variable(void **unused) {
        static const char *const bad[] = {"{\"provider\":\"--help\",\"variables\":{}}",
                                          "{\"provider\":\"manual\",\"variables\":{}}",
                                          "{\"provider\":\"p\"}",
                                          "{\"provider\":\"p\",\"variables\":{},\"image\":\"--privileged\"}",
                                          "{\"provider\":\"p\",\"variables\":{},\"id\":1}",
                                          "{\"provider\":\"p\",\"variables\":{},\"resolvers\":[\"a b\"]}",
                                          "{\"provider\":\"p\",\"variables\":{\"A\":\"1\\nB=2\"}}",
                                          "{\"provider\":\"p\",\"variables\":{\"A=\":\"1\"}}",
                                          "{\"provider\":\"p\",\"variables\":{\"A\":1}}"};
        json_auto_t *good =
                json_pack("{ss,s{ss},s[s]}", "provider", "p", "variables", "A", "", "resolvers", "[2001:db8::1]:53");

        (void)unused;
        assert_int_equal(entrance_domain_check("home.test", good, NULL), 0);
        assert_int_equal(entrance_domain_check("192.0.2.1", good, NULL), -EINVAL);
        for (size_t i = 0; i < ARRAY_SIZE(bad); i++) {
                json_auto_t *setting = json_loads(bad[i], 0, NULL);

                assert_non_null(setting);
                assert_int_equal(entrance_domain_check("home.test", setting, NULL), -EINVAL);
        }
}

int main(void) {
        const struct CMUnitTest tests[] = {
                cmocka_unit_test_setup_teardown(test_the_users_wish_counts_for_an_order_that_is_under_way, set_up,
                                                tear_down),
                cmocka_unit_test_setup_teardown(test_a_wildcard_covers_each_level_of_a_domain, set_up, tear_down),
                cmocka_unit_test_setup_teardown(test_a_certificate_stays_until_its_successor_is_there, set_up,
                                                tear_down),
                cmocka_unit_test_setup_teardown(test_staging_replaces_no_trusted_certificate, set_up, tear_down),
                cmocka_unit_test_setup_teardown(test_a_distrusted_wildcard_is_used_when_the_user_asks, set_up,
                                                tear_down),
                cmocka_unit_test_setup_teardown(test_private_cas_replace_each_other, set_up, tear_down),
                cmocka_unit_test_setup_teardown(test_certificates_of_the_last_release_are_judged, set_up, tear_down),
                cmocka_unit_test_setup_teardown(test_a_self_signed_certificate_would_displace_a_trusted_one, set_up,
                                                tear_down),
                cmocka_unit_test_setup_teardown(test_a_wait_for_one_name_is_bounded_and_spares_the_others, set_up,
                                                tear_down),
                cmocka_unit_test_setup_teardown(test_a_wait_for_all_holds_at_that_server_alone, set_up, tear_down),
                cmocka_unit_test_setup_teardown(test_a_wait_of_a_clock_that_was_ahead_is_void, set_up, tear_down),
                cmocka_unit_test_setup_teardown(test_a_setting_cannot_become_an_option_or_another_variable, set_up,
                                                tear_down),
        };

        return cmocka_run_group_tests(tests, NULL, NULL);
}
