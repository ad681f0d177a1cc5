/* The answers in these tests have the forms of HAProxy 2.6 and 3.0, with fewer fields. */
#include <errno.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "fleet/entrance/rules/open-requests.h"

#define HEAD                                                                                                           \
        "# "                                                                                                           \
        "pxname,svname,qcur,qmax,scur,smax,slim,stot,bin,bout,dreq,dresp,ereq,econ,eresp,wretr,wredis,status,weight\n"
#define ROW(backend, server, sessions, status)                                                                         \
        backend "," server ",0,0," #sessions ",3,,3,38,51,,0,,0,0,0,0," status ",1\n"
#define SESSION(frontend, server, timers)                                                                              \
        "0x55: proto=tcpv4 fe=" frontend " be=a.test: srv=" server " ts=00 age=2h3m " timers "\n"
#define QUESTION "7 10.0.0.1 80 443"

static bool is_in_use(const char *stats, bool is_current, const char *sessions) {
        json_auto_t *uses = json_object();

        assert_int_equal(haproxy_count_uses(stats, is_current, uses), 0);
        haproxy_discount_tunnels(sessions, uses);
        return haproxy_is_in_use(uses, QUESTION);
}

static void test_only_requests_at_the_instance_count(void **state) {
        (void)state;
        assert_false(is_in_use(HEAD ROW("a.test:", "10.0.0.1:80", 0, "MAINT") ROW("a.test:", "10.0.0.11:80", 4, "UP")
                                       ROW("b.test:", "10.0.0.1:8080", 4, "UP"),
                               true, ""));
        assert_true(is_in_use(HEAD ROW("a.test:", "10.0.0.1:80-checked", 1, "MAINT")
                                      ROW("a.test:", "10.0.0.1:80", 0, "MAINT"),
                              true, ""));
        assert_true(is_in_use(HEAD ROW("a.test:-tls", "10.0.0.1:443-proxy", 1, "MAINT"), true, ""));
}

static void test_only_the_current_worker_sends_new_requests(void **state) {
        (void)state;
        assert_true(is_in_use(HEAD ROW("a.test:", "10.0.0.1:80", 0, "no check"), true, ""));
        assert_false(is_in_use(HEAD ROW("a.test:", "10.0.0.1:80", 0, "no check"), false, ""));
        assert_true(is_in_use(HEAD ROW("a.test:", "10.0.0.1:80", 1, "no check"), false, ""));
}

static void test_websockets_do_not_count_but_tcp_connections_do(void **state) {
        static const char one[] = HEAD ROW("a.test:", "10.0.0.1:80", 1, "MAINT");

        (void)state;
        assert_false(
                is_in_use(one, true, SESSION("entrance", "10.0.0.1:80", "rq[f=8c48000h,an=00h,rx=23h59m,wx=,ax=]")));
        assert_false(is_in_use(one, true, SESSION("entrance", "10.0.0.1:80", "scb=[8,1011h,fd=22,rex=1d,wex=]")));
        assert_true(is_in_use(one, true, SESSION("entrance", "10.0.0.1:80", "rp[f=80400000h,an=14h,rx=9m59s] exp=0s")));
        assert_true(is_in_use(one, true, SESSION(":2222", "10.0.0.1:80", "rq[rx=23h59m]")));
        assert_true(is_in_use(one, true, SESSION("entrance", "10.0.0.2:80", "rq[rx=23h59m]")));
        assert_true(is_in_use(HEAD ROW("a.test:", "10.0.0.1:80", 2, "MAINT"), true,
                              SESSION("entrance", "10.0.0.1:80", "rq[rx=23h59m]")));
}

static void test_silence_is_no_answer(void **state) {
        _cleanup_string_list_ StringList workers = {0};
        json_auto_t *uses = json_object();

        (void)state;
        assert_int_equal(haproxy_count_uses("", true, uses), -EBADMSG);
        assert_int_equal(haproxy_count_uses("", false, uses), -EBADMSG);
        assert_int_equal(haproxy_list_old_workers("", &workers), -EBADMSG);
}

static void test_a_worker_that_has_ended_has_no_requests(void **state) {
        (void)state;
        assert_false(is_in_use("Can't connect to the target CLI!\n", false, ""));
        assert_false(is_in_use("Can't find the target PID matching the prefix '@!9'\n", false, ""));
}

static void test_old_workers_are_listed(void **state) {
        _cleanup_string_list_ StringList workers = {0};

        (void)state;
        assert_int_equal(haproxy_list_old_workers("#<PID> <type>\n1 master\n# workers\n4 worker\n# old workers\n"
                                                  "3 worker\n22 worker\n# programs\n5 other\n\n",
                                                  &workers),
                         0);
        assert_int_equal(workers.length, 2);
        assert_string_equal(workers.items[0], "3");
        assert_string_equal(workers.items[1], "22");
}

int main(void) {
        const struct CMUnitTest tests[] = {
                cmocka_unit_test(test_only_requests_at_the_instance_count),
                cmocka_unit_test(test_only_the_current_worker_sends_new_requests),
                cmocka_unit_test(test_websockets_do_not_count_but_tcp_connections_do),
                cmocka_unit_test(test_silence_is_no_answer),
                cmocka_unit_test(test_a_worker_that_has_ended_has_no_requests),
                cmocka_unit_test(test_old_workers_are_listed),
        };

        return cmocka_run_group_tests(tests, NULL, NULL);
}
