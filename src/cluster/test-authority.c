#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>

#include <cmocka.h>
#include <errno.h>
#include <openssl/pem.h>
#include <openssl/x509v3.h>
#include <stdio.h>

#include "cluster/rules/authority.h"

static Buffer certificate, key, request, machine_key;

static Authority authority(void) {
        return (Authority){buffer_slice(&certificate), buffer_slice(&key)};
}

static int make(void **state) {
        (void)state;
        return authority_make("a41c3f9e", 0, &certificate, &key, NULL) < 0 ||
               authority_make_request(&request, &machine_key, NULL) < 0;
}

static int drop(void **state) {
        (void)state;
        buffer_deinit(&certificate);
        buffer_deinit(&key);
        buffer_deinit(&request);
        buffer_deinit(&machine_key);
        return 0;
}

static X509 *read_pem(const Buffer *text) {
        BIO *memory = BIO_new_mem_buf(buffer_data(text), (int)buffer_length(text));
        X509 *read = PEM_read_bio_X509(memory, NULL, NULL, NULL);

        BIO_free(memory);
        assert_non_null(read);
        return read;
}

/* OpenSSL's verdict on a certificate that is shown for a purpose at a time. */
static int verify(const Buffer *shown, int purpose, time_t when) {
        X509_STORE *trusted = X509_STORE_new();
        X509_STORE_CTX *context = X509_STORE_CTX_new();
        X509 *root = read_pem(&certificate), *leaf = read_pem(shown);
        int verdict;

        assert_int_equal(X509_STORE_add_cert(trusted, root), 1);
        assert_int_equal(X509_STORE_CTX_init(context, trusted, leaf, NULL), 1);
        assert_int_equal(X509_STORE_CTX_set_purpose(context, purpose), 1);
        X509_STORE_CTX_set_time(context, 0, when);
        (void)X509_verify_cert(context);
        verdict = X509_STORE_CTX_get_error(context);
        X509_free(root);
        X509_free(leaf);
        X509_STORE_CTX_free(context);
        X509_STORE_free(trusted);
        return verdict;
}

static void test_voter_serves_and_asks_whatever_its_clock_says(void **state) {
        static const time_t times[] = {0, 1800000000, (time_t)8000000000};
        const Identity voter = {.name = "m1", .address = "10.0.0.1", .role = MACHINE_VOTER};
        const Authority by = authority();
        _cleanup_buffer_ Buffer made = BUFFER_INIT;
        Identity read;
        X509 *leaf;

        (void)state;
        assert_int_equal(authority_sign(&by, buffer_slice(&request), &voter, 0, &made, NULL), 0);
        for (size_t i = 0; i < ARRAY_SIZE(times); i++) {
                assert_int_equal(verify(&made, X509_PURPOSE_SSL_SERVER, times[i]), X509_V_OK);
                assert_int_equal(verify(&made, X509_PURPOSE_SSL_CLIENT, times[i]), X509_V_OK);
        }
        leaf = read_pem(&made);
        assert_int_equal(X509_check_host(leaf, AUTHORITY_VOTER_HOST, 0, X509_CHECK_FLAG_NEVER_CHECK_SUBJECT, NULL), 1);
        assert_int_equal(X509_check_host(leaf, "m1", 0, X509_CHECK_FLAG_NEVER_CHECK_SUBJECT, NULL), 1);
        assert_int_equal(X509_check_ip_asc(leaf, "10.0.0.1", 0), 1);
        assert_int_equal(X509_check_ca(leaf), 0);
        X509_free(leaf);
        assert_int_equal(identity_read(buffer_slice(&made), &read, NULL), 0);
        assert_string_equal(read.name, "m1");
        assert_string_equal(read.address, "10.0.0.1");
        assert_int_equal(read.role, MACHINE_VOTER);
}

