/* Who may use the keys through which programs are run on all machines. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include <cmocka.h>

#include "store/api/test-api.h"

static GuardOrigin origin;

static GuardOrigin give_origin(HttpRequest *request) {
        (void)request;
        return origin;
}

static void write_mode(Fixture *fixture, const char *mode) {
        const Command command = {
                .kind = COMMAND_SET, .path = slice_from(GUARD_MODE_PATH), .value = slice_from(mode), .time = 1};

        assert_int_equal(tree_apply(&fixture->fake.tree, &command, NULL, NULL), 0);
}

/* A cluster with some keys of fleet's and one of somebody else's. */
static int set_up_keys(void **state) {
        Fixture *fixture;

        (void)set_up(state);
        fixture = *state;
        fixture->api.origin = give_origin;
        origin = GUARD_TRUSTED;
        exchange(fixture, "PUT /v2/keys/_coreos.com/fleet/job/x?value=secret" END, 201, "secret");
        exchange(fixture, "PUT /v2/keys/_coreos.com/other?value=open" END, 201, "open");
        exchange(fixture, "PUT /v2/keys/app/a?value=1" END, 201, "1");
        return 0;
}

static void refused(Fixture *fixture, const char *request) {
        exchange(fixture, request, 401, "is reserved for the machines of this cluster");
}

static void refused_to_worker(Fixture *fixture, const char *request) {
        exchange(fixture, request, 401, "is a worker: run this on one of them");
        exchange(fixture, request, 401, "\"refusal\":\"worker\"");
}

static void without_secret(Fixture *fixture, const char *request, const char *text) {
        _cleanup_buffer_ Buffer answer = BUFFER_INIT;
        _cleanup_close_ int fd = send_request(fixture, request);
        const char *got = receive(fixture, fd, &answer);

        if (!strstr(got, text) || strstr(got, "secret") || strstr(got, "/_coreos.com/fleet"))
                fail_msg("wanted '%s' and nothing of fleet's, got: %s", text, got);
}

static void test_a_stranger_reaches_no_guarded_key(void **state) {
        Fixture *fixture = *state;

        write_mode(fixture, "closed");
        origin = GUARD_STRANGER;
        refused(fixture, "GET /v2/keys/_coreos.com/fleet/job/x" END);
        refused(fixture, "GET /v2/keys/_coreos.com/fleet?recursive=true&quorum=true" END);
        refused(fixture, "GET /v2/keys/_coreos.com/fleet?recursive=true&wait=true&waitIndex=1" END);
        refused(fixture, "PUT /v2/keys/_coreos.com/fleet/job/y?value=1" END);
        refused(fixture, "POST /v2/keys/_faering?value=1" END);
        refused(fixture, "DELETE /v2/keys/_coreos.com/fleet?recursive=true" END);
        exchange(fixture, "PUT /v2/keys/app/b?value=2" END, 201, "app/b");
        exchange(fixture, "GET /v2/keys/_coreos.com/fleet-of-others" END, 404, "Key not found"); /* another name */
}

static Worker worker;

static Worker give_worker(const HttpRequest *request) {
        (void)request;
        return worker;
}

static void test_a_worker_writes_only_what_is_about_itself(void **state) {
        Fixture *fixture = *state;

        exchange(fixture, "PUT /v2/keys/_faering/workers/w1?value=abc+key1+10.0.0.9" END, 201, "w1");
        exchange(fixture, "PUT /v2/keys/_faering/workers/w2?value=abcd+key2+10.0.0.8" END, 201, "w2");
        write_mode(fixture, "closed");
        fixture->api.worker = give_worker;
        worker = (Worker){slice_from("w1"), "key0"}; /* an earlier machine of that name */
        exchange(fixture, "GET /v2/keys/app/b" END, 403, "any more");
        worker.key = "key1";
        exchange(fixture, "GET /v2/keys/_coreos.com/fleet/job/x" END, 200, "secret");
        exchange(fixture, "PUT /v2/keys/app/b?value=2" END, 201, "app/b");
        exchange(fixture, "PUT /v2/keys/_coreos.com/fleet/machines/abc/object?value=1" END, 201, "object");
        exchange(fixture, "PUT /v2/keys/_coreos.com/fleet/states/abc/x.service?value=1" END, 201, "x.service");
        exchange(fixture, "DELETE /v2/keys/_coreos.com/fleet/states/abc?recursive=true" END, 200, "delete");
        exchange(fixture, "PUT /v2/keys/_faering/renewal/machines/w1?value=1" END, 201, "w1");
        refused_to_worker(fixture, "PUT /v2/keys/_faering/renewal/machines/w2?value=1" END);
        refused_to_worker(fixture, "PUT /v2/keys/_coreos.com/fleet/job/x?value=mine" END);
        refused_to_worker(fixture, "PUT /v2/keys/_coreos.com/fleet/machines/abcd/object?value=1" END);
        refused_to_worker(fixture, "PUT /v2/keys/_coreos.com/fleet/schedule/abc/x?value=1" END);
        refused_to_worker(fixture, "DELETE /v2/keys/_coreos.com?recursive=true" END);
        refused_to_worker(fixture, "PUT /v2/keys/_faering/workers/w1?value=abcd" END);
        refused_to_worker(fixture, "DELETE /v2/keys/_faering/workers/w2" END);
        refused_to_worker(fixture, "POST /v2/keys/_faering/tokens?value=voter" END);
        exchange(fixture, "PUT /v2/auth/enable" END, 401, "changed by the machines of this cluster only");
        exchange(fixture, "PUT /faering/v1/guard" END, 401, "may read its security mode");
        /* one that asks for somebody who is less than the worker itself */
        origin = GUARD_STRANGER;
        refused(fixture, "GET /v2/keys/_coreos.com/fleet/job/x" END);
        origin = GUARD_TRUSTED;
        exchange(fixture, "DELETE /v2/keys/_faering/workers/w1" END, 200, "delete");
        exchange(fixture, "GET /v2/keys/app/b" END, 403, "w1 does not belong to this cluster any more");
        worker = (Worker){slice_from("../workers/w2"), "key2"};
        exchange(fixture, "GET /v2/keys/app/b" END, 403, "any more");
}

