/* The two forms of a bundle, and what is refused. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>
#include <errno.h>

#include "fleet/secrets/bundle.h"

/* The text has ' for ". */
static int pack(const char *entries, Buffer *to, Error *error) {
        _cleanup_free_ char *json = str_printf("{'format':1,'files':[%s]}", entries);

        for (char *at = json; (at = strchr(at, '\''));)
                *at = '"';
        return bundle_pack(slice_from(json), to, error);
}

static void test_order_and_defaults_do_not_change_the_packed_form(void **state) {
        _cleanup_buffer_ Buffer one = BUFFER_INIT, other = BUFFER_INIT, json = BUFFER_INIT;

        (void)state;
        assert_int_equal(
                pack("{'path':'a-b','data':''},{'path':'a/l','link':'/x'},{'path':'a','directory':true}", &one, NULL),
                0);
        assert_int_equal(pack("{'path':'a','directory':true,'mode':493},{'path':'a/l','link':'/x'},"
                              "{'path':'a-b','data':'','mode':420,'uid':0}",
                              &other, NULL),
                         0);
        assert_true(slice_equals(buffer_text(&one), buffer_text(&other)));
        assert_int_equal(bundle_write_json(buffer_text(&one), &json, NULL), 0);
        assert_string_equal(
                buffer_string(&json),
                "{\"format\":1,\"files\":[{\"path\":\"a\",\"mode\":493,\"uid\":0,\"gid\":0,\"directory\":true},"
                "{\"path\":\"a/l\",\"link\":\"/"
                "x\"},{\"path\":\"a-b\",\"mode\":420,\"uid\":0,\"gid\":0,\"data\":\"\"}]}");
}

static void test_bad_entries_are_refused_without_showing_content(void **state) {
        static const char *const cases[][2] = {
                {"{'path':'/a','data':''}", "relative path"},
                {"{'path':'a/../../b','data':''}", "relative path"},
                {"{'path':'a//b','data':''}", "relative path"},
                {"{'path':'.','directory':true}", "relative path"},
                {"{'path':'','data':''}", "needs a path"},
                {"{'path':'l','link':'..'},{'path':'l.x','data':''},{'path':'l/x','data':''}",
                 "below a file or a link"},
                {"{'path':'a','data':''},{'path':'a/b/c','data':''}", "below a file or a link"},
                {"{'path':'a','data':''},{'path':'a','directory':true}", "twice"},
                {"{'path':'a','link':''}", "link target"},
                {"{'path':'a'}", "exactly one"},
                {"{'path':'a','data':'','link':'b'}", "exactly one"},
                {"{'path':'a','data':'SECRET!'}", "not base64"},
                {"{'path':'a','data':'SECRET", "not JSON"},
                {"{'path':'a','data':'','mode':4096}", "out of range"},
                {"{'path':'a','data':'','uid':-1}", "out of range"},
                {"{'path':'a','data':'','gid':4294967295}", "out of range"},
                {"{'path':'a','data':'','owner':'SECRET'}", "owner"},
        };

        (void)state;
        for (size_t i = 0; i < ARRAY_SIZE(cases); i++) {
                _cleanup_buffer_ Buffer packed = BUFFER_INIT;
                Error error = ERROR_NONE;

                if (pack(cases[i][0], &packed, &error) != -EINVAL || !strstr(error.text, cases[i][1]) ||
                    strstr(error.text, "SECRET"))
                        fail_msg("%s: %s", cases[i][0], error.text);
        }
}

static int pack_many(size_t count, int digits, size_t bytes_of_first) {
        _cleanup_buffer_ Buffer entries = BUFFER_INIT, packed = BUFFER_INIT;

        (void)buffer_append_string(&entries, "{'path':'first','data':'");
        for (size_t i = 0; i < bytes_of_first / 3; i++)
                (void)buffer_append_string(&entries, "AAAA");
        (void)buffer_printf(&entries, "%s'}", (const char *[]){"", "AA==", "AAA="}[bytes_of_first % 3]);
        for (size_t i = 1; i < count; i++)
                (void)buffer_printf(&entries, ",{'path':'%0*zu','data':''}", digits, i);
        return pack(buffer_string(&entries), &packed, NULL);
}

static void test_limits(void **state) {
        (void)state;
        assert_int_equal(pack_many(BUNDLE_ENTRIES_MAX, 1, BUNDLE_BYTES_MAX), 0);
        assert_int_equal(pack_many(BUNDLE_ENTRIES_MAX + 1, 1, 0), -EFBIG);
        assert_int_equal(pack_many(1, 1, BUNDLE_BYTES_MAX + 1), -EFBIG);
        assert_int_equal(pack_many(BUNDLE_ENTRIES_MAX, 250, 0), -EFBIG);
}

static void test_a_later_format_is_refused_by_name(void **state) {
        _cleanup_buffer_ Buffer to = BUFFER_INIT;
        Error error = ERROR_NONE;

        (void)state;
        assert_int_equal(bundle_pack(slice_from("{\"format\":2}"), &to, &error), -ENOTSUP);
        assert_non_null(strstr(error.text, "format 2"));
        assert_int_equal(bundle_write_json((Slice){"\3\0\0\0\0", 5}, &to, &error), -ENOTSUP);
        assert_non_null(strstr(error.text, "format 3"));
}

int main(void) {
        const struct CMUnitTest tests[] = {
                cmocka_unit_test(test_order_and_defaults_do_not_change_the_packed_form),
                cmocka_unit_test(test_bad_entries_are_refused_without_showing_content),
                cmocka_unit_test(test_limits),
                cmocka_unit_test(test_a_later_format_is_refused_by_name),
        };

        return cmocka_run_group_tests(tests, NULL, NULL);
}