static void test_worker_is_told_from_voters_by_its_names(void **state) {
        const Identity worker = {.name = "w1", .address = "fd00::1", .role = MACHINE_WORKER};
        const Authority by = authority();
        _cleanup_buffer_ Buffer made = BUFFER_INIT;
        char name[80];
        Identity read;
        X509 *leaf;

        (void)state;
        assert_int_equal(authority_sign(&by, buffer_slice(&request), &worker, 0, &made, NULL), 0);
        assert_int_equal(verify(&made, X509_PURPOSE_SSL_SERVER, 0), X509_V_OK);
        leaf = read_pem(&made);
        assert_int_equal(X509_check_host(leaf, AUTHORITY_VOTER_HOST, 0, X509_CHECK_FLAG_NEVER_CHECK_SUBJECT, NULL), 0);
        assert_true(X509_NAME_get_text_by_NID(X509_get_subject_name(leaf), NID_commonName, name, sizeof(name)) > 0);
        assert_string_equal(name, "w1.worker");
        X509_free(leaf);
        assert_int_equal(identity_read(buffer_slice(&made), &read, NULL), 0);
        assert_string_equal(read.name, "w1");
        assert_string_equal(read.address, "fd00::1");
        assert_int_equal(read.role, MACHINE_WORKER);
}

static void test_client_serves_nothing_is_no_voter_and_ends(void **state) {
        const Identity client = {.name = "laptop", .role = MACHINE_CLIENT};
        const Authority by = authority();
        _cleanup_buffer_ Buffer made = BUFFER_INIT;
        time_t now = time(NULL);
        X509 *leaf;

        (void)state;
        assert_int_equal(authority_sign(&by, buffer_slice(&request), &client, 3600 * USEC_PER_SEC, &made, NULL), 0);
        assert_int_equal(verify(&made, X509_PURPOSE_SSL_CLIENT, now), X509_V_OK);
        assert_int_equal(verify(&made, X509_PURPOSE_SSL_CLIENT, now + 3700), X509_V_ERR_CERT_HAS_EXPIRED);
        assert_int_equal(verify(&made, X509_PURPOSE_SSL_SERVER, now), X509_V_ERR_INVALID_PURPOSE);
        leaf = read_pem(&made);
        assert_int_equal(X509_check_host(leaf, AUTHORITY_VOTER_HOST, 0, X509_CHECK_FLAG_NEVER_CHECK_SUBJECT, NULL), 0);
        X509_free(leaf);
}

static void test_unsuitable_names_and_addresses_are_not_signed(void **state) {
        static const char *const names[] = {"", "-a", "a-", "a.b", "localhost", "a,DNS:b", "voter.faering", "a b", "ä"};
        static const char *const addresses[] = {"",    "127.0.0.1", "0.0.0.0", "224.0.0.1",
                                                "::1", "fe80::1",   "m1",      "10.0.0.1,DNS:x"};
        const Authority by = authority();
        _cleanup_buffer_ Buffer made = BUFFER_INIT;

        (void)state;
        for (size_t i = 0; i < ARRAY_SIZE(names); i++) {
                Identity identity = {.address = "10.0.0.1"};

                (void)snprintf(identity.name, sizeof(identity.name), "%s", names[i]);
                assert_int_equal(authority_sign(&by, buffer_slice(&request), &identity, 0, &made, NULL), -EINVAL);
        }
        for (size_t i = 0; i < ARRAY_SIZE(addresses); i++) {
                Identity identity = {.name = "m1"};

                (void)snprintf(identity.address, sizeof(identity.address), "%s", addresses[i]);
                assert_int_equal(authority_sign(&by, buffer_slice(&request), &identity, 0, &made, NULL), -EINVAL);
        }
        assert_int_equal(buffer_length(&made), 0);
}

static void test_only_a_request_of_a_key_that_its_sender_has_is_signed(void **state) {
        const Identity voter = {.name = "m1", .address = "10.0.0.1"};
        const Authority by = authority();
        _cleanup_buffer_ Buffer made = BUFFER_INIT;
        X509_REQ *unsigned_request = X509_REQ_new();
        EVP_PKEY *other = EVP_EC_gen("P-384");
        BIO *text = BIO_new(BIO_s_mem());
        char *pem;
        long length;

        (void)state;
        assert_int_equal(authority_sign(&by, slice_from("hello"), &voter, 0, &made, NULL), -EINVAL);
        assert_int_equal(authority_sign(&by, by.certificate, &voter, 0, &made, NULL), -EINVAL);
        assert_int_equal(X509_REQ_set_pubkey(unsigned_request, other), 1);
        assert_true(X509_REQ_sign(unsigned_request, other, EVP_sha256()) > 0);
        assert_int_equal(PEM_write_bio_X509_REQ(text, unsigned_request), 1);
        length = BIO_get_mem_data(text, &pem);
        assert_int_equal(authority_sign(&by, (Slice){pem, (size_t)length}, &voter, 0, &made, NULL), -EINVAL);
        BIO_free(text);
        X509_REQ_free(unsigned_request);
        EVP_PKEY_free(other);
}

