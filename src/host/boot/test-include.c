#include <errno.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stdio.h>

#include <cmocka.h>

#include "host/boot/config/multipart.h"
#include "host/boot/config/parts.h"
#include "host/boot/include.h"
#include "host/boot/sources/fake-fetch.h"

static void test_included_texts_come_in_order(void **state) {
        FakePage pages[] = {{"http://m/a", 200, "#cloud-config\nhostname: a\n", 0},
                            {"http://m/b", 200, "#include\nhttp://m/c\n", 0},
                            {"http://m/c", 200, "#!/bin/sh\n", 0},
                            {0}};
        static const char text[] = "#include\n# a comment\nhttp://m/a\n\nhttp://m/none\nhttp://m/b\n";
        _cleanup_buffer_ Buffer whole = BUFFER_INIT;
        _cleanup_string_list_ StringList problems = {0};
        _cleanup_multipart_ Multipart parts = {0};
        FakeFetch fetch;

        (void)state;
        fake_fetch_init(&fetch, pages);
        assert_int_equal(include_expand(slice_from(text), &fetch.base, &whole, &problems, &problems, NULL), 0);
        assert_int_equal(problems.length, 1);
        assert_non_null(strstr(problems.items[0], "http://m/none answered 404"));
        assert_int_equal(multipart_split(buffer_slice(&whole), &parts, NULL), 0);
        assert_int_equal(parts.length, 2);
        assert_string_equal(buffer_string(&parts.parts[0].text), pages[0].body);
        assert_string_equal(buffer_string(&parts.parts[1].text), pages[2].body);
}

static void test_parts_keep_their_headers(void **state) {
        FakePage pages[] = {{"http://m/a", 200, "#!/bin/sh\n", 0}, {0}};
        static const char text[] = "#cloud-config-archive\n- '#include-once http://m/a'\n"
                                   "- {content: 'hostname: a', filename: b, Merge-Type: list(append)}\n";
        _cleanup_buffer_ Buffer whole = BUFFER_INIT;
        _cleanup_string_list_ StringList warnings = {0};
        _cleanup_parts_ Parts parts = {0};
        FakeFetch fetch;

        (void)state;
        fake_fetch_init(&fetch, pages);
        assert_int_equal(include_expand(slice_from(text), &fetch.base, &whole, NULL, &warnings, NULL), 0);
        assert_non_null(strstr(warnings.items[0], "fetched at every boot"));
        assert_int_equal(parts_split(buffer_slice(&whole), &parts, NULL), 0);
        assert_int_equal(parts.items[0].kind, USER_DATA_SCRIPT);
        assert_int_equal(parts.items[1].kind, USER_DATA_CLOUD_CONFIG);
        assert_string_equal(parts.items[1].filename, "b");
        assert_string_equal(parts.items[1].merge, "list(append)");
}

static void test_texts_that_include_each_other_are_refused(void **state) {
        FakePage pages[] = {{"http://m/a", 200, "#include\nhttp://m/a\n", 0}, {0}};
        _cleanup_buffer_ Buffer whole = BUFFER_INIT;
        _cleanup_string_list_ StringList problems = {0};
        FakeFetch fetch;

        (void)state;
        fake_fetch_init(&fetch, pages);
        assert_int_equal(include_expand(slice_from(pages[0].body), &fetch.base, &whole, &problems, &problems, NULL),
                         -EMSGSIZE);
        assert_int_equal(include_expand(slice_from("#cloud-config\n"), &fetch.base, &whole, &problems, &problems, NULL),
                         0);
}

int main(void) {
        const struct CMUnitTest tests[] = {
                cmocka_unit_test(test_included_texts_come_in_order),
                cmocka_unit_test(test_parts_keep_their_headers),
                cmocka_unit_test(test_texts_that_include_each_other_are_refused),
        };

        return cmocka_run_group_tests(tests, NULL, NULL);
}
