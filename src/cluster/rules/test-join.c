#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>

#include <cmocka.h>
#include <errno.h>

#include "cluster/rules/join.h"

#define MACHINE "00112233445566778899aabbccddeeff"

static void test_request_and_answer_read_as_they_were_written(void **state) {
        char pem[] = "-----BEGIN\nx\n", members[] = "m1=https://10.0.0.1:2380";
        const JoinRequest request = {
                .secret = {1, 2, 0xff}, .name = "m2", .address = "10.0.0.2", .machine = MACHINE, .request = pem};
        const JoinAnswer answer = {
                .certificate = pem, .authority_key = pem, .members = members, .id = 0x8d1f5ea4d1a2b37c};
        _cleanup_buffer_ Buffer text = BUFFER_INIT, answer_text = BUFFER_INIT;
        _cleanup_join_request_ JoinRequest request_read = {0};
        _cleanup_join_answer_ JoinAnswer answer_read = {0};

        (void)state;
        assert_int_equal(join_request_format(&request, &text), 0);
        assert_int_equal(join_request_parse(buffer_slice(&text), &request_read, NULL), 0);
        assert_memory_equal(request_read.secret, request.secret, TOKEN_PART);
        assert_string_equal(request_read.name, "m2");
        assert_string_equal(request_read.address, "10.0.0.2");
        assert_string_equal(request_read.request, pem);
        assert_int_equal(join_answer_format(&answer, &answer_text), 0);
        assert_int_equal(join_answer_parse(buffer_slice(&answer_text), &answer_read, NULL), 0);
        assert_string_equal(answer_read.certificate, pem);
        assert_string_equal(answer_read.members, members);
        assert_null(answer_read.failover); /* as from version 0.2.0 */
        assert_int_equal(answer_read.id, answer.id);
}

static void test_only_a_request_that_wants_it_mentions_vote_only(void **state) {
        char pem[] = "x";

        (void)state;
        for (int only_votes = 0; only_votes < 2; only_votes++) {
                const JoinRequest request = {.name = "m2",
                                             .address = "10.0.0.2",
                                             .machine = MACHINE,
                                             .request = pem,
                                             .only_votes = only_votes};
                _cleanup_buffer_ Buffer text = BUFFER_INIT;
                _cleanup_join_request_ JoinRequest read = {0};

                assert_int_equal(join_request_format(&request, &text), 0);
                assert_int_equal(strstr(buffer_string(&text), "voteOnly") != NULL, only_votes);
                assert_int_equal(join_request_parse(buffer_slice(&text), &read, NULL), 0);
                assert_int_equal(read.only_votes, only_votes);
        }
}

#define SECRET "\"secret\":\"00112233445566778899aabbccddeeff\","

static void test_incomplete_request_says_what_is_missing(void **state) {
        static const struct {
                const char *text, *why;
        } cases[] = {
                {"hello", "not JSON"},
                {"[]", "not JSON"},
                {"{}", "no secret"},
                {"{\"secret\":\"0011\"}", "no secret"},
                {"{" SECRET "\"name\":\"a.b\"}", "cannot be the name"},
                {"{" SECRET "\"name\":\"m2\",\"address\":\"127.0.0.1\"}", "not an address"},
                {"{" SECRET "\"name\":\"m2\",\"address\":\"10.0.0.2\",\"machine\":\"../m1\"}", "no ID"},
                {"{" SECRET "\"name\":\"m2\",\"address\":\"10.0.0.2\",\"machine\":\"" MACHINE "\"}", "no key"},
        };

        (void)state;
        for (size_t i = 0; i < ARRAY_SIZE(cases); i++) {
                JoinRequest unused;
                Error error = ERROR_NONE;

                assert_int_equal(join_request_parse(slice_from(cases[i].text), &unused, &error), -EINVAL);
                assert_non_null(strstr(error.text, cases[i].why));
        }
}

/* The members become a line of a file with settings. */
static void test_answer_cannot_add_lines_to_the_settings(void **state) {
        static const char text[] = "{\"role\":\"voter\",\"certificate\":\"c\",\"authorityKey\":\"k\",\"members\":\"m1="
                                   "x\\nETCD_DEBUG=1\",\"id\":\"1\"}";
        JoinAnswer unused;

        (void)state;
        assert_int_equal(join_answer_parse(slice_from(text), &unused, NULL), -EBADMSG);
}

int main(void) {
        const struct CMUnitTest tests[] = {
                cmocka_unit_test(test_request_and_answer_read_as_they_were_written),
                cmocka_unit_test(test_only_a_request_that_wants_it_mentions_vote_only),
                cmocka_unit_test(test_incomplete_request_says_what_is_missing),
                cmocka_unit_test(test_answer_cannot_add_lines_to_the_settings),
        };

        return cmocka_run_group_tests(tests, NULL, NULL);
}
