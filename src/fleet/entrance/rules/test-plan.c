/* A name's life on virtual time: signed, ordered, renewed, replaced and forgotten. */
#include <errno.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "base/json.h"
#include "fleet/entrance/rules/host.h"
#include "fleet/entrance/rules/plan.h"

#define HOST "shop.test"

enum { HOUR = 3600, DAY = 24 * HOUR, NOW = 20000 * DAY };

typedef struct Fixture {
        json_t *state, *routes, *order;
        json_t *record, *acme; /* within the state */
        EntrancePlan plan;
} Fixture;

static json_t *certificate(const char *name, int days) {
        return json_pack("{s[s],ss,si,si}", "names", name, "issuer", "CA", "from", NOW, "until", NOW + days * DAY);
}

static int set_up(void **state) {
        Fixture *f = calloc(1, sizeof(*f));

        assert_non_null(f);
        f->record = json_pack("{so}", "local", certificate(HOST, 360));
        f->acme = json_pack("{ss}", "server", "https://ca.test/dir");
        f->state = json_pack("{s{so},s{so},s{}}", "settings", "acme", f->acme, "names", HOST, f->record, "own");
        f->routes = json_pack("[{ss},{ss}]", "host", HOST, "host", HOST);
        f->order = entrance_describe_order(f->state, HOST);
        *state = f;
        return 0;
}

static int tear_down(void **state) {
        Fixture *f = *state;

        json_decref(f->state);
        json_decref(f->routes);
        json_decref(f->order);
        entrance_plan_deinit(&f->plan);
        free(f);
        return 0;
}

static const EntrancePlan *plan_at(Fixture *f, int64_t now) {
        entrance_plan_deinit(&f->plan);
        f->plan = (EntrancePlan){0};
        assert_int_equal(entrance_plan(f->state, f->routes, now, &f->plan), 0);
        assert_true(f->plan.next > now);
        return &f->plan;
}

static void succeed(Fixture *f) {
        json_auto_t *issued = certificate(HOST, 90);

        assert_int_equal(entrance_note_success(f->record, f->order, issued, NOW), 0);
}

static void test_certificates_are_renewed_after_two_thirds(void **state) {
        Fixture *f = *state;

        assert_string_equal(plan_at(f, NOW)->order, HOST);
        succeed(f);
        assert_null(plan_at(f, NOW)->order);
        assert_int_equal(f->plan.next, NOW + 60 * DAY);
        assert_non_null(plan_at(f, NOW + 60 * DAY)->order);
        assert_string_equal(entrance_choose(f->state, HOST, NOW + 89 * DAY).source, "acme");
        assert_string_equal(entrance_choose(f->state, HOST, NOW + 90 * DAY).source, "local");
        assert_int_equal(plan_at(f, NOW + 239 * DAY)->sign.length, 0);
        assert_int_equal(plan_at(f, NOW + 240 * DAY)->sign.length, 1);
}

static void test_failures_pause_until_something_changes(void **state) {
        Fixture *f = *state;
        unsigned in_first_hour = 0;
        int64_t now = NOW;

        for (unsigned i = 0; i < 40; i++) {
                assert_non_null(plan_at(f, now)->order);
                in_first_hour += now < NOW + HOUR;
                assert_int_equal(entrance_note_failure(f->record, f->order, "no", now), 0);
                assert_null(plan_at(f, now)->order);
                assert_true(f->plan.next - now < 5L * HOUR);
                now = f->plan.next;
        }
        assert_int_equal(in_first_hour, 5);
        assert_int_equal(entrance_note_renewal(f->record, f->state, HOST, false, NOW, NULL), 0);
        assert_non_null(plan_at(f, NOW)->order);
        assert_int_equal(entrance_note_failure(f->record, f->order, "no", NOW), 0);
        assert_null(plan_at(f, NOW)->order);
        json_object_set_new(f->acme, "email", json_string("ann@example.org"));
        assert_non_null(plan_at(f, NOW)->order);
}

static void test_an_order_that_a_person_waits_for_comes_first(void **state) {
        Fixture *f = *state;

        succeed(f);
        json_array_insert_new(f->routes, 0, json_pack("{ss}", "host", "new.test"));
        assert_string_equal(plan_at(f, NOW)->order, "new.test");
        assert_int_equal(entrance_note_renewal(f->record, f->state, HOST, false, NOW, NULL), 0);
        assert_string_equal(plan_at(f, NOW)->order, HOST);
}

static void test_the_server_decides_what_is_ordered(void **state) {
        Fixture *f = *state;

        succeed(f);
        json_object_set_new(f->acme, "server", json_string("https://other.test/dir"));
        assert_non_null(plan_at(f, NOW)->order);
        json_object_set_new(f->acme, "server", json_string(ENTRANCE_ACME_DEFAULT));
        assert_null(plan_at(f, NOW)->order);
        json_object_set_new(f->acme, "server", json_string(ENTRANCE_ACME_NONE));
        assert_int_equal(entrance_note_renewal(f->record, f->state, HOST, false, NOW, NULL), -EINVAL);
        assert_string_equal(entrance_choose(f->state, HOST, NOW).source, "acme");
}

