/* Which programs a unit needs on its machine. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "fleet/unit/programs.h"

static void test_only_programs_that_must_be_there_are_needed(void **state) {
        static const char *const cases[][2] = {
                {"ExecStart=/opt/app", " /opt/app"},
                {"ExecStartPre=-docker rm -f a\nExecStart=docker run a\nExecStop=docker rm a", " docker"},
                {"ExecStartPre=/bin/mkdir -p /srv/a\nExecStart=@/opt/app app", " /bin/mkdir /opt/app"},
                {"ExecStartPre=/bin/sh -c 'echo a >/a'\nExecStart=/usr/bin/docker run a", " /bin/sh /usr/bin/docker"},
                {"ExecStart=/bin/sh -c 'exec docker run a'", " /bin/sh docker"},
                {"ExecStart=-/opt/app", ""},
                {"ExecStart=/opt/app\nExecStartPre=curl -o /opt/app http://a/app", " curl"},
                {"ExecStartPre=/opt/setup\nExecStart=nginx", " /opt/setup"},
                {"ExecStartPre=apt-get install -y docker.io\nExecStart=docker run a", " apt-get"},
                {"ExecStartPre=docker run -v /opt:/to installer\nExecStart=/opt/app", " docker"},
                {"ExecStart=/opt/%i/app", ""},
                {"ExecStart=/opt/old\nExecStart=\nExecStart=/opt/new", " /opt/new"},
                {"RootDirectory=/srv/root\nExecStart=/app", ""},
        };

        (void)state;
        for (size_t i = 0; i < ARRAY_SIZE(cases); i++) {
                _cleanup_free_ char *text = str_printf("[Service]\n%s\n", cases[i][0]);
                _cleanup_unit_programs_ UnitPrograms programs = {0};
                _cleanup_buffer_ Buffer needed = BUFFER_INIT;
                _cleanup_unitfile_ UnitFile file = {0};

                assert_int_equal(unitfile_parse(&file, slice_from(text), NULL, NULL), 0);
                assert_int_equal(unit_programs_find(&file, &programs), 0);
                for (size_t k = 0; k < programs.needed.length; k++)
                        assert_int_equal(buffer_printf(&needed, " %s", programs.needed.items[k]), 0);
                assert_string_equal(buffer_string(&needed), cases[i][1]);
        }
}

int main(void) {
        const struct CMUnitTest tests[] = {cmocka_unit_test(test_only_programs_that_must_be_there_are_needed)};

        return cmocka_run_group_tests(tests, NULL, NULL);
}
