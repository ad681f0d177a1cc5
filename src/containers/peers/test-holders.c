/* Which engines fetch an image, and which give one up. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>

#include <cmocka.h>

#include "base/json.h"
#include "containers/peers/holders.h"

enum { LACKS, HOLDS, HAS_FAILED, STATES, MACHINES = 5 };

static char tag[] = "faering.invalid/app:shop.1", digest[] = "db@sha256:1", none[] = "";
static char *services[] = {none};
static const char *const architectures[] = {"amd64", "arm64"};

static KeptImage image_of(char *use, bool is_in_use) {
        return (KeptImage){
                .tag = tag, .use = use, .platform = none, .services = {.items = services, .length = is_in_use}};
}

static json_t *record_of(const KeptImage *image, unsigned state, const char *architecture) {
        json_t *entry = state == LACKS ? NULL : json_pack("{s:b}", state == HOLDS ? "has" : "problem", true);

        return json_pack("{s:s, s:{s:o*}}", "architecture", architecture, holders_section(image), tag, entry);
}

/* `all` has the state of each machine as a digit. The first two machines are arm64. */
static void check_fetching(const KeptImage *image, unsigned all, bool counts_architectures) {
        static const char *const names[MACHINES] = {"a", "b", "c", "d", "e"};
        unsigned states[MACHINES], counts[2][STATES] = {0}, fetching[2] = {0};
        json_auto_t *records = json_object();

        for (unsigned i = 0, rest = all; i < MACHINES; i++, rest /= STATES) {
                states[i] = rest % STATES;
                counts[counts_architectures && i < 2][states[i]]++;
                assert_int_equal(
                        json_object_set_new(records, names[i], record_of(image, states[i], architectures[i < 2])), 0);
        }
        for (unsigned i = 0; i < MACHINES; i++) {
                json_auto_t *others = json_copy(records);
                const Holders holders = {others, names[i], architectures[i < 2]};

                assert_int_equal(json_object_del(others, names[i]), 0);
                fetching[counts_architectures && i < 2] += states[i] == LACKS &&
                                                           holders_lack(&holders, image, HOLDING_NONE) &&
                                                           holders_is_own_turn(&holders, image);
        }
        for (unsigned i = 0; i < 2; i++)
                assert_int_equal(fetching[i], counts[i][HOLDS] >= HOLDERS_WANTED
                                                      ? 0
                                                      : min_of(HOLDERS_WANTED - counts[i][HOLDS], counts[i][LACKS]));
}

/* For all states of five machines. */
static void test_just_as_many_fetch_as_are_missing(void **state) {
        const KeptImage built = image_of(tag, true), pinned = image_of(digest, true), earlier = image_of(digest, false);

        (void)state;
        for (unsigned all = 0; all < STATES * STATES * STATES * STATES * STATES; all++) {
                check_fetching(&built, all, false);
                check_fetching(&pinned, all, true);
                check_fetching(&earlier, all, false);
        }
}

static void test_nobody_waits_for_an_engine_of_0_4_to_fetch_a_pinned_image(void **state) {
        json_auto_t *others = json_object();
        const KeptImage image = image_of(digest, false);

        (void)state;
        for (char name[] = "a"; name[0] <= 'z'; name[0]++)
                assert_int_equal(json_object_set_new(others, name, json_pack("{s:{}}", "images")), 0);
        assert_true(holders_is_own_turn(&(Holders){others, "self", "amd64"}, &image));
}

static Fallback fallback_beside(const KeptImage *image, unsigned state, const char *architecture, bool is_short) {
        json_auto_t *others = json_pack("{s:o}", "other", record_of(image, state, architecture));

        assert_int_equal(json_object_set_new(json_object_get(others, "other"), "short", json_boolean(is_short)), 0);
        return holders_fallback(&(Holders){others, "self", "amd64"}, image);
}

static void test_what_cannot_be_had_again_is_never_given_up(void **state) {
        const KeptImage used = image_of(digest, true), built = image_of(tag, false);
        KeptImage pinned = image_of(digest, false);

        (void)state;
        assert_int_equal(fallback_beside(&used, HOLDS, "amd64", false), FALLBACK_NONE);
        assert_int_equal(fallback_beside(&built, HOLDS, "arm64", false), FALLBACK_MACHINE);
        assert_int_equal(fallback_beside(&built, HOLDS, "amd64", true), FALLBACK_NONE);
        assert_int_equal(fallback_beside(&built, HAS_FAILED, "amd64", false), FALLBACK_NONE);
        assert_int_equal(fallback_beside(&pinned, HOLDS, "amd64", false), FALLBACK_MACHINE);
        assert_int_equal(fallback_beside(&pinned, HOLDS, "arm64", false), FALLBACK_REGISTRY);
        pinned.is_previous = true;
        assert_int_equal(fallback_beside(&pinned, LACKS, "amd64", false), FALLBACK_NONE);
}

int main(void) {
        const struct CMUnitTest tests[] = {
                cmocka_unit_test(test_just_as_many_fetch_as_are_missing),
                cmocka_unit_test(test_nobody_waits_for_an_engine_of_0_4_to_fetch_a_pinned_image),
                cmocka_unit_test(test_what_cannot_be_had_again_is_never_given_up),
        };

        return cmocka_run_group_tests(tests, NULL, NULL);
}
