#include "host/update/rules/manifest.h"

#include <errno.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>

#include <cmocka.h>

#include <openssl/evp.h>

#include "base/encode.h"

#define SUM "00112233445566778899aabbccddeeff00112233445566778899aabbccddeeff"
#define REST "architecture x86_64\ndate 2026-12-24T10:00:00Z\nusr 70 " SUM "\nefi 15 " SUM "\n"
#define BODY "faering-manifest 1\nversion 7\nneeds 5\n" REST

static void sign(Buffer *text, uint8_t *ret_public) {
        EVP_PKEY *key = EVP_PKEY_Q_keygen(NULL, NULL, "ED25519");
        EVP_MD_CTX *context = EVP_MD_CTX_new();
        uint8_t signature[64];
        size_t length = sizeof(signature);

        assert_int_equal(EVP_DigestSignInit(context, NULL, NULL, NULL, key), 1);
        assert_int_equal(EVP_DigestSign(context, signature, &length, (const uint8_t *)BODY, strlen(BODY)), 1);
        assert_int_equal(EVP_PKEY_get_raw_public_key(key, ret_public, &(size_t){MANIFEST_KEY_BYTES}), 1);
        (void)buffer_append_string(text, BODY "signature ");
        (void)encode_base64(text, BASE64_STANDARD, signature, length);
        EVP_MD_CTX_free(context);
        EVP_PKEY_free(key);
}

static void test_every_byte_is_signed_and_what_follows_is_not_read(_unused_ void **state) {
        _cleanup_buffer_ Buffer text = BUFFER_INIT;
        ManifestKeys keys = {.length = 1};
        Slice body;

        sign(&text, keys.items[0]);
        (void)buffer_append_string(&text, "\nversion 9\n");
        assert_int_equal(update_manifest_verify(buffer_slice(&text), &keys, &body, NULL), 0);
        assert_true(slice_equals(body, slice_from(BODY)));
        for (size_t i = 0; i < strlen(BODY); i++) {
                text.memory[i] ^= 1;
                assert_int_equal(update_manifest_verify(buffer_slice(&text), &keys, &body, NULL), -EKEYREJECTED);
                text.memory[i] ^= 1;
        }
}

static void test_unknown_lines_are_ignored_and_unknown_formats_named(_unused_ void **state) {
        Error error = ERROR_NONE;
        Manifest manifest;

        assert_int_equal(update_manifest_parse(slice_from(BODY "notes none\n"), &manifest, NULL), 0);
        assert_string_equal(manifest.files[1].name, "faering_7.efi");
        assert_int_equal(manifest.files[1].size, 15);
        assert_int_equal(manifest.needs, 5);
        assert_int_equal(update_manifest_parse(slice_from("faering-manifest 2\n"), &manifest, &error),
                         -EPROTONOSUPPORT);
        assert_non_null(strstr(error.text, "faering-manifest 2"));
}

static void test_ambiguous_manifests_are_refused(_unused_ void **state) {
        static const char *const cases[] = {"", BODY "version 8\n", "faering-manifest 1\nversion 7\nneeds 7\n" REST,
                                            "faering-manifest 1\nversion 07\nneeds 0\n" REST};
        Manifest manifest;

        for (size_t i = 0; i < ARRAY_SIZE(cases); i++)
                assert_int_equal(update_manifest_parse(slice_from(cases[i]), &manifest, NULL), -EBADMSG);
}

int main(void) {
        const struct CMUnitTest tests[] = {
                cmocka_unit_test(test_every_byte_is_signed_and_what_follows_is_not_read),
                cmocka_unit_test(test_unknown_lines_are_ignored_and_unknown_formats_named),
                cmocka_unit_test(test_ambiguous_manifests_are_refused),
        };

        return cmocka_run_group_tests(tests, NULL, NULL);
}
