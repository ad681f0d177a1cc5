/* What is accepted and what is refused, whichever library parses. Each input is fed whole and byte by byte. */
#include "net/http-parse.h"

#include <setjmp.h>
#include <stdarg.h>

#include <cmocka.h>
#include <errno.h>

enum { HEAD_LIMIT = 4096, ENDLESS = 100 << 10 };

#define CHUNKED "PUT / HTTP/1.1\r\nTransfer-Encoding: chunked\r\n\r\n"
#define CHUNKED_HEAD "PUT /[Transfer-Encoding=chunked]:"

/* Kinds of input. */
typedef enum Input { REQUEST, ANSWER, ANSWER_TO_HEAD } Input;

static void note_head(HttpParser *parser, Input input, Buffer *text) {
        const HttpHead *head = http_parser_head(parser);
        const Slice target = http_parser_target(parser);

        if (input == REQUEST)
                (void)buffer_printf(text, "%s %.*s", http_parser_method_text(parser), (int)target.length, target.data);
        else
                (void)buffer_printf(text, "%u", http_parser_status(parser));
        for (size_t i = 0; i < head->length; i++) {
                const Slice name = http_head_name(head, i), value = http_head_value(head, i);

                (void)buffer_printf(text, "[%.*s=%.*s]", (int)name.length, name.data, (int)value.length, value.data);
        }
        (void)buffer_append_string(text, http_parser_wants_upgrade(parser) ? " upgrade:" : ":");
        if (input == ANSWER_TO_HEAD)
                http_parser_skip_body(parser);
}

/* Writes "HEAD:BODY" for each message, then ";" if the connection goes on and "." if not. Failures are in angle brackets. */
static void transcribe(Input input, Slice rest, size_t step, Buffer *text) {
        HttpParser *parser = http_parser_new(input == REQUEST ? HTTP_PARSE_REQUEST : HTTP_PARSE_RESPONSE, HEAD_LIMIT);
        HttpParseEvent event;
        size_t used;
        int r = 0;

        assert_non_null(parser);
        while (rest.length > 0) {
                r = http_parser_feed(parser, rest.data, min_of(step, rest.length), &used, &event);
                if (r < 0)
                        break;
                rest = (Slice){rest.data + used, rest.length - used};
                if (event == HTTP_PARSE_HEAD)
                        note_head(parser, input, text);
                if (event == HTTP_PARSE_BODY)
                        (void)buffer_append(text, http_parser_piece(parser).data, http_parser_piece(parser).length);
                if (event == HTTP_PARSE_MESSAGE) {
                        (void)buffer_append_byte(text, http_parser_keeps_alive(parser) ? ';' : '.');
                        http_parser_reset(parser);
                }
        }
        if (r < 0)
                (void)buffer_append_string(text, r == -EMSGSIZE ? "<large>" : "<bad>");
        else if (http_parser_feed_end(parser, &event) < 0)
                (void)buffer_append_string(text, "<cut>");
        else if (event == HTTP_PARSE_MESSAGE)
                (void)buffer_append_byte(text, '.');
        (void)http_parser_free(parser);
}

static void check(Input input, const char *bytes, const char *expected) {
        const size_t steps[] = {SIZE_MAX, 1};

        for (size_t i = 0; i < ARRAY_SIZE(steps); i++) {
                _cleanup_buffer_ Buffer text = BUFFER_INIT;

                transcribe(input, slice_from(bytes), steps[i], &text);
                assert_string_equal(buffer_string(&text), expected);
        }
}

static void check_endless(const char *begin, char filler, const char *expected) {
        _cleanup_buffer_ Buffer bytes = BUFFER_INIT;

        (void)buffer_append_string(&bytes, begin);
        for (size_t i = 0; i < ENDLESS; i++)
                (void)buffer_append_byte(&bytes, filler);
        check(REQUEST, buffer_string(&bytes), expected);
}