static void test_another_authority_signs_the_same_machine_again(void **state) {
        const Identity worker = {.name = "w1", .address = "10.0.0.9", .role = MACHINE_WORKER};
        _cleanup_buffer_ Buffer made = BUFFER_INIT, again = BUFFER_INIT, next = BUFFER_INIT, next_key = BUFFER_INIT;
        char digest[KEY_DIGEST_MAX], digest_again[KEY_DIGEST_MAX];
        const Authority by = authority();
        Authority then;
        Identity read;

        (void)state;
        assert_int_equal(authority_make("a41c3f9e", 7, &next, &next_key, NULL), 0);
        then = (Authority){buffer_slice(&next), buffer_slice(&next_key)};
        assert_int_equal(authority_sign(&by, buffer_slice(&request), &worker, 0, &made, NULL), 0);
        assert_int_equal(authority_sign_again(&then, buffer_slice(&made), &worker, &again, NULL), 0);
        assert_int_equal(identity_read(buffer_slice(&again), &read, NULL), 0);
        assert_string_equal(read.name, "w1");
        assert_int_equal(read.role, MACHINE_WORKER);
        assert_int_not_equal(verify(&again, X509_PURPOSE_SSL_CLIENT, 0), X509_V_OK);
        assert_true(authority_trusts(then.certificate, buffer_slice(&again)));
        assert_false(authority_trusts(by.certificate, buffer_slice(&again)));
        assert_int_equal(authority_generation_of(buffer_slice(&made)), 0);
        assert_int_equal(authority_generation_of(buffer_slice(&again)), 7);
        assert_int_equal(authority_key_digest(buffer_slice(&made), digest, NULL), 0);
        assert_int_equal(authority_key_digest(buffer_slice(&again), digest_again, NULL), 0);
        assert_string_equal(digest, digest_again);
}

static void test_of_several_authorities_the_one_with_the_key_signs(void **state) {
        const Identity voter = {.name = "m1", .address = "10.0.0.1"};
        _cleanup_buffer_ Buffer both = BUFFER_INIT, next_key = BUFFER_INIT, made = BUFFER_INIT;
        char name[MACHINE_NAME_MAX + 1];
        Generations generations;
        Authority by;

        (void)state;
        assert_int_equal(authority_make("a41c3f9e", 2, &both, &next_key, NULL), 0);
        assert_false(authority_has_key(buffer_slice(&both), buffer_slice(&key)));
        (void)buffer_append(&both, buffer_data(&certificate), buffer_length(&certificate));
        assert_true(authority_has_key(buffer_slice(&both), buffer_slice(&key)));
        assert_true(authority_has_key(buffer_slice(&both), buffer_slice(&next_key)));
        assert_int_equal(authority_read_name(buffer_slice(&both), name, NULL), 0);
        assert_string_equal(name, "a41c3f9e");
        generations = authority_generations(buffer_slice(&both));
        assert_int_equal(generations.count, 2);
        assert_int_equal(generations.lowest, 0);
        assert_int_equal(generations.highest, 2);
        assert_int_equal(authority_generations(slice_from("hello")).count, 0);
        by = (Authority){buffer_slice(&both), buffer_slice(&key)};
        assert_int_equal(authority_sign(&by, buffer_slice(&request), &voter, 0, &made, NULL), 0);
        assert_int_equal(verify(&made, X509_PURPOSE_SSL_SERVER, 0), X509_V_OK);
        assert_true(authority_trusts(buffer_slice(&both), buffer_slice(&made)));
        by.key = buffer_slice(&machine_key);
        assert_int_equal(authority_sign(&by, buffer_slice(&request), &voter, 0, &made, NULL), -EINVAL);
}

