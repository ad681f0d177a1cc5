/* Lines of /proc/drbd as Linux 6.1 and 6.12 print them. */
#include <errno.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "fleet/pair/device.h"

#define HEAD "version: 8.4.11 (api:1/proto:86-101)\nsrcversion: 0123456789ABCDEF0123456 \n"
#define FIGURES "    ns:7 nr:0 dw:7 dr:0 al:1 bm:0 lo:0 pe:0 ua:0 ap:0 ep:1 wo:f oos:7\n"

static DrbdState parse(const char *text, unsigned minor) {
        DrbdState state;

        assert_int_equal(drbd_state_parse(slice_from(text), minor, &state), 0);
        return state;
}

static void test_each_device_has_its_own_line(_unused_ void **unused) {
        static const char text[] =
                HEAD "\n 7: cs:WFConnection ro:Primary/Unknown ds:UpToDate/DUnknown C s---F-\n" FIGURES
                     "\n70: cs:SyncTarget ro:Secondary/Primary ds:Inconsistent/UpToDate C r-----\n" FIGURES
                     "\t[>....................] sync'ed:  1.0% (409344/409344)K\n\tfinish: 0:00:17\n";
        DrbdState state = parse(text, 7);

        assert_true(state.role == PAIR_ROLE_PRIMARY && state.peer_role == PAIR_ROLE_NONE && state.is_frozen);
        assert_true(state.link == PAIR_LINK_SEARCHING && state.peer_disk == PAIR_DISK_UNKNOWN);
        assert_int_equal(state.percent, 0);
        state = parse(text, 70);
        assert_int_equal(state.percent, 1);
        assert_true(state.link == PAIR_LINK_TARGET && state.disk == PAIR_DISK_INCONSISTENT && !state.is_frozen);
        assert_int_equal(parse(text, 0).role, PAIR_ROLE_NONE);
        assert_int_equal(parse("", 0).role, PAIR_ROLE_NONE);
}

static void test_device_without_a_network_has_no_protocol(_unused_ void **unused) {
        DrbdState state = parse(" 0: cs:StandAlone ro:Secondary/Unknown ds:Consistent/DUnknown   r-----\n", 0);

        assert_true(state.link == PAIR_LINK_STANDALONE && state.disk == PAIR_DISK_CONSISTENT);
        state = parse(" 0: cs:Unconfigured\n", 0);
        assert_true(state.role == PAIR_ROLE_SECONDARY && state.disk == PAIR_DISK_NONE);
}

static void test_passing_states_promise_least(_unused_ void **unused) {
        DrbdState state = parse(" 0: cs:WFReportParams ro:Secondary/Unknown ds:Negotiating/DUnknown C r-----\n", 0);

        assert_true(!drbd_state_is_connected(&state) && state.disk == PAIR_DISK_NONE);
        state = parse(" 0: cs:Disconnecting ro:Secondary/Unknown ds:UpToDate/DUnknown C r-----\n", 0);
        assert_int_equal(state.link, PAIR_LINK_SEARCHING);
        state = parse(" 0: cs:WFBitMapS ro:Primary/Secondary ds:UpToDate/Failed C r-----\n", 0);
        assert_true(state.link == PAIR_LINK_SOURCE && state.peer_disk == PAIR_DISK_NONE);
}

static void test_unknown_words_are_not_guessed(_unused_ void **unused) {
        static const char *const lines[] = {" 0: cs:Established ro:Primary/Secondary ds:UpToDate/UpToDate C r-----\n",
                                            " 0: cs:Connected ro:Primary/Secondary ds:UpToDate/UpToDate\n",
                                            " 0: cs:Connected ro:Primary/Secondary ds:UpToDate/UpToDate C x-----\n",
                                            " 0:\n"};
        DrbdState state;

        for (size_t i = 0; i < ARRAY_SIZE(lines); i++)
                assert_int_equal(drbd_state_parse(slice_from(lines[i]), 0, &state), -EBADMSG);
}

int main(void) {
        const struct CMUnitTest tests[] = {
                cmocka_unit_test(test_each_device_has_its_own_line),
                cmocka_unit_test(test_device_without_a_network_has_no_protocol),
                cmocka_unit_test(test_passing_states_promise_least),
                cmocka_unit_test(test_unknown_words_are_not_guessed),
        };

        return cmocka_run_group_tests(tests, NULL, NULL);
}
