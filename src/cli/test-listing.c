/* Listings to the byte. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>

#include <cmocka.h>

#include "cli/listing.h"
#include "cli/test-capture.h"

static void write_mark(const Cell *cell) {
        cell_put(cell, json_is_true(cell->value) ? cell->userdata : "");
}

static const Column columns[] = {
        {"NAME", .key = "name"}, {"ID", .key = "name", .is_hidden = true},
        {"N", .key = "n"},       {"ON", .key = "on", .write = write_mark, .empty = ""},
        {"TAGS", .key = "tags"}, {0},
};

static void check(Listing listing, const char *expected) {
        json_auto_t *rows =
                json_pack("[{ss,si,sb,s[ss]},{ss}]", "name", "größer", "n", 0, "on", 1, "tags", "a", "b", "name", "x");
        Capture out;
        int code;

        listing.columns = columns;
        listing.userdata = "*";
        capture_begin(&out, stdout);
        code = listing_print(&listing, rows);
        assert_string_equal(capture_end(&out), expected);
        assert_int_equal(code, 0);
}

static void test_cells_and_legend(void **state) {
        (void)state;
        check((Listing){.empty = "-"}, "NAME    N  ON  TAGS\ngrößer  0  *   a, b\nx       -      -\n");
        check((Listing){.no_legend = true}, "größer  0  *  a, b\nx             \n");
        check((Listing){.most = 2}, "NAME    N  ON  TAGS\n… and 2 more\n");
}

static void test_styles_of_old_programs(void **state) {
        (void)state;
        check((Listing){.style = TABLE_TABS, .empty = "-"}, "NAME\tN\tON\tTAGS\ngrößer\t0\t*\ta, b\nx\t-\t\t-\n");
        check((Listing){.style = TABLE_WIDE, .no_legend = true, .empty = "-"},
              "größer    0         *         a, b\nx         -                   -\n");
}

static void test_json_keeps_its_style(void **state) {
        json_auto_t *json = json_pack("{si,si}", "b", 1, "a", 2);
        Capture out;

        (void)state;
        capture_begin(&out, stdout);
        (void)cli_print_json(json, JSON_COMPACT);
        (void)cli_print_json_new(json_incref(json), JSON_INDENT(2) | JSON_SORT_KEYS);
        assert_string_equal(capture_end(&out), "{\"b\":1,\"a\":2}\n{\n  \"a\": 2,\n  \"b\": 1\n}\n");
}

int main(void) {
        const struct CMUnitTest tests[] = {
                cmocka_unit_test(test_cells_and_legend),
                cmocka_unit_test(test_styles_of_old_programs),
                cmocka_unit_test(test_json_keeps_its_style),
        };

        return cmocka_run_group_tests(tests, NULL, NULL);
}
