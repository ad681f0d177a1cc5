/* What unit files ask of the container engine. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "fleet/unit/container-use.h"

static void test_usual_unit(void **state) {
        _cleanup_container_use_ ContainerUse use = {0};

        (void)state;
        assert_int_equal(container_use_read("[Unit]\nRequires=a.service docker.service\n[Service]\n"
                                            "Environment=TAG=2\n"
                                            "ExecStartPre=-docker rm -f web-%i\n"
                                            "ExecStartPre=/usr/bin/docker image pull -q web:${TAG}\n"
                                            "ExecStart=docker run -it -p 80:80 --name=web-%i web --name other\n",
                                            "web@7.service", &use),
                         0);
        assert_true(use.any && use.attaches && use.pulls && use.requires_engine && !use.ignores_pull);
        assert_string_equal(use.pulled, "web:2");
        assert_int_equal(use.names.length, 1);
        assert_string_equal(use.names.items[0], "web-7");
}

static void test_which_commands_stay_with_a_container(void **state) {
        static const struct {
                const char *line;
                bool attaches, ignores_pull;
        } cases[] = {
                {"ExecStart=docker start -a db", true, false},
                {"ExecStart=faering containers run db", true, false},
                {"ExecStart=/bin/sh -c 'cd /srv && exec docker run db'", true, false},
                {"ExecStart=/bin/sh -c 'docker pull db || true; docker run db'", true, true},
                {"ExecStartPre=-docker pull db", false, true},
                {"ExecStartPre=docker run --rm db migrate", false, false},
                {"ExecStart=docker start db", false, false},
                {"ExecStart=docker run -itd db", false, false},
                {"ExecStart=docker run --detach db", false, false},
                {"ExecStart=docker -H tcp://other run db", false, false},
                {"ExecStart=podman run db", false, false},
                {"ExecStart=/bin/echo docker run db", false, false},
        };

        (void)state;
        for (size_t i = 0; i < ARRAY_SIZE(cases); i++) {
                _cleanup_free_ char *text = str_printf("[Service]\n%s\n", cases[i].line);
                _cleanup_container_use_ ContainerUse use = {0};

                assert_int_equal(container_use_read(text, "db.service", &use), 0);
                if (use.attaches != cases[i].attaches || use.ignores_pull != cases[i].ignores_pull)
                        fail_msg("%s", cases[i].line);
        }
}

int main(void) {
        const struct CMUnitTest tests[] = {
                cmocka_unit_test(test_usual_unit),
                cmocka_unit_test(test_which_commands_stay_with_a_container),
        };

        return cmocka_run_group_tests(tests, NULL, NULL);
}
