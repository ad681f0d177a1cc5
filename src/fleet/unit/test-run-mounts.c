/* The spellings of mounts that lint must find, and those that it must leave alone. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "fleet/unit/lint.h"
#include "fleet/unit/run-mounts.h"

static void assert_finds(const char *lines, const char *expected) {
        _cleanup_free_ char *text = str_printf("[Service]\nExecStart=%s\n", lines);
        _cleanup_run_mounts_ RunMounts mounts = {0};
        _cleanup_buffer_ Buffer found = BUFFER_INIT;
        _cleanup_unitfile_ UnitFile file = {0};

        assert_int_equal(unitfile_parse(&file, slice_from(text), NULL, NULL), 0);
        assert_int_equal(run_mounts_find(&file, &mounts), 0);
        for (size_t i = 0; i < mounts.sources.length; i++)
                (void)buffer_printf(&found, "%s%s", i ? " " : "", mounts.sources.items[i]);
        if (!str_equals(buffer_string(&found), expected))
                fail_msg("%s: found \"%s\", expected \"%s\"", lines, buffer_string(&found), expected);
}

static void test_each_spelling_is_found(void **state) {
        static const char *const lines[] = {
                "docker run -v aa:/d img",
                "docker run -vaa:/d img",
                "docker run -v=aa:/d img",
                "docker run -itv aa:/d:z img",
                "docker run --volume aa:/d:ro img",
                "docker run --rm --volume=aa:/d img",
                "docker run --name v -p 80:80 -e A=b --init -v \"aa:/d\" img",
                "docker run --mount source=aa,target=/d img",
                "docker run --mount=type=volume,dst=/d,src=aa img",
                "docker run --mount 'Type=Volume,\"Source=aa\",target=/d' img",
                "-/usr/bin/docker -H unix:///x container run \\\n  -v aa:/d \\\n  img",
                "faering containers run -v aa:/d img",
                "/usr/bin/env A=b podman run -v aa:/d img",
                "/bin/sh -ec 'docker pull img && exec docker run $OPTIONS -v aa:/d img'",
                "/bin/bash -c \"sleep 1;docker run -v aa:/d img\"",
                "docker start -a x\nExecStartPre=docker create -v aa:/d img",
                "docker run $MOUNTS img\nEnvironment=\"MOUNTS=-v aa:/d\"",
                "docker run -v ${NAME}:/d img\nEnvironment=NAME=bb NAME=aa",
        };

        (void)state;
        for (size_t i = 0; i < ARRAY_SIZE(lines); i++)
                assert_finds(lines[i], "aa");
        assert_finds("docker run -v /srv//db/:/d -v db-%i:/e -v /srv/db:/f -v ${DIR}/x:/g img",
                     "/srv/db db-%i ${DIR}/x");
        assert_finds("docker run --mount type=bind,src=/etc/letsencrypt,dst=/d,readonly=false img", "/etc/letsencrypt");
}

static void test_what_is_not_data_is_left_alone(void **state) {
        static const char *const lines[] = {
                "docker run -v /data img",
                "docker run -v /srv/www:/d:ro,z img",
                "docker run --mount type=bind,src=/srv/www,dst=/d,ro img",
                "docker run --mount type=tmpfs,dst=/d --mount dst=/e img",
                "docker run -v /var/run/docker.sock:/s -v /etc/localtime:/l -v /:/host -v %t/x:/x img",
                "docker run -v /srv/nginx.conf:/etc/nginx.conf img",
                "docker run img program -v aa:/d",
                "docker run -e -v img",
                "docker exec x program -v aa:/d",
                "docker run -v",
                "docker run -v 'aa:/d",
        };

        (void)state;
        for (size_t i = 0; i < ARRAY_SIZE(lines); i++)
                assert_finds(lines[i], "");
}

static size_t count_warnings(const char *keys) {
        _cleanup_free_ char *text =
                str_printf("[Service]\nExecStart=/bin/docker run -v /srv/%%i/db:/d img\n[X-Fleet]\n%s\n", keys);
        _cleanup_lint_report_ LintReport report = {0};

        assert_int_equal(lint_unit("db@1.service", slice_from(text), NULL, &report), 0);
        assert_int_equal(lint_report_count(&report, LINT_ERROR), 0);
        return lint_report_count(&report, LINT_WARNING);
}

static void test_only_data_that_can_be_lost_is_warned_of(void **state) {
        (void)state;
        assert_int_equal(count_warnings(""), 1);
        assert_int_equal(count_warnings("MachineOf=a.service"), 1);
        assert_int_equal(count_warnings("Volume=other"), 1);
        assert_int_equal(count_warnings("Volume=/srv/%i"), 0);
        assert_int_equal(count_warnings("MachineID=12345678"), 0);
        assert_int_equal(count_warnings("Global=true"), 0);
}

int main(void) {
        const struct CMUnitTest tests[] = {
                cmocka_unit_test(test_each_spelling_is_found),
                cmocka_unit_test(test_what_is_not_data_is_left_alone),
                cmocka_unit_test(test_only_data_that_can_be_lost_is_warned_of),
        };

        return cmocka_run_group_tests(tests, NULL, NULL);
}
