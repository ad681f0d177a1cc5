/* Tests the codes and sentences for fleet's refusals, also those of daemons that send no cause. */
#include "client/fleet/errors.h"

#include <setjmp.h>
#include <stdarg.h>

#include <cmocka.h>

#include "base/json.h"
#include "client/fleet/client.h"

#define NO_STORE "fleet server unable to communicate with etcd"
#define WORKER "/x is reserved for the voters of this cluster, and w1 is a worker: run this on one (of them)"
#define REFUSED_WRITE "cannot write to the store: 110: The request requires user authentication (" WORKER ") [7]"

typedef struct Refusal {
        unsigned status;
        const char *message, *cause, *detail;
} Refusal;

static JsonAnswer answer_of(const Refusal *refusal) {
        return (JsonAnswer){.status = refusal->status,
                            .json = json_pack("{s:{s:i, s:s, s:s*, s:s*}}", "error", "code", (int)refusal->status,
                                              "message", refusal->message, "cause", refusal->cause, "detail",
                                              refusal->detail)};
}

static void test_cause_decides_whatever_the_sentence_says(void **state) {
        static const struct {
                Refusal refusal;
                int r;
                const char *beginning;
        } cases[] = {
                {{503, "any words", FLEET_CAUSE_NO_STORE, NULL},
                 FLEET_NO_STORE,
                 "fleet is not in touch with the store"},
                {{500, "slow", FLEET_CAUSE_STORE_TIMEOUT, NULL}, FLEET_NO_STORE, "slow. Without a majority"},
                {{500, "any words", FLEET_CAUSE_WORKER, WORKER}, FLEET_REFUSED, WORKER},
                {{409, NO_STORE, "of-a-later-release", NULL}, FLEET_REFUSED, NO_STORE},
                {{500, "", NULL, NULL}, FLEET_REFUSED, "faering-fleet answers with HTTP status 500"},
                /* as daemons up to version 0.3.0 answer */
                {{503, NO_STORE, NULL, NULL}, FLEET_NO_STORE, "fleet is not in touch with the store"},
                {{500, "cannot write to the store: it timed out", NULL, NULL},
                 FLEET_NO_STORE,
                 "cannot write to the store: it timed out. Without"},
                {{500, REFUSED_WRITE, NULL, NULL}, FLEET_REFUSED, WORKER},
        };
        static const FleetClient client;

        (void)state;
        for (size_t i = 0; i < ARRAY_SIZE(cases); i++) {
                _cleanup_json_answer_ JsonAnswer answer = answer_of(&cases[i].refusal);
                Error error = ERROR_NONE;

                assert_false(fleet_answer_is_foreign(&answer));
                assert_int_equal(fleet_error_refused(&client, "Error creating units", &answer, &error), cases[i].r);
                if (!str_starts_with(error.text, cases[i].beginning) || strstr(error.text, "[7]"))
                        fail_msg("case %zu: %s", i, error.text);
        }
}

static void test_fleetctl_keeps_its_words_and_gets_the_code(void **state) {
        _cleanup_json_answer_ JsonAnswer answer = answer_of(&(Refusal){503, NO_STORE, FLEET_CAUSE_NO_STORE, NULL});
        static const FleetClient client = {.is_fleetctl = true};
        Error error = ERROR_NONE;

        (void)state;
        assert_int_equal(fleet_error_refused(&client, "Error creating units", &answer, &error), FLEET_NO_STORE);
        assert_string_equal(error.text, "Error creating units: googleapi: Error 503: " NO_STORE);
}

static void test_page_of_another_server_is_no_empty_cluster(void **state) {
        const JsonAnswer answer = {.status = 404, .body = (char[]){"404 page not found\n"}};
        static const FleetClient client;
        Error error = ERROR_NONE;

        (void)state;
        assert_true(fleet_answer_is_foreign(&answer));
        assert_int_equal(fleet_error_foreign(&client, &answer, &error), FLEET_FOREIGN);
        assert_non_null(strstr(error.text, "HTTP status 404 and \"404 page not found\"."));
        assert_false(fleet_error_may_pass(FLEET_FOREIGN));
}

static void test_missing_daemon_may_come_back(void **state) {
        _cleanup_fleet_client_ FleetClient client = {0};
        _cleanup_json_answer_ JsonAnswer answer = {0};
        Error error = ERROR_NONE;
        uint64_t number = 0;

        (void)state;
        assert_int_equal(fleet_client_init(&client), 0);
        client.endpoint_text = strdup("unix:///dev/null/fleet.sock");
        assert_int_equal(fleet_client_connect(&client, &error), 0);
        assert_int_equal(fleet_client_call(&client, "GET", NULL, &answer, &error, "/fleet/v1/units"),
                         FLEET_UNREACHABLE);
        assert_true(str_starts_with(error.text, "cannot reach faering-fleet: "));
        assert_true(fleet_error_may_pass(fleet_client_await_change(&client, &number, 1, &error)));
}

int main(void) {
        const struct CMUnitTest tests[] = {
                cmocka_unit_test(test_cause_decides_whatever_the_sentence_says),
                cmocka_unit_test(test_fleetctl_keeps_its_words_and_gets_the_code),
                cmocka_unit_test(test_page_of_another_server_is_no_empty_cluster),
                cmocka_unit_test(test_missing_daemon_may_come_back),
        };

        return cmocka_run_group_tests(tests, NULL, NULL);
}
