/* What lego's failures become, and the waits in the output of both clients. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "base/text.h"
#include "fleet/entrance/rules/acme-failure.h"

#define AT "2027/01/15 08:00:00 "
#define ANSWER(status, rest)                                                                                           \
        "  + ERROR: An error occurred while sending post-request to https://ca/new (Status " status                    \
        ")\n\nDetails:\nHTTP/2 " status "\r\n" rest
#define LIMITED(detail)                                                                                                \
        "acme: error: 429 :: POST :: https://ca/new :: urn:ietf:params:acme:error:rateLimited :: " detail "\n"
#define SLEEP(time) AT "[DEBUG] POST https://ca/new (status: 429): retrying in " time " (5 left)\n"
#define OBTAIN AT "Could not obtain certificates:\n\terror: one or more domains had a problem:\n[*.home.test] "

enum { NOW = 1800000000 }; /* 2027-01-15 08:00:00 UTC */

static void test_waits_are_read_in_each_form(void **state) {
        static const struct {
                const char *output;
                AcmeWait wait;
        } cases[] = {
                {ANSWER("429", "retry-after: 90\r\n"), {90, true}},
                {ANSWER("503", "Retry-After: Fri, 15 Jan 2027 09:00:00 GMT\r\n"), {3600, true}},
                {ANSWER("503", "Retry-After: Friday, 15-Jan-27 09:00:00 GMT\r\n"), {3600, true}},
                {ANSWER("503", "Retry-After: Fri Jan 15 09:00:00 2027\r\n"), {3600, true}},
                {ANSWER("503", "Retry-After: Fri, 15 Jan 2027 07:00:00 GMT\r\n"), {0, false}},
                {ANSWER("503", "Retry-After: -5\r\n"), {0, false}},
                {ANSWER("503", "Retry-After:"), {0, false}},
                {ANSWER("403", "Retry-After: 90\r\n"), {0, false}},
                {ANSWER("429", "Retry-After: 5\r\n\r\n{\"detail\": \"too many failed authorizations (5), retry after "
                               "2027-01-15 08:10:00 UTC: see\"}"),
                 {600, false}},
                {"ERROR: Challenge is invalid! (result: Invalid response: retry after 2027-01-16 08:00:00 UTC",
                 {0, false}},
                {AT LIMITED("too many certificates (5), retry after 2027-01-16T08:00:00Z: see"), {86400, false}},
                {AT LIMITED("too many new orders (300), retry after 2027-01-15 08:00:36 UTC: see"), {36, true}},
                {SLEEP("16s"), {0, false}},
                {SLEEP("1s") SLEEP("1h59m59.5s"), {7199, true}},
                {AT "[WARN] retry: " LIMITED("too many certificates (5)") SLEEP("34h0m0s"), {122400, false}},
        };

        (void)state;
        for (size_t i = 0; i < ARRAY_SIZE(cases); i++) {
                const AcmeWait wait = acme_find_wait(cases[i].output, NOW);

                if (wait.seconds != cases[i].wait.seconds || wait.is_for_all != cases[i].wait.is_for_all)
                        fail_msg("%lld, %d: %s", (long long)wait.seconds, wait.is_for_all, cases[i].output);
        }
}

static void test_legos_failures_are_put_into_words_without_secrets(void **state) {
        static const char *const cases[][2] = {
                {AT "unrecognized DNS provider: x\n",
                 "lego does not know this provider (unrecognized DNS provider: x)"},
                {AT "cloudflare: some credentials information are missing: CLOUDFLARE_EMAIL\n",
                 "is missing (cloudflare: some"},
                {OBTAIN "acme: error presenting token: REFUSED\n[home.test] the same\n",
                 "taken the record ([*.home.test] ***: error presenting token: REFUSED)"},
                {OBTAIN "propagation: time limit exceeded: last error: NS\n", "--resolvers"},
                {OBTAIN "acme: error: 403 :: urn:ietf:params:acme:error:caa :: no\n", "a CAA record"},
                {AT "[WARN] retry: " LIMITED("slow down") SLEEP("2h0m0s"), "slow down)"},
                {AT "Get \"https://dns/?t=0123456789%2Babcdefghij&ttl=60\": \033[2J",
                 "(Get \"https://dns/?t=***%2B***&ttl=60\":  [2J)"},
                {"Unable to find image\nfaering: no such host\n",
                 "cannot be pulled or run: Unable to find image faering: no such host"},
                {AT, "lego has failed ()"},
        };
        json_auto_t *variables = json_pack("{ss,ss,ss}", "TOKEN", "0123456789+abcdefghij", "KEY", "acme", "TTL", "60");

        (void)state;
        for (size_t i = 0; i < ARRAY_SIZE(cases); i++) {
                _cleanup_buffer_ Buffer text = BUFFER_INIT;

                acme_explain_lego_failure(cases[i][0], variables, &text);
                if (!strstr(text_of(&text), cases[i][1]))
                        fail_msg("%s", text_of(&text));
        }
}

int main(void) {
        const struct CMUnitTest tests[] = {
                cmocka_unit_test(test_waits_are_read_in_each_form),
                cmocka_unit_test(test_legos_failures_are_put_into_words_without_secrets),
        };

        return cmocka_run_group_tests(tests, NULL, NULL);
}
