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

static int note_image(void *found, const char *image, const char *platform) {
        return buffer_printf(found, "%s(%s)", image, platform);
}

static void test_only_images_that_are_spelled_out_are_found(void **state) {
        static const struct {
                const char *lines, *images;
        } cases[] = {
                {"ExecStartPre=docker pull a:1\nExecStart=docker run -e A=$A --rm b:%i sleep", "a:1()b:7()"},
                {"ExecStart=docker run --platform linux/arm64 db", "db(linux/arm64)"},
                {"Environment=IMAGE=db:2\nExecStart=docker run ${IMAGE} sleep", "db:2()"},
                {"ExecStart=/bin/sh -c 'docker pull a; exec docker run b'", "a()b()"},
                {"ExecStart=docker run --rm $IMAGE sleep", ""},
                {"ExecStart=docker run db:${TAG}", ""},
                {"ExecStart=docker run db:%H", ""},
                {"ExecStart=/bin/sh -c 'docker run -e A=$(cat file) db'", ""},
                {"ExecStartPre=docker build -t db /srv\nExecStart=docker run db", ""},
                {"ExecStart=podman run db", ""},
                {"ExecStart=docker start -a db", ""},
        };

        (void)state;
        for (size_t i = 0; i < ARRAY_SIZE(cases); i++) {
                _cleanup_free_ char *text = str_printf("[Service]\n%s\n", cases[i].lines);
                _cleanup_buffer_ Buffer found = BUFFER_INIT;

                assert_int_equal(container_images_find(text, "db@7.service", note_image, &found), 0);
                assert_string_equal(buffer_string(&found), cases[i].images);
        }
}

int main(void) {
        const struct CMUnitTest tests[] = {
                cmocka_unit_test(test_usual_unit),
                cmocka_unit_test(test_only_images_that_are_spelled_out_are_found),
                cmocka_unit_test(test_which_commands_stay_with_a_container),
        };

        return cmocka_run_group_tests(tests, NULL, NULL);
}
