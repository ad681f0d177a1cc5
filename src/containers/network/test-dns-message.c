/* Messages as bytes. */
#include "containers/network/dns-message.h"

#include <errno.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>

#include <cmocka.h>

#define HEADER "\x12\x34\x01\x00\0\x01\0\0\0\0\0\0"
#define HEADER_WITH_OPT "\x12\x34\x01\x00\0\x01\0\0\0\0\0\x01"
#define QUESTION "\2Db\3net\0\0\x01\0\x01"
#define DB HEADER QUESTION
#define OPT(size, version) "\0\0\x29" size "\0" version "\0\0\0\0"
#define REPLY(flags) "\x12\x34" flags "\0\x01\0\0\0\0\0\0"
#define BYTES(text) ((Slice){text, sizeof(text) - 1})

static void test_a_question_is_read(void **state) {
        DnsQuestion question;

        (void)state;
        assert_int_equal(dns_question_parse(BYTES(DB), &question), DNS_OK);
        assert_string_equal(question.name, "db.net");
        assert_int_equal(question.type, DNS_TYPE_A);
        assert_int_equal(question.length, 24);
        assert_int_equal(question.datagram_max, 512);
        assert_int_equal(dns_question_parse(BYTES(HEADER_WITH_OPT QUESTION OPT("\x04\xd0", "\0")), &question), DNS_OK);
        assert_int_equal(question.datagram_max, 1232);
        assert_int_equal(dns_question_parse(BYTES(HEADER_WITH_OPT QUESTION OPT("\0\1", "\0")), &question), DNS_OK);
        assert_int_equal(question.datagram_max, 512);
}

static void test_questions_for_others_have_no_name(void **state) {
        const Slice queries[] = {BYTES(HEADER "\1a\0\0\x01\0\x03"), BYTES(HEADER "\3a.b\0\0\x01\0\x01"),
                                 BYTES(HEADER "\3a b\0\0\x01\0\x01")};
        DnsQuestion question;

        (void)state;
        for (size_t i = 0; i < ARRAY_SIZE(queries); i++) {
                assert_int_equal(dns_question_parse(queries[i], &question), DNS_OK);
                assert_string_equal(question.name, "");
        }
}

static void test_what_is_not_one_question_is_refused(void **state) {
        const struct {
                Slice query;
                int result;
        } cases[] = {
                {BYTES(""), -EBADMSG},
                {BYTES(REPLY("\x81\x80") QUESTION), -EBADMSG},
                {BYTES(HEADER), DNS_MALFORMED},
                {BYTES("\x12\x34\x01\x00\0\x02\0\0\0\0\0\0" QUESTION QUESTION), DNS_MALFORMED},
                {BYTES(HEADER "\17xy\0\0\x01\0\x01"), DNS_MALFORMED},
                {BYTES(HEADER "\xc0\x0c\0\x01\0\x01"), DNS_MALFORMED},
                {BYTES(HEADER_WITH_OPT QUESTION), DNS_MALFORMED},
                {BYTES(HEADER_WITH_OPT QUESTION OPT("\x04\xd0", "\1")), DNS_BAD_VERSION},
                {BYTES(REPLY("\x28\x00") QUESTION), DNS_NOT_IMPLEMENTED},
        };
        DnsQuestion question;

        (void)state;
        for (size_t i = 0; i < ARRAY_SIZE(cases); i++)
                assert_int_equal(dns_question_parse(cases[i].query, &question), cases[i].result);
}

static void expect_answer(Slice query, const DnsAnswer *answer, Slice wanted) {
        _cleanup_buffer_ Buffer text = BUFFER_INIT;
        DnsQuestion question;

        assert_int_equal(dns_question_parse(query, &question), answer->code);
        assert_int_equal(dns_answer_format(query, &question, answer, &text), 0);
        assert_int_equal(buffer_length(&text), wanted.length);
        assert_memory_equal(buffer_data(&text), wanted.data, wanted.length);
}

static void test_answers(void **state) {
        static const char *const texts[] = {"172.18.0.3", "fd00::2", "172.18.0.2"};
        _cleanup_string_list_ StringList addresses = {0}, names = {0};

        (void)state;
        for (size_t i = 0; i < ARRAY_SIZE(texts); i++)
                assert_int_equal(string_list_add(&addresses, texts[i]), 0);
        assert_int_equal(string_list_add(&names, "a..net"), 0);
        assert_int_equal(string_list_add(&names, "a.net"), 0);
        expect_answer(BYTES(DB), &(DnsAnswer){.records = &addresses, .first = 5, .ttl = 5},
                      BYTES("\x12\x34\x81\x80\0\x01\0\x02\0\0\0\0" QUESTION
                            "\xc0\x0c\0\x01\0\x01\0\0\0\x05\0\x04\xac\x12\0\x02"
                            "\xc0\x0c\0\x01\0\x01\0\0\0\x05\0\x04\xac\x12\0\x03"));
        expect_answer(BYTES(HEADER "\1x\0\0\x0c\0\x01"), &(DnsAnswer){.records = &names, .ttl = 5},
                      BYTES("\x12\x34\x81\x80\0\x01\0\x01\0\0\0\0\1x\0\0\x0c\0\x01"
                            "\xc0\x0c\0\x0c\0\x01\0\0\0\x05\0\x07\1a\3net\0"));
        expect_answer(BYTES(HEADER), &(DnsAnswer){.code = DNS_MALFORMED}, BYTES("\x12\x34\x81\x81\0\0\0\0\0\0\0\0"));
        expect_answer(BYTES(HEADER_WITH_OPT QUESTION OPT("\x04\xd0", "\1")), &(DnsAnswer){.code = DNS_BAD_VERSION},
                      BYTES("\x12\x34\x81\x80\0\x01\0\0\0\0\0\x01" QUESTION "\0\0\x29\x10\0\1\0\0\0\0\0"));
}