static void test_only_a_valid_full_name_gets_into_the_certificate(void **state) {
        static const char *const hosts[][2] = {
                {"w1.example.org", "w1.example.org"}, {"voter.faering", ""}, {"a.b,DNS:voter.faering", ""}, {"", ""}};
        const Authority by = authority();

        (void)state;
        for (size_t i = 0; i < ARRAY_SIZE(hosts); i++) {
                Identity worker = {.name = "w1", .address = "10.0.0.9", .role = MACHINE_WORKER}, read;
                _cleanup_buffer_ Buffer made = BUFFER_INIT;
                X509 *leaf;

                (void)snprintf(worker.host, sizeof(worker.host), "%s", hosts[i][0]);
                assert_int_equal(authority_sign(&by, buffer_slice(&request), &worker, 0, &made, NULL), 0);
                assert_int_equal(identity_read(buffer_slice(&made), &read, NULL), 0);
                assert_string_equal(read.host, hosts[i][1]);
                leaf = read_pem(&made);
                assert_int_equal(X509_check_host(leaf, AUTHORITY_VOTER_HOST, 0, 0, NULL), 0);
                X509_free(leaf);
        }
}

static void test_signature_fits_one_text_and_one_key(void **state) {
        const Identity voter = {.name = "m1", .address = "10.0.0.1"};
        _cleanup_buffer_ Buffer made = BUFFER_INIT, signature = BUFFER_INIT;
        const Authority by = authority();
        const Slice text = slice_from("hello");

        (void)state;
        assert_int_equal(authority_sign(&by, buffer_slice(&request), &voter, 0, &made, NULL), 0);
        assert_int_equal(authority_sign_text(buffer_slice(&machine_key), text, &signature, NULL), 0);
        assert_true(authority_verify_text(buffer_slice(&made), text, buffer_slice(&signature)));
        assert_false(authority_verify_text(buffer_slice(&made), slice_from("hallo"), buffer_slice(&signature)));
        assert_false(authority_verify_text(by.certificate, text, buffer_slice(&signature)));
        assert_false(authority_verify_text(buffer_slice(&made), text, slice_from("")));
        assert_false(authority_verify_text(buffer_slice(&made), text, slice_from("xyz")));
}

static void test_sealed_key_is_read_by_its_receiver_only(void **state) {
        const Identity one = {.name = "m1", .address = "10.0.0.1"}, two = {.name = "m2", .address = "10.0.0.2"};
        _cleanup_buffer_ Buffer first = BUFFER_INIT, second = BUFFER_INIT, second_request = BUFFER_INIT,
                                second_key = BUFFER_INIT;
        _cleanup_buffer_ Buffer sealed = BUFFER_INIT, text = BUFFER_INIT;
        const Authority by = authority();

        (void)state;
        assert_int_equal(authority_make_request(&second_request, &second_key, NULL), 0);
        assert_int_equal(authority_sign(&by, buffer_slice(&request), &one, 0, &first, NULL), 0);
        assert_int_equal(authority_sign(&by, buffer_slice(&second_request), &two, 0, &second, NULL), 0);
        assert_int_equal(authority_seal(buffer_slice(&first), slice_from("secret"), &sealed, NULL), 0);
        assert_null(strstr(buffer_string(&sealed), "secret"));
        assert_int_equal(
                authority_unseal(buffer_slice(&second), buffer_slice(&second_key), buffer_slice(&sealed), &text, NULL),
                -EINVAL);
        assert_int_equal(
                authority_unseal(buffer_slice(&first), buffer_slice(&machine_key), buffer_slice(&sealed), &text, NULL),
                0);
        assert_string_equal(buffer_string(&text), "secret");
}

/* Otherwise whoever stands between could add an authority of his own behind the right one, which is public. */
static void test_only_the_certificate_of_the_token_is_taken(void **state) {
        _cleanup_buffer_ Buffer other = BUFFER_INIT, other_key = BUFFER_INIT, both = BUFFER_INIT, picked = BUFFER_INIT;
        uint8_t fingerprint[TOKEN_PART];

        (void)state;
        assert_int_equal(authority_make("a41c3f9e", 0, &other, &other_key, NULL), 0);
        assert_int_equal(authority_fingerprint(buffer_slice(&certificate), fingerprint, NULL), 0);
        (void)buffer_append(&both, buffer_data(&certificate), buffer_length(&certificate));
        (void)buffer_append(&both, buffer_data(&other), buffer_length(&other));
        assert_int_equal(authority_pick(buffer_slice(&both), fingerprint, &picked), 0);
        assert_string_equal(buffer_string(&picked), buffer_string(&certificate));
        assert_int_equal(authority_pick(buffer_slice(&other), fingerprint, &picked), -EPERM);
        assert_int_equal(authority_pick(slice_from("hello"), fingerprint, &picked), -EPERM);
}