static void test_a_directory_above_is_no_way_round(void **state) {
        Fixture *fixture = *state;

        write_mode(fixture, "closed");
        origin = GUARD_STRANGER;
        refused(fixture, "PUT /v2/keys/_coreos.com?dir=true&ttl=1&prevExist=true" END);
        refused(fixture, "DELETE /v2/keys/_coreos.com?recursive=true" END);
        without_secret(fixture, "GET /v2/keys/_coreos.com?recursive=true" END, "/_coreos.com/other");
        without_secret(fixture, "GET /v2/keys/_coreos.com" END, "/_coreos.com/other");
        without_secret(fixture, "GET /v2/keys/?recursive=true" END, "/app/a");
        exchange(fixture, "POST /v2/keys/_coreos.com?value=1" END, 201, "/_coreos.com/0000");
        exchange(fixture, "DELETE /v2/keys/?recursive=true" END, 400, "Root is read only");
}

static void test_watches_above_pass_over_guarded_events(void **state) {
        Fixture *fixture = *state;
        int fd;

        write_mode(fixture, "closed");
        origin = GUARD_STRANGER;
        /* the first event of the history is fleet's */
        without_secret(fixture, "GET /v2/keys/_coreos.com?recursive=true&wait=true&waitIndex=1" END,
                       "/_coreos.com/other");
        fd = send_request(fixture, "GET /v2/keys/_coreos.com?recursive=true&wait=true" END);
        origin = GUARD_TRUSTED;
        exchange(fixture, "PUT /v2/keys/_coreos.com/fleet/job/z?value=secret" END, 201, "secret");
        exchange(fixture, "PUT /v2/keys/_coreos.com/more?value=2" END, 201, "more");
        {
                _cleanup_buffer_ Buffer answer = BUFFER_INIT;
                const char *got = receive(fixture, fd, &answer);

                assert_non_null(strstr(got, "/_coreos.com/more"));
                assert_null(strstr(got, "secret"));
        }
        (void)close(fd);
}

static void test_machines_pass_where_the_cluster_began_without_tls(void **state) {
        Fixture *fixture = *state;

        write_mode(fixture, "machines");
        origin = GUARD_MACHINE;
        exchange(fixture, "GET /v2/keys/_coreos.com/fleet/job/x" END, 200, "secret");
        origin = GUARD_STRANGER;
        refused(fixture, "GET /v2/keys/_coreos.com/fleet/job/x" END);
        origin = GUARD_TRUSTED;
        exchange(fixture, "GET /faering/v1/guard" END, 200,
                 "\"visitors\":[{\"address\":\"unix\",\"key\":\"/_coreos.com/fleet/job/x\"");
        write_mode(fixture, "closed");
        origin = GUARD_MACHINE;
        refused(fixture, "GET /v2/keys/_coreos.com/fleet/job/x" END);
}

static void test_an_earlier_cluster_stays_open_until_it_is_closed(void **state) {
        Fixture *fixture = *state;

        origin = GUARD_STRANGER;
        exchange(fixture, "GET /v2/keys/_coreos.com/fleet/job/x" END, 200, "secret");
        exchange(fixture, "PUT /faering/v1/guard HTTP/1.1\r\nHost: x\r\nContent-Length: 6\r\n\r\nclosed", 401,
                 "may read its security mode");
        origin = GUARD_TRUSTED;
        exchange(fixture, "PUT /faering/v1/guard HTTP/1.1\r\nHost: x\r\nContent-Length: 6\r\n\r\nclosed", 200,
                 "\"mode\":\"closed\"");
        exchange(fixture, "PUT /faering/v1/guard HTTP/1.1\r\nHost: x\r\nContent-Length: 8\r\n\r\nmachines", 200,
                 "\"mode\":\"closed\"");
        exchange(fixture, "PUT /faering/v1/guard HTTP/1.1\r\nHost: x\r\nContent-Length: 4\r\n\r\nopen", 400, "must be");
        origin = GUARD_STRANGER;
        refused(fixture, "GET /v2/keys/_coreos.com/fleet/job/x" END);
}