static void test_an_answer_is_cut_to_what_the_client_takes(void **state) {
        const struct {
                Slice query;
                bool over_tcp, truncated;
                uint8_t records;
        } cases[] = {
                {BYTES(DB), false, true, 30},
                {BYTES(HEADER_WITH_OPT QUESTION OPT("\x04\xd0", "\0")), false, true, 74},
                {BYTES(HEADER_WITH_OPT QUESTION OPT("\x10\0", "\0")), false, false, 100},
                {BYTES(DB), true, false, 100},
        };
        _cleanup_string_list_ StringList addresses = {0};

        (void)state;
        for (int i = 0; i < 100; i++)
                assert_int_equal(string_list_take(&addresses, str_printf("10.0.0.%d", i)), 0);
        for (size_t i = 0; i < ARRAY_SIZE(cases); i++) {
                const DnsAnswer answer = {.records = &addresses, .over_tcp = cases[i].over_tcp};
                _cleanup_buffer_ Buffer text = BUFFER_INIT;
                DnsQuestion question;

                assert_int_equal(dns_question_parse(cases[i].query, &question), DNS_OK);
                assert_int_equal(dns_answer_format(cases[i].query, &question, &answer, &text), 0);
                assert_int_equal((buffer_data(&text)[2] & 2) != 0, cases[i].truncated);
                assert_int_equal(buffer_data(&text)[7], cases[i].records);
        }
}

static void test_replies_of_servers(void **state) {
        const struct {
                Slice reply;
                DnsReply verdict;
        } cases[] = {
                {BYTES(REPLY("\x81\x80") "\2dB\3NET\0\0\x01\0\x01"), DNS_REPLY_FINAL},
                {BYTES(REPLY("\x81\x83") QUESTION), DNS_REPLY_FINAL},
                {BYTES("\x12\x34\x81\x81\0\0\0\0\0\0\0\0"), DNS_REPLY_FINAL},
                {BYTES(REPLY("\x81\x82") QUESTION), DNS_REPLY_FAILED},
                {BYTES("\x12\x34\x81\x85\0\0\0\0\0\0\0\0"), DNS_REPLY_FAILED},
                {BYTES("\x12\x34\x81\x80\0\0\0\0\0\0\0\0"), DNS_REPLY_FOREIGN},
                {BYTES("\x12\x35\x81\x80\0\x01\0\0\0\0\0\0" QUESTION), DNS_REPLY_FOREIGN},
                {BYTES(REPLY("\x81\x80") "\2Db\3org\0\0\x01\0\x01"), DNS_REPLY_FOREIGN},
                {BYTES(REPLY("\x81\x80") "\2Db\3net\0\0\x1c\0\x01"), DNS_REPLY_FOREIGN},
                {BYTES(DB), DNS_REPLY_FOREIGN},
                {BYTES("\x12\x34"), DNS_REPLY_FOREIGN},
        };

        (void)state;
        for (size_t i = 0; i < ARRAY_SIZE(cases); i++)
                assert_int_equal(dns_reply_judge(BYTES(DB), sizeof(DB) - 1, cases[i].reply), cases[i].verdict);
}

static void test_a_frame_is_found_when_it_is_complete(void **state) {
        _cleanup_buffer_ Buffer text = BUFFER_INIT;
        Slice message;

        (void)state;
        assert_int_equal(dns_frame_append(BYTES(DB), &text), 0);
        for (size_t i = 0; i < buffer_length(&text); i++)
                assert_false(dns_frame_find((Slice){buffer_data(&text), i}, &message));
        assert_int_equal(dns_frame_append(BYTES(HEADER), &text), 0);
        assert_true(dns_frame_find(buffer_slice(&text), &message));
        assert_true(slice_equals(message, BYTES(DB)));
}

static void test_addresses_backwards(void **state) {
        static const char *const bad[] = {"2.0.18.172.in-addr.arpa.x",
                                          "2.0.18.300.in-addr.arpa",
                                          "18.172.in-addr.arpa",
                                          "1.2.0.18.172.in-addr.arpa",
                                          "d.f.ip6.arpa",
                                          "db",
                                          ""};
        char address[DNS_ADDRESS_TEXT];

        (void)state;
        assert_true(dns_reverse_parse("2.0.18.172.in-addr.arpa", address));
        assert_string_equal(address, "172.18.0.2");
        assert_true(
                dns_reverse_parse("b.a.0.0.0.0.0.0.0.0.0.0.0.0.0.0.0.0.0.0.0.0.0.0.0.0.0.0.9.0.d.f.ip6.arpa", address));
        assert_string_equal(address, "fd09::ab");
        for (size_t i = 0; i < ARRAY_SIZE(bad); i++)
                assert_false(dns_reverse_parse(bad[i], address));
}

int main(void) {
        const struct CMUnitTest tests[] = {
                cmocka_unit_test(test_a_question_is_read),
                cmocka_unit_test(test_questions_for_others_have_no_name),
                cmocka_unit_test(test_what_is_not_one_question_is_refused),
                cmocka_unit_test(test_answers),
                cmocka_unit_test(test_an_answer_is_cut_to_what_the_client_takes),
                cmocka_unit_test(test_replies_of_servers),
                cmocka_unit_test(test_a_frame_is_found_when_it_is_complete),
                cmocka_unit_test(test_addresses_backwards),
        };

        return cmocka_run_group_tests(tests, NULL, NULL);
}
