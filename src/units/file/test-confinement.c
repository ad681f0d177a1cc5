#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "units/file/confinement.h"

/* "LINE:TEXT " of each. */
static void append(const UnitNoteList *notes, Buffer *to) {
        for (size_t i = 0; i < notes->length; i++)
                assert_int_equal(buffer_printf(to, "%u:%s ", notes->items[i].at.line, notes->items[i].text), 0);
}

static void assert_found(const char *text, const char *expected) {
        _cleanup_(unit_note_list_deinit) UnitNoteList sandbox = {0}, others = {0};
        _cleanup_unitfile_ UnitFile file = {0};
        _cleanup_buffer_ Buffer found = BUFFER_INIT;

        assert_int_equal(unitfile_parse(&file, slice_from(text), NULL, NULL), 0);
        assert_int_equal(confinement_find(&file, "Service", &sandbox, &others), 0);
        append(&sandbox, &found);
        assert_int_equal(buffer_append_string(&found, "| "), 0);
        append(&others, &found);
        assert_string_equal(buffer_string(&found), expected);
}

static void test_what_is_in_force_is_named_with_its_line(void **state) {
        (void)state;
        assert_found("[Service]\nDynamicUser=yes\nProtectSystem=strict\nUser=web\nNoNewPrivileges=yes\n",
                     "3:ProtectSystem=strict | 2:DynamicUser=yes ");
        assert_found("[Unit]\nStopWhenUnneeded=true\n[Service]\nFailureAction=reboot\n",
                     "| 2:StopWhenUnneeded=true 4:FailureAction=reboot ");
        assert_found("[Timer]\nDynamicUser=yes\n[X-Fleet]\nPrivateTmp=yes\n", "| "); /* not the unit's own section */
}

static void test_a_value_that_asks_for_nothing_is_none(void **state) {
        (void)state;
        assert_found(
                "[Service]\nDynamicUser=no\nProtectSystem=off\nSystemCallFilter=\nExitType=main\nAppArmorProfile=-x\n",
                "| ");
        assert_found("[Service]\nPrivateTmp=yes\nPrivateTmp=no\nReadOnlyPaths=/a\nReadOnlyPaths=\nReadOnlyPaths=/b\n",
                     "6:ReadOnlyPaths=/b | ");
        assert_found("[Service]\nCapabilityBoundingSet=\n",
                     "2:CapabilityBoundingSet= | "); /* no capability at all: a great deal */
}

int main(void) {
        const struct CMUnitTest tests[] = {
                cmocka_unit_test(test_what_is_in_force_is_named_with_its_line),
                cmocka_unit_test(test_a_value_that_asks_for_nothing_is_none),
        };

        return cmocka_run_group_tests(tests, NULL, NULL);
}