static void test_requests_follow_each_other(void **state) {
        (void)state;
        check(REQUEST, "GET /a HTTP/1.1\r\nA: 1\r\nB:\r\nC: 3\r\n\r\nPUT /b HTTP/1.1\r\nContent-Length: 2\r\n\r\nhi",
              "GET /a[A=1][B=][C=3]:;PUT /b[Content-Length=2]:hi;");
        check(REQUEST, "PUT / HTTP/1.1\r\nContent-Length: 0\r\n\r\n\r\nGET / HTTP/1.0\r\n\r\n",
              "PUT /[Content-Length=0]:;GET /:.");
        check(REQUEST, "GET / HTTP/1.0\r\nConnection: Keep-Alive\r\n\r\n", "GET /[Connection=Keep-Alive]:;");
        check(REQUEST, "GET / HTTP/1.1\r\nConnection: close\r\n\r\n", "GET /[Connection=close]:.");
        check(REQUEST, CHUNKED "2\r\nhi\r\n1\r\n\n\r\n0\r\nTrailer: x\r\n\r\n", CHUNKED_HEAD "hi\n;");
}

static void test_what_old_clients_send_is_accepted(void **state) {
        (void)state;
        check(REQUEST, "GET /caf\xc3\xa9?value=\xe2\x82\xac^ HTTP/1.1\r\n\r\n",
              "GET /caf\xc3\xa9?value=\xe2\x82\xac^:;");
        check(REQUEST, "GET /a\tb HTTP/1.1\r\n\r\n", "GET /a\tb:;");
        check(REQUEST, "GET / HTTP/1.0\n\n", "GET /:.");
        check(REQUEST, "PUT / HTTP/1.1\nContent-Length: 2\n\nhi", "PUT /[Content-Length=2]:hi;");
        check(REQUEST, "GET / HTTP/1.1\r\nA: one\r\n two\r\nB: 2\r\n\r\n", "GET /[A=one two][B=2]:;");
        check(REQUEST, "GET  /R  HTTP/1.2\r\nMy Field: \xc3\xa9\r\n\r\n", "GET /R[My Field=\xc3\xa9]:;");
        check(REQUEST, "GET http://host:1/a HTTP/1.1\r\n\r\n", "GET http://host:1/a:;");
        check(REQUEST, CHUNKED "2  \r\nhi\r\n1; a = b\r\n!\r\n0\r\n\n", CHUNKED_HEAD "hi!;");
}

static void test_ambiguous_framing_is_refused(void **state) {
        (void)state;
        check(REQUEST, "PUT / HTTP/1.1\r\nContent-Length: 1\r\nContent-Length: 2\r\n\r\n", "<bad>");
        check(REQUEST, "PUT / HTTP/1.1\r\nContent-Length: 1\r\nTransfer-Encoding: chunked\r\n\r\n", "<bad>");
        check(REQUEST, "PUT / HTTP/1.1\r\nContent-Length: 1\r\n 2\r\n\r\n", "<bad>");
        check(REQUEST, "PUT / HTTP/1.1\r\nContent-Length : 1\r\n\r\n", "<bad>");
        check(REQUEST, "PUT / HTTP/1.1\r\nContent-Length: -1\r\n\r\n", "<bad>");
        check(REQUEST, "PUT / HTTP/1.1\r\nContent-Length: 18446744073709551615\r\n\r\n", "<bad>");
        check(REQUEST, "PUT / HTTP/1.1\r\nTransfer-Encoding: gzip\r\n\r\n", "PUT /[Transfer-Encoding=gzip]:<bad>");
        check(REQUEST, "GET / HTTP/1.1\r\nA: 1\rB: 2\r\n\r\n", "<bad>");
        check(REQUEST, "GET / HTTP/1.1\r\nA: 1\x01\r\n\r\n", "<bad>");
        check(REQUEST, CHUNKED "2\nhi\r\n0\r\n\r\n", CHUNKED_HEAD "<bad>");
        check(REQUEST, CHUNKED ";a\r\n", CHUNKED_HEAD "<bad>");
}

static void test_other_protocols_are_refused(void **state) {
        (void)state;
        check(REQUEST, "PURGE / HTTP/1.1\r\n\r\n", "PURGE /:;");
        check(REQUEST, "QUERY / HTTP/1.1\r\n\r\n", "<bad>");
        check(REQUEST, "get / HTTP/1.1\r\n\r\n", "<bad>");
        check(REQUEST, "PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n", "<bad>");
        check(REQUEST, "GET / RTSP/1.0\r\n\r\n", "<bad>");
        check(REQUEST, "GET /\r\n\r\n", "<bad>");
        check(REQUEST, "GET http://\xc3\xa9/ HTTP/1.1\r\n\r\n", "<bad>");
}