static void test_another_prefix_of_fleet_is_guarded_too(void **state) {
        Fixture *fixture = *state;

        write_mode(fixture, "closed");
        exchange(fixture, "PUT /v2/keys/mine/fleet/job/x?value=secret" END, 201, "secret");
        exchange(fixture, "PUT /v2/keys" FLEET_PREFIXES_KEY "/a?value=%2Fmine%2Ffleet%2F" END, 201, "mine");
        exchange(fixture, "PUT /v2/keys" FLEET_PREFIXES_KEY "/b?value=%2F" END, 201,
                 "guarded"); /* all keys: passed over */
        origin = GUARD_STRANGER;
        refused(fixture, "GET /v2/keys/mine/fleet/job/x" END);
        without_secret(fixture, "GET /v2/keys/?recursive=true" END, "/mine");
        exchange(fixture, "GET /v2/keys/app/a" END, 200, "1");
}

static void test_members_and_users_are_changed_by_machines_only(void **state) {
        Fixture *fixture = *state;

        write_mode(fixture, "closed");
        origin = GUARD_STRANGER;
        exchange(fixture, "DELETE /v2/members/1" END, 401, "changed by the machines of this cluster only");
        exchange(fixture, "PUT /v2/auth/enable" END, 401, "changed by the machines of this cluster only");
        exchange(fixture, "GET /v2/members" END, 200, "members");
}

static void test_a_proxy_can_only_take_rights_away(void **state) {
        Fixture *fixture = *state;

        write_mode(fixture, "closed");
        refused(fixture, "GET /v2/keys/_faering/x" HOST "X-Faering-Origin: stranger\r\n\r\n");
        origin = GUARD_STRANGER;
        refused(fixture, "GET /v2/keys/_faering/x" HOST "X-Faering-Origin: trusted\r\n\r\n");
}

static void backup(Fixture *fixture, const char *with, const char *without) {
        _cleanup_buffer_ Buffer answer = BUFFER_INIT;
        _cleanup_close_ int fd = send_request(fixture, "GET /faering/v1/backup?quorum=true" END);
        const char *got = receive(fixture, fd, &answer);
        size_t length = buffer_length(&answer);

        assert_non_null(strstr(got, "HTTP/1.1 200 "));
        if (!memmem(got, length, with, strlen(with)) || memmem(got, length, without, strlen(without)))
                fail_msg("wanted '%s' and no '%s'", with, without);
}

static void test_a_backup_has_passwords_for_voters_only(void **state) {
        const Command user = {
                .kind = COMMAND_SET, .path = slice_from("/2/users/u"), .value = slice_from("hash"), .time = 1};
        const Command on = {
                .kind = COMMAND_SET, .path = slice_from("/2/enabled"), .value = slice_from("true"), .time = 1};
        Fixture *fixture = *state;

        write_mode(fixture, "machines");
        assert_int_equal(tree_apply(&fixture->fake.tree, &user, NULL, NULL), 0);
        backup(fixture, "hash", "X-Faering-Omitted");
        backup(fixture, "secret", "X-Faering-Omitted");
        origin = GUARD_MACHINE;
        backup(fixture, "X-Faering-Omitted: users", "hash");
        backup(fixture, "secret", "hash");
        assert_int_equal(tree_apply(&fixture->fake.tree, &on, NULL, NULL), 0);
        exchange(fixture, "GET /faering/v1/backup" END, 401, "only its voters may copy all keys");
        origin = GUARD_STRANGER;
        exchange(fixture, "GET /faering/v1/backup" END, 401, "Only the machines of this cluster");
}

int main(void) {
        const struct CMUnitTest tests[] = {
                cmocka_unit_test_setup_teardown(test_a_stranger_reaches_no_guarded_key, set_up_keys, tear_down),
                cmocka_unit_test_setup_teardown(test_a_worker_writes_only_what_is_about_itself, set_up_keys, tear_down),
                cmocka_unit_test_setup_teardown(test_a_directory_above_is_no_way_round, set_up_keys, tear_down),
                cmocka_unit_test_setup_teardown(test_watches_above_pass_over_guarded_events, set_up_keys, tear_down),
                cmocka_unit_test_setup_teardown(test_machines_pass_where_the_cluster_began_without_tls, set_up_keys,
                                                tear_down),
                cmocka_unit_test_setup_teardown(test_an_earlier_cluster_stays_open_until_it_is_closed, set_up_keys,
                                                tear_down),
                cmocka_unit_test_setup_teardown(test_another_prefix_of_fleet_is_guarded_too, set_up_keys, tear_down),
                cmocka_unit_test_setup_teardown(test_a_backup_has_passwords_for_voters_only, set_up_keys, tear_down),
                cmocka_unit_test_setup_teardown(test_members_and_users_are_changed_by_machines_only, set_up_keys,
                                                tear_down),
                cmocka_unit_test_setup_teardown(test_a_proxy_can_only_take_rights_away, set_up_keys, tear_down),
        };

        return cmocka_run_group_tests(tests, NULL, NULL);
}
