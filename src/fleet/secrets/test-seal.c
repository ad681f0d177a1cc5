/* Sealed values, and which keys open the record of the keys. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>
#include <errno.h>

#include "fleet/secrets/store.h"

#define SAMPLE_KEYS "1\n000102030405060708090a0b0c0d0e0f101112131415161718191a1b1c1d1e1f\n"

/* Made after docs/formats/sealed-files.md by another implementation: SAMPLE_KEYS for a CA whose key file says "theCAskey". */
static const char sample_record[] =
        "{\"format\":1,\"keys\":[\"2e39a05b54cfa5d5\"],\"sealed\":\"1.e12032a61429b67b.AAAAAAAAAAAAAAAAGTRaKvTprZAb1bJ"
        "ywN_ffQXp54LP7jlle5sqcz1D4p9uuSLoXeAC0Wy7OF6e4ATnosUA_eB5zU-gfBK_I0vVtJC6AvypZpCcmi_sBmtp_MPGHOMLrtH"
        "9WiaNyis__cDsYO8lmSsH-q0mMfRQ71Uff9EmOPfpqP7gwBlTU_hZgEl12vyJ4ZGuIaCQRqhv4fn0satv4SE7pRSwj6mQIxA3G8_"
        "rnlzPd-fZXQ6pfxq-YBZUrXAh_eo1IqBEFkuiWNNplm78hUKE84gx-Fi1cpLi61dWHc6v1X8THmdk9QyGaioaklYXPoVCH3fUodZ"
        "LLWSGD7QrgZiOJw6IYawmJDmyaQ5ngOk6sAHlWgmx_tRRKgAK7R7Q\"}";

static void test_a_value_opens_only_unchanged_in_its_place_and_with_its_key(void **state) {
        const Keyring ring = {{seal_key_make(), seal_key_make()}, 2}, other = {{seal_key_make()}, 1};
        _cleanup_buffer_ Buffer sealed = BUFFER_INIT, clear = BUFFER_INIT;

        (void)state;
        assert_int_equal(seal(&ring.keys[1], "/a", slice_from("secret"), &sealed), 0);
        assert_true(seal_is_by(&ring.keys[1], buffer_text(&sealed)));
        assert_false(seal_is_by(&ring.keys[0], buffer_text(&sealed)));
        assert_int_equal(unseal(&ring, "/b", buffer_text(&sealed), &clear, NULL), -EBADMSG);
        assert_int_equal(unseal(&other, "/a", buffer_text(&sealed), &clear, NULL), -ENOKEY);
        for (size_t i = 0; i + 1 < buffer_length(&sealed); i++) { /* the last digit has spare bits */
                buffer_data(&sealed)[i] ^= 1;
                assert_true(unseal(&ring, "/a", buffer_text(&sealed), &clear, NULL) < 0);
                buffer_data(&sealed)[i] ^= 1;
                assert_true(unseal(&ring, "/a", (Slice){buffer_data(&sealed), i}, &clear, NULL) < 0);
        }
        assert_int_equal(unseal(&ring, "/a", buffer_text(&sealed), &clear, NULL), 0);
        assert_string_equal(buffer_string(&clear), "secret");
}

static void test_sealed_values_show_neither_equality_nor_exact_length(void **state) {
        _cleanup_buffer_ Buffer first = BUFFER_INIT, again = BUFFER_INIT, longer = BUFFER_INIT;
        const SealKey key = seal_key_make();

        (void)state;
        assert_int_equal(seal(&key, "/a", slice_from("a"), &first), 0);
        assert_int_equal(seal(&key, "/a", slice_from("a"), &again), 0);
        assert_int_equal(seal(&key, "/a", slice_from("a much longer password"), &longer), 0);
        assert_false(slice_equals(buffer_text(&first), buffer_text(&again)));
        assert_int_equal(buffer_length(&first), buffer_length(&longer));
}

static void test_the_record_opens_with_the_ca_or_with_a_disk(void **state) {
        (void)state;
        assert_true(secret_store_record_opens(slice_from(sample_record), "", "the CAs\r\nkey\n"));
        assert_true(secret_store_record_opens(slice_from(sample_record), "", "\xef\xbb\xbftheCAskey"));
        assert_true(secret_store_record_opens(slice_from(sample_record), SAMPLE_KEYS, "another CA"));
        assert_false(secret_store_record_opens(slice_from(sample_record), "", "another CA"));
        assert_false(secret_store_record_opens(slice_from(sample_record), "1\n", ""));
}

static void test_later_formats_are_refused_by_name(void **state) {
        _cleanup_buffer_ Buffer text = BUFFER_INIT;
        Error error = ERROR_NONE;
        Keyring ring = {0};

        (void)state;
        assert_int_equal(keyring_read(slice_from("2\nnew"), &ring, &error), -ENOTSUP);
        assert_non_null(strstr(error.text, "format 2"));
        assert_int_equal(unseal(&ring, "/a", slice_from("7.new"), &text, &error), -ENOTSUP);
        assert_non_null(strstr(error.text, "format 7"));
        assert_int_equal(keyring_read(slice_from("1\n00"), &ring, NULL), -EBADMSG);
        assert_int_equal(keyring_read(slice_from(SAMPLE_KEYS), &ring, NULL), 0);
        assert_int_equal(keyring_write(&ring, &text), 0);
        assert_string_equal(buffer_string(&text), SAMPLE_KEYS);
}

int main(void) {
        const struct CMUnitTest tests[] = {
                cmocka_unit_test(test_a_value_opens_only_unchanged_in_its_place_and_with_its_key),
                cmocka_unit_test(test_sealed_values_show_neither_equality_nor_exact_length),
                cmocka_unit_test(test_the_record_opens_with_the_ca_or_with_a_disk),
                cmocka_unit_test(test_later_formats_are_refused_by_name),
        };

        return cmocka_run_group_tests(tests, NULL, NULL);
}