static void test_bytes_that_are_not_kept_have_a_limit_too(void **state) {
        (void)state;
        check_endless("GET /", 'a', "<large>");
        check_endless("", '\n', "<large>");
        check_endless("GET ", ' ', "<large>");
        check_endless("GET / HTTP/1.1\r\nA:", ' ', "<large>");
        check_endless(CHUNKED "1;", 'a', CHUNKED_HEAD "<large>");
        check_endless(CHUNKED, '0', CHUNKED_HEAD "<large>");
        check_endless(CHUNKED "0\r\nA: ", 'a', CHUNKED_HEAD "<large>");
}

static void test_an_upgrade_keeps_its_body(void **state) {
        (void)state;
        check(REQUEST, "POST / HTTP/1.1\r\nConnection: Upgrade\r\nUpgrade: tcp\r\n\r\n",
              "POST /[Connection=Upgrade][Upgrade=tcp] upgrade:;");
        check(REQUEST, "POST / HTTP/1.1\r\nConnection: Upgrade\r\nUpgrade: tcp\r\nContent-Length: 2\r\n\r\n{}",
              "POST /[Connection=Upgrade][Upgrade=tcp][Content-Length=2] upgrade:{};");
}

static void test_the_last_byte_of_a_head_is_left(void **state) {
        static const char bytes[] = "HTTP/1.1 101 UPGRADED\r\nConnection: Upgrade\r\nUpgrade: tcp\r\n\r\nearly";
        HttpParser *parser = http_parser_new(HTTP_PARSE_RESPONSE, HEAD_LIMIT);
        HttpParseEvent event;
        size_t used;

        (void)state;
        assert_int_equal(http_parser_feed(parser, bytes, strlen(bytes), &used, &event), 0);
        assert_int_equal(event, HTTP_PARSE_HEAD);
        assert_string_equal(bytes + used, "\nearly");
        assert_true(http_parser_content_length(parser) == UINT64_MAX);
        (void)http_parser_free(parser);
}

static void test_answers_end_as_their_heads_say(void **state) {
        (void)state;
        check(ANSWER, "HTTP/1.1 200 OK\r\n\r\nto the end", "200:to the end.");
        check(ANSWER, "HTTP/1.0 302 Redirect\n\n", "302:.");
        check(ANSWER, "HTTP/1.1 100 Continue\r\n\r\nHTTP/1.1 204\r\n\r\n", "100:;204:;");
        check(ANSWER, "HTTP/1.1 200 OK\r\nContent-Length: 3\r\n\r\nab", "200[Content-Length=3]:ab<cut>");
        check(ANSWER, "HTTP/1.1 200 OK\r\nTransfer-Encoding: chunked\r\n\r\n1\r\na\r\n",
              "200[Transfer-Encoding=chunked]:a<cut>");
        check(ANSWER, "HTTP/1.1 200 OK\r\nA", "<cut>");
        check(ANSWER_TO_HEAD, "HTTP/1.1 200 OK\r\nContent-Length: 3\r\n\r\n", "200[Content-Length=3]:;");
        check(ANSWER_TO_HEAD, "HTTP/1.1 200 OK\r\nTransfer-Encoding: chunked\r\n\r\n",
              "200[Transfer-Encoding=chunked]:;");
}

int main(void) {
        const struct CMUnitTest tests[] = {
                cmocka_unit_test(test_requests_follow_each_other),
                cmocka_unit_test(test_what_old_clients_send_is_accepted),
                cmocka_unit_test(test_ambiguous_framing_is_refused),
                cmocka_unit_test(test_other_protocols_are_refused),
                cmocka_unit_test(test_bytes_that_are_not_kept_have_a_limit_too),
                cmocka_unit_test(test_an_upgrade_keeps_its_body),
                cmocka_unit_test(test_the_last_byte_of_a_head_is_left),
                cmocka_unit_test(test_answers_end_as_their_heads_say),
        };

        return cmocka_run_group_tests(tests, NULL, NULL);
}