static void test_an_own_certificate_counts_until_it_expires(void **state) {
        Fixture *f = *state;
        json_auto_t *summary = NULL;

        json_object_set_new(json_object_get(f->state, "own"), "*.test", certificate("*.test", 20));
        assert_null(plan_at(f, NOW)->order);
        assert_int_equal(f->plan.next, NOW + 20 * DAY);
        summary = entrance_summarize(f->state, f->routes, NOW + 7 * DAY);
        assert_string_equal(json_text(json_object_get(json_object_get(summary, "certificates"), HOST), "problem"),
                            "its own certificate expires within 14 days");
        assert_non_null(plan_at(f, NOW + 20 * DAY)->order);
}

static void test_an_unpublished_name_keeps_its_ordered_certificate(void **state) {
        Fixture *f = *state;

        json_array_clear(f->routes);
        assert_int_equal(plan_at(f, NOW)->drop.length, 1);
        succeed(f);
        assert_int_equal(plan_at(f, NOW + 89 * DAY)->drop.length, 0);
        assert_null(f->plan.order);
        assert_int_equal(plan_at(f, NOW + 90 * DAY)->drop.length, 1);
}

static void test_what_a_clock_has_dated_ahead_is_made_again(void **state) {
        Fixture *f = *state;
        json_auto_t *summary = NULL;

        succeed(f);
        assert_int_equal(json_object_set_new(
                                 f->state, "authority",
                                 json_pack("{so,so}", "ca", certificate("", 3000), "fallback", certificate("", 3000))),
                         0);
        assert_false(plan_at(f, NOW - 60)->redates || f->plan.order || f->plan.sign.length > 0);
        assert_true(plan_at(f, NOW - DAY)->redates && f->plan.order && f->plan.sign.length == 1);
        summary = entrance_summarize(f->state, f->routes, NOW - DAY);
        assert_int_equal(json_int(json_object_get(json_object_get(summary, "certificates"), HOST), "begins"), NOW);

        assert_int_equal(entrance_note_failure(f->record, f->order, "why", NOW), 0);
        assert_null(plan_at(f, NOW)->order);
        assert_non_null(plan_at(f, NOW - DAY)->order);
}

static void test_a_valid_certificate_comes_before_an_early_one(void **state) {
        Fixture *f = *state;
        json_t *early = json_pack("{s[s],si,si}", "names", HOST, "from", NOW + DAY, "until", NOW + 900 * DAY);

        assert_int_equal(json_object_set_new(json_object_get(f->state, "own"), HOST, early), 0);
        assert_ptr_equal(entrance_choose(f->state, HOST, NOW).certificate, early);
        assert_non_null(plan_at(f, NOW)->order);
        succeed(f);
        assert_string_equal(entrance_choose(f->state, HOST, NOW).source, "acme");
        assert_ptr_equal(entrance_choose(f->state, HOST, plan_at(f, NOW)->next).certificate, early);
}

static void test_a_tcp_port_has_no_certificate(void **state) {
        Fixture *f = *state;
        json_auto_t *summary = NULL;

        succeed(f);
        json_array_append_new(f->routes, json_pack("{ss}", "host", ":2222"));
        assert_false(plan_at(f, NOW)->order || f->plan.sign.length > 0);
        summary = entrance_summarize(f->state, f->routes, NOW);
        assert_int_equal(json_object_size(json_object_get(summary, "certificates")), 1);
}

static void test_a_wildcard_is_not_ordered_by_http(void **state) {
        Fixture *f = *state;
        json_auto_t *summary = NULL;

        succeed(f);
        json_array_append_new(f->routes, json_pack("{ss}", "host", "*." HOST));
        assert_null(plan_at(f, NOW)->order);
        assert_string_equal(f->plan.sign.items[0], "*." HOST);
        summary = entrance_summarize(f->state, f->routes, NOW);
        assert_true(json_flag(json_object_get(json_object_get(summary, "certificates"), "*." HOST), "needsDNS"));
        json_object_set_new(json_object_get(f->state, "own"), "*." HOST, certificate("*." HOST, 20));
        assert_string_equal(entrance_choose(f->state, "*." HOST, NOW).source, "own");
}

int main(void) {
        const struct CMUnitTest tests[] = {
                cmocka_unit_test_setup_teardown(test_a_tcp_port_has_no_certificate, set_up, tear_down),
                cmocka_unit_test_setup_teardown(test_a_wildcard_is_not_ordered_by_http, set_up, tear_down),
                cmocka_unit_test_setup_teardown(test_what_a_clock_has_dated_ahead_is_made_again, set_up, tear_down),
                cmocka_unit_test_setup_teardown(test_a_valid_certificate_comes_before_an_early_one, set_up, tear_down),
                cmocka_unit_test_setup_teardown(test_certificates_are_renewed_after_two_thirds, set_up, tear_down),
                cmocka_unit_test_setup_teardown(test_failures_pause_until_something_changes, set_up, tear_down),
                cmocka_unit_test_setup_teardown(test_an_order_that_a_person_waits_for_comes_first, set_up, tear_down),
                cmocka_unit_test_setup_teardown(test_the_server_decides_what_is_ordered, set_up, tear_down),
                cmocka_unit_test_setup_teardown(test_an_own_certificate_counts_until_it_expires, set_up, tear_down),
                cmocka_unit_test_setup_teardown(test_an_unpublished_name_keeps_its_ordered_certificate, set_up,
                                                tear_down),
        };

        return cmocka_run_group_tests(tests, NULL, NULL);
}