static void test_authority_is_known_by_name_and_fingerprint(void **state) {
        _cleanup_buffer_ Buffer other = BUFFER_INIT, other_key = BUFFER_INIT;
        uint8_t one[TOKEN_PART], two[TOKEN_PART];
        char name[MACHINE_NAME_MAX + 1];
        Error error = ERROR_NONE;

        (void)state;
        assert_int_equal(authority_make("a41c3f9e", 0, &other, &other_key, NULL), 0);
        assert_int_equal(authority_fingerprint(buffer_slice(&certificate), one, NULL), 0);
        assert_int_equal(authority_fingerprint(buffer_slice(&other), two, NULL), 0);
        assert_memory_not_equal(one, two, TOKEN_PART);
        assert_int_equal(authority_read_name(buffer_slice(&certificate), name, NULL), 0);
        assert_string_equal(name, "a41c3f9e");
        assert_int_equal(authority_fingerprint(buffer_slice(&key), one, &error), -EINVAL);
        assert_non_null(strstr(error.text, "not a certificate"));
}

/* Each machine makes it for itself: what one has signed the others accept. */
static void test_all_who_know_the_secret_have_the_same_authority(void **state) {
        static const uint8_t secret[TOKEN_PART] = {1, 2, 3}, another[TOKEN_PART] = {1, 2, 4};
        const Identity voter = {.name = "m1", .address = "10.0.0.1", .role = MACHINE_VOTER};
        _cleanup_buffer_ Buffer mine = BUFFER_INIT, my_key = BUFFER_INIT, theirs = BUFFER_INIT, their_key = BUFFER_INIT;
        _cleanup_buffer_ Buffer made = BUFFER_INIT;
        X509 *leaf, *root;
        Authority by;

        (void)state;
        assert_int_equal(authority_derive(secret, &mine, &my_key, NULL), 0);
        assert_int_equal(authority_derive(secret, &theirs, &their_key, NULL), 0);
        by = (Authority){buffer_slice(&theirs), buffer_slice(&their_key)};
        assert_int_equal(authority_sign(&by, buffer_slice(&request), &voter, 0, &made, NULL), 0);
        leaf = read_pem(&made);
        root = read_pem(&mine);
        assert_int_equal(X509_check_issued(root, leaf), X509_V_OK);
        assert_int_equal(X509_verify(leaf, X509_get0_pubkey(root)), 1);
        X509_free(leaf);
        X509_free(root);
        (void)buffer_append(&mine, buffer_data(&certificate), buffer_length(&certificate));
        assert_true(authority_is_derived(buffer_slice(&mine), secret));
        assert_false(authority_is_derived(buffer_slice(&mine), another));
        assert_false(authority_is_derived(buffer_slice(&certificate), secret));
        assert_true(authority_is_provisional(buffer_slice(&mine)));
        assert_false(authority_is_provisional(buffer_slice(&certificate)));
}

int main(void) {
        const struct CMUnitTest tests[] = {
                cmocka_unit_test(test_voter_serves_and_asks_whatever_its_clock_says),
                cmocka_unit_test(test_worker_is_told_from_voters_by_its_names),
                cmocka_unit_test(test_client_serves_nothing_is_no_voter_and_ends),
                cmocka_unit_test(test_unsuitable_names_and_addresses_are_not_signed),
                cmocka_unit_test(test_only_a_request_of_a_key_that_its_sender_has_is_signed),
                cmocka_unit_test(test_another_authority_signs_the_same_machine_again),
                cmocka_unit_test(test_of_several_authorities_the_one_with_the_key_signs),
                cmocka_unit_test(test_only_a_valid_full_name_gets_into_the_certificate),
                cmocka_unit_test(test_signature_fits_one_text_and_one_key),
                cmocka_unit_test(test_sealed_key_is_read_by_its_receiver_only),
                cmocka_unit_test(test_only_the_certificate_of_the_token_is_taken),
                cmocka_unit_test(test_authority_is_known_by_name_and_fingerprint),
                cmocka_unit_test(test_all_who_know_the_secret_have_the_same_authority),
        };

        return cmocka_run_group_tests(tests, make, drop);
}
