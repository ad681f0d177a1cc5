#include "containers/dockerfile/mount.h"

#include <setjmp.h>
#include <stdarg.h>

#include <cmocka.h>
#include <errno.h>

static RunMount parse(const char *text) {
        RunMount mount = {0};
        Error error = ERROR_NONE;

        if (run_mount_parse(text, &mount, &error) < 0)
                fail_msg("%s: %s", text, error.text);
        return mount;
}

static void test_each_kind(void **state) {
        RunMount mount = parse("target=/src");

        (void)state;
        assert_true(mount.kind == RUN_MOUNT_BIND && !mount.writable && !mount.source && !mount.from);
        run_mount_deinit(&mount);
        mount = parse("type=bind,from=base,source=/a,dst=/b,rw");
        assert_true(mount.writable && str_equals(mount.from, "base") && str_equals(mount.source, "/a"));
        run_mount_deinit(&mount);
        mount = parse("target=/c,type=cache,sharing=locked,uid=5,mode=0700");
        assert_true(mount.kind == RUN_MOUNT_CACHE && mount.writable && mount.sharing == RUN_MOUNT_LOCKED);
        assert_true(str_equals(mount.id, "/c") && mount.uid == 5 && mount.has_mode && mount.mode == 0700);
        run_mount_deinit(&mount);
        mount = parse("type=tmpfs,target=/t,size=1m");
        assert_true(mount.kind == RUN_MOUNT_TMPFS && mount.size == 1024 * 1024);
        run_mount_deinit(&mount);
        mount = parse("type=secret,id=key,required=true");
        assert_true(mount.required && str_equals(mount.target, "/run/secrets/key"));
        run_mount_deinit(&mount);
        mount = parse("type=ssh");
        assert_true(mount.kind == RUN_MOUNT_SSH && str_equals(mount.id, "default") && !mount.target);
        run_mount_deinit(&mount);
        mount = parse("type=secret,id=key,env=KEY");
        assert_true(str_equals(mount.variable, "KEY") && !mount.target);
        run_mount_deinit(&mount);
        mount = parse("Type=Cache,target=/c//,sharing=private,from=base,source=/seed");
        assert_true(mount.sharing == RUN_MOUNT_PRIVATE && str_equals(mount.id, "/c") && mount.from);
        run_mount_deinit(&mount);
        mount = parse("source=a");
        assert_string_equal(mount.target, ".");
        run_mount_deinit(&mount);
}

static void test_what_is_wrong_is_named(void **state) {
        static const char *const cases[][2] = {
                {"type=secret", "needs an id"},         {"type=nosuch,target=/a", "nosuch"},
                {"target=/a,color=red", "color"},       {"target=/a,uid=x", "uid"},
                {"target=/a,rw=perhaps", "perhaps"},    {"target=/a,sharing=private", "sharing="},
                {"type=tmpfs,target=/a,uid=1", "uid="},
        };

        (void)state;
        for (size_t i = 0; i < ARRAY_SIZE(cases); i++) {
                RunMount mount;
                Error error = ERROR_NONE;

                assert_true(run_mount_parse(cases[i][0], &mount, &error) < 0);
                if (!strstr(error.text, cases[i][1]))
                        fail_msg("%s: %s", cases[i][0], error.text);
        }
}

int main(void) {
        const struct CMUnitTest tests[] = {cmocka_unit_test(test_each_kind),
                                           cmocka_unit_test(test_what_is_wrong_is_named)};

        return cmocka_run_group_tests(tests, NULL, NULL);
}
