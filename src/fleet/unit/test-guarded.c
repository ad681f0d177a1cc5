/* Which unit files may have RecoverAfter=. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "base/util.h"
#include "fleet/unit/validate.h"

#define RUN "/usr/bin/docker run --network cluster:%n "

/* `refusal` NULL: the file is taken. */
static void expect(const char *name, const char *command, const char *keys, const char *refusal) {
        _cleanup_free_ char *text = str_printf(
                "[Service]\nExecStart=%s\n[X-Fleet]\nRecoverAfter=1min\nNetwork=shop db\n%s\n", command, keys);
        _cleanup_unitfile_ UnitFile file = {0};
        Error error = ERROR_NONE;
        int r;

        assert_int_equal(unitfile_parse(&file, slice_from(text), NULL, NULL), 0);
        r = unit_validate_keys(&file, name, &error);
        if (refusal ? r == 0 || !strstr(error.text, refusal) : r < 0)
                fail_msg("%s with %s: \"%s\"", command, keys, error.text);
}

static void test_container_in_its_own_place_is_taken(_unused_ void **state) {
        expect("db.service", RUN "-v rows:/rows -v /etc/localtime:/etc/localtime:ro -p 80:80 db", "Volume=rows", NULL);
        expect("db.service", "/usr/bin/docker run --net=cluster:db.service --cap-add NET_RAW db", "Together=shop",
               NULL);
        expect("db.service", RUN "--privileged=false db --privileged", "Volume=rows", NULL);
        expect("db@.service", RUN "-v rows-%i:/rows -v /srv/db/log:/log db", "Volume=rows-%i /srv/db", NULL);
        expect("db.service", "/usr/bin/docker start -a db\nExecStartPre=/usr/bin/docker create --network none db",
               "Volume=rows", NULL);
}

static void test_each_way_around_the_fence_is_named(_unused_ void **state) {
        static const char *const cases[][2] = {
                {"/usr/bin/postgres", "a program in the host's network"},
                {"/usr/bin/postgres\nExecStartPre=" RUN "db", "a program in the host's network"},
                {"/usr/bin/docker start -a db", "a program in the host's network"},
                {"/usr/bin/docker run db", "on a bridge"},
                {RUN "db\nExecStartPost=/usr/bin/docker run -d side", "add --network cluster:%n to ExecStartPost="},
                {"/usr/bin/docker run --network host db", "--network host"},
                {"/usr/bin/docker run --network cluster:web.service db", "only its own place"},
                {"/usr/bin/docker run --network container:vpn db", "only its own place"},
                {RUN "--network lan db", "--network lan"},
                {RUN "--privileged db", "--privileged: "},
                {RUN "--cap-add=cap_net_admin db", "--cap-add cap_net_admin"},
                {RUN "--cap-add ALL db", "--cap-add ALL"},
                {RUN "--pid host db", "--pid host"},
                {RUN "-v /var/run/docker.sock:/s:ro db", "with -v /var/run/docker.sock"},
                {RUN "--mount type=bind,src=/run/docker.sock,dst=/s db", "a socket leads"},
                {RUN "--device /dev/sdb db", "--device /dev/sdb"},
                {RUN "-v /mnt/nas:/nas db", "needs Volume=/mnt/nas"},
        };

        for (size_t i = 0; i < ARRAY_SIZE(cases); i++)
                expect("db.service", cases[i][0], "Volume=rows", cases[i][1]);
}

static void test_keys_that_do_not_fit_are_refused(_unused_ void **state) {
        expect("db.service", RUN "db", "", "needs Volume=");
        expect("db.service", RUN "db", "Volume=rows\nNeedsPath=/mnt/nas", "shared path");
        expect("db.service", RUN "db", "Volume=rows\nRecoverAfter=19s", "from 20s");
        expect("db.service", RUN "db", "Volume=rows\nRecoverAfter=30", "the unit is missing");
}

int main(void) {
        const struct CMUnitTest tests[] = {
                cmocka_unit_test(test_container_in_its_own_place_is_taken),
                cmocka_unit_test(test_each_way_around_the_fence_is_named),
                cmocka_unit_test(test_keys_that_do_not_fit_are_refused),
        };

        return cmocka_run_group_tests(tests, NULL, NULL);
}
