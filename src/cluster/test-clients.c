/* Client certificates: what a read-only one is, what a record says, and how people name one. */
#include <errno.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>

#include <cmocka.h>

#include "cluster/clients.h"
#include "cluster/pem.h"

static Buffer authority, authority_key, request, key;

static int make(void **state) {
        (void)state;
        return authority_make("test", 0, &authority, &authority_key, NULL)
                       ?: authority_make_request(&request, &key, NULL);
}

static int drop(void **state) {
        (void)state;
        buffer_deinit(&authority);
        buffer_deinit(&authority_key);
        buffer_deinit(&request);
        buffer_deinit(&key);
        return 0;
}

static void sign(const Identity *identity, Buffer *ret) {
        const Authority by = {buffer_slice(&authority), buffer_slice(&authority_key)};

        assert_int_equal(authority_sign(&by, buffer_slice(&request), identity, CLIENT_DAY, ret, NULL), 0);
}

/* What a program says that knows nothing of read-only certificates. */
static int verdict_of_openssl(const Buffer *certificate) {
        _cleanup_(X509_freep) X509 *root = pem_read_certificate(buffer_slice(&authority), NULL);
        _cleanup_(X509_freep) X509 *leaf = pem_read_certificate(buffer_slice(certificate), NULL);
        X509_STORE_CTX *context = X509_STORE_CTX_new();
        X509_STORE *trusted = X509_STORE_new();
        int verdict;

        assert_int_equal(X509_STORE_add_cert(trusted, root), 1);
        assert_int_equal(X509_STORE_CTX_init(context, trusted, leaf, NULL), 1);
        (void)X509_verify_cert(context);
        verdict = X509_STORE_CTX_get_error(context);
        X509_STORE_CTX_free(context);
        X509_STORE_free(trusted);
        return verdict;
}

static void test_read_only_certificate_is_refused_by_those_who_do_not_know_it(void **state) {
        _cleanup_buffer_ Buffer full = BUFFER_INIT, limited = BUFFER_INIT, voter = BUFFER_INIT;
        Client first, second;

        (void)state;
        sign(&(Identity){.name = "alice", .role = MACHINE_CLIENT}, &full);
        sign(&(Identity){.name = "alice", .role = MACHINE_CLIENT, .read_only = true}, &limited);
        sign(&(Identity){.name = "m1", .address = "10.0.0.1", .role = MACHINE_VOTER}, &voter);
        assert_int_equal(verdict_of_openssl(&full), X509_V_OK);
        assert_int_equal(verdict_of_openssl(&limited), X509_V_ERR_UNHANDLED_CRITICAL_EXTENSION);
        assert_int_equal(client_read(buffer_slice(&full), &first, NULL), 0);
        assert_int_equal(client_read(buffer_slice(&limited), &second, NULL), 0);
        assert_true(!first.read_only && second.read_only);
        assert_string_equal(first.key, second.key);
        assert_int_equal(client_read(buffer_slice(&voter), &first, NULL), -EINVAL);
}

static int parse(int version, const char *certificate, Slice trusted, WallUsec now, Client *ret) {
        json_auto_t *json = json_pack("{si,ss,si}", "version", version, "certificate", certificate, "seconds", 3600);
        _cleanup_free_ char *text = json_dumps(json, 0);

        return client_parse_record(slice_from(text), trusted, now, ret, NULL);
}

static void test_record_is_judged_by_the_clock_and_the_authority(void **state) {
        _cleanup_buffer_ Buffer made = BUFFER_INIT, other = BUFFER_INIT, other_key = BUFFER_INIT;
        const WallUsec now = clock_wall(), later = now + (WallUsec)(2 * CLIENT_DAY);
        const Slice trusted = buffer_slice(&authority);
        Client client;

        (void)state;
        sign(&(Identity){.name = "alice", .role = MACHINE_CLIENT}, &made);
        assert_int_equal(authority_make("test", 1, &other, &other_key, NULL), 0);
        assert_int_equal(parse(1, text_of(&made), trusted, now, &client), 0);
        assert_int_equal(client.state, CLIENT_STATE_VALID);
        assert_int_equal(client.lifetime, 3600 * USEC_PER_SEC);
        assert_int_equal(parse(1, text_of(&made), trusted, later, &client), 0);
        assert_int_equal(client.state, CLIENT_STATE_EXPIRED);
        assert_int_equal(parse(1, text_of(&made), buffer_slice(&other), now, &client), 0);
        assert_int_equal(client.state, CLIENT_STATE_REPLACED);
        assert_int_equal(parse(2, text_of(&made), trusted, now, &client), -ENOTSUP);
        assert_int_equal(parse(1, "nothing", trusted, now, &client), -EBADMSG);
}

static void test_name_finds_the_one_that_is_not_revoked(void **state) {
        Client items[] = {{.key = "aaaaaaaaaaaa00", .name = "alice", .state = CLIENT_STATE_REVOKED},
                          {.key = "bbbbbbbbbbbb00", .name = "alice"},
                          {.key = "cccccccccccc00", .name = "bob"},
                          {.key = "dddddddddddd00", .name = "bob", .state = CLIENT_STATE_EXPIRED}};
        const Clients clients = {items, ARRAY_SIZE(items)};
        Error error = ERROR_NONE;

        (void)state;
        assert_ptr_equal(clients_find(&clients, "alice", NULL), &items[1]);
        assert_ptr_equal(clients_find(&clients, "dddddddddddd", NULL), &items[3]);
        assert_null(clients_find(&clients, "d", NULL));
        assert_null(clients_find(&clients, "bob", &error));
        assert_non_null(strstr(error.text, "cccccccccccc, dddddddddddd"));
}

int main(void) {
        const struct CMUnitTest tests[] = {
                cmocka_unit_test(test_read_only_certificate_is_refused_by_those_who_do_not_know_it),
                cmocka_unit_test(test_record_is_judged_by_the_clock_and_the_authority),
                cmocka_unit_test(test_name_finds_the_one_that_is_not_revoked),
        };

        return cmocka_run_group_tests(tests, make, drop);
}
