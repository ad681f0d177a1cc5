/* Which units get RecoverAfter=, and which services are refused because no fence would hold them. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "app/draft/guard.h"
#include "app/draft/test-project.h"

#define GUARDED "x-faering: {copy_every: 1min, recover_after: 5min}\n"

/* `keys` are those of the service "web". Its unit is searched, or else the refusal. */
static void expect(const char *keys, const char *rest, const char *wanted, const char *unwanted) {
        _cleanup_free_ char *text = str_printf("services:\n  web: {image: x, %s}\n%s", keys, rest), *unit = NULL;
        _cleanup_compose_project_ ComposeProject project = {0};
        _cleanup_app_draft_ AppDraft draft = {0};
        const AppOptions options = {0};
        Error error = ERROR_NONE;

        if (draft_bundle(slice_from(text), &project, &draft, &error) == 0 &&
            app_check_guarded(&(GuardCheck){&options, draft.version, draft.work, &project}, &error) == 0)
                unit = service_text(&options, draft.version, version_service(draft.version, "web"), false);
        if (!strstr(unit ?: error.text, wanted) || (unwanted && strstr(unit ?: error.text, unwanted)))
                fail_msg("%s should give %s, and not %s:\n%s", keys, wanted, unwanted ?: "-", unit ?: error.text);
}

static void test_all_units_of_a_group_get_the_longest_time(void **state) {
        static const char db[] = "  db: {image: x, volumes: [/srv/a:/a]}\n" GUARDED;
        static const char *const cases[][4] = {
                {"tty: true", db, "CopyEvery=1min\nRecoverAfter=5min\n\n", NULL},
                {"tmpfs: /image, privileged: true", db, "[X-Fleet]", "RecoverAfter"},
                {"x-faering: {recover_after: never}, privileged: true", db, "CopyEvery", "RecoverAfter"},
                {"x-faering: {recover_after: never}, volumes: [/srv/a:/a]", db, "RecoverAfter=5min", NULL},
                {"x-faering: {recover_after: 20s}, volumes: [/srv/a:/a]", db, "RecoverAfter=5min", NULL},
                {"x-faering: {recover_after: 1h}, volumes: [/srv/a:/a]", db, "RecoverAfter=1h", NULL},
                {"x-faering: {once: true}, volumes: [/srv/a:/a]", db, "RecoverAfter=5min", "CopyEvery"},
                {"tmpfs: /image, pid: 'service:db'", db, "RecoverAfter=5min", "Volume="},
                {"tmpfs: /image, network_mode: 'service:db'", db, "RecoverAfter=5min", NULL},
                {"network_mode: none", db, "RecoverAfter=5min", NULL},
                {"volumes: ['/etc/localtime:/a:ro', ./b:/b, './c.conf:/c:ro', {type: tmpfs, target: /d}], cap_add: "
                 "[CHOWN]",
                 db, "RecoverAfter=", NULL},
                {"volumes: [aa:/a]", GUARDED "volumes: {aa: {driver_opts: {type: tmpfs, device: tmpfs}}}",
                 "RecoverAfter=", NULL},
                {"volumes: [aa:/a]", GUARDED "volumes: {aa: {driver_opts: {type: none, o: bind, device: /srv/a}}}",
                 "RecoverAfter=", NULL},
                {"x-faering: {recover_after: 19s}", "", "recover_after: expected a time from 20s", NULL},
                {"x-faering: {recover_after: 1h}", "", "no copies to recover from", NULL},
                {"tmpfs: /image, pid: 'service:db', privileged: true", db, "web cannot recover", NULL},
        };

        (void)state;
        for (size_t i = 0; i < ARRAY_SIZE(cases); i++)
                expect(cases[i][0], cases[i][1], cases[i][2], cases[i][3]);
}

static void test_store_is_for_a_service_with_its_own_network_namespace(_unused_ void **state) {
        expect("x-faering: {store: true}", "", "\nStore=true\n", NULL);
        expect("x-faering: {store: false}", "", "[X-Fleet]", "Store");
        expect("x-faering: {store: /keys}", "", "must be true or false", NULL);
        expect("tty: true", "x-faering: {store: true}", "x-faering of a service", NULL);
        expect("labels: {faering.store: x}", "", "is reserved", NULL);
        expect("x-faering: {store: true}, network_mode: host", "", "network_mode: host", NULL);
        expect("x-faering: {store: true}, network_mode: 'service:db'", "  db: {image: x}", "Give store to that service",
               NULL);
}

static void test_each_way_around_the_fence_is_refused(void **state) {
        static const char rest[] = GUARDED "volumes: {aa: {}, nfs: {driver_opts: {type: nfs, device: ':/a'}}}\n"
                                           "networks: {old: {name: bridge, external: true}}";
        static const char *const cases[][2] = {
                {"privileged: true", "compose.yaml:2:19: web cannot recover by itself: it is privileged"},
                {"x-faering: {store: true}", "its keys in the store"},
                {"cap_add: [NET_ADMIN]", "with CAP_NET_ADMIN"},
                {"cap_add: [CHOWN, cap_Net_admin]", "lift the fence"},
                {"cap_add: [all]", "lift the fence"},
                {"cap_add: [CAP_SYS_ADMIN]", "lift the fence"},
                {"cap_add: [SYS_MODULE]", "lift the fence"},
                {"devices: [/dev/sdb]", "the device /dev/sdb"},
                {"device_cgroup_rules: ['b 8:* rwm']", "devices"},
                {"network_mode: host", "network_mode: host"},
                {"network_mode: bridge", "bridge"},
                {"network_mode: 'container:other'", "the container other"},
                {"networks: [default, old]", "the bridge bridge"},
                {"mac_address: '02:00:00:00:00:01'", "because web has mac_address"},
                {"pid: host", "pid: host"},
                {"ipc: host", "ipc: host"},
                {"volumes_from: ['container:other']", "the container other"},
                {"volumes: ['/var/run/docker.sock:/a:ro']", "through /var/run/docker.sock"},
                {"volumes: ['//run/faering/:/a:ro']", "through /run/faering"},
                {"volumes: [{type: bind, source: /, target: /a, read_only: true}]", "through / "},
                {"volumes: [/var:/a]", "/var"},
                {"volumes: [/tmp/a:/a]", "write to /tmp/a"},
                {"volumes: ['/mnt/films:/a:ro']", "/mnt/films is shared"},
                {"volumes: [aa:/a], x-faering: {shared: aa}", "project_aa is shared"},
                {"volumes: [nfs:/a]", "copies leave out project_nfs"},
        };

        (void)state;
        for (size_t i = 0; i < ARRAY_SIZE(cases); i++)
                expect(cases[i][0], rest, cases[i][1], "[Unit]");
}

int main(void) {
        const struct CMUnitTest tests[] = {
                cmocka_unit_test(test_all_units_of_a_group_get_the_longest_time),
                cmocka_unit_test(test_store_is_for_a_service_with_its_own_network_namespace),
                cmocka_unit_test(test_each_way_around_the_fence_is_refused),
        };

        return cmocka_run_group_tests(tests, NULL, NULL);
}
