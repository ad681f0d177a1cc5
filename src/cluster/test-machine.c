#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>

#include <cmocka.h>
#include <errno.h>
#include <stdio.h>
#include <sys/stat.h>

#include "cluster/rules/machine.h"
#include "os/file.h"

typedef struct Bench {
        char root[64];
        StringList running;
        const char *broken; /* unit that does not start */
        Buffer authority, authority_key, certificate, key;
        MachineHost host;
        MachineSetup setup;
} Bench;

/* ---- a fake service manager ---- */

static int fake_start(void *userdata, const char *unit, Error *error) {
        Bench *bench = userdata;

        if (bench->broken && str_equals(unit, bench->broken))
                return error_set(error, -EIO, "%s does not start: the port is taken", unit);
        return string_list_contains(&bench->running, unit) ? 0 : string_list_add(&bench->running, unit);
}

static int fake_stop(void *userdata, const char *unit, Error *error) {
        Bench *bench = userdata;

        (void)error;
        for (size_t i = 0; i < bench->running.length; i++)
                if (str_equals(bench->running.items[i], unit)) {
                        free(bench->running.items[i]);
                        bench->running.items[i] = bench->running.items[--bench->running.length];
                        bench->running.items[bench->running.length] = NULL;
                        break;
                }
        return 0;
}

static bool fake_is_active(void *userdata, const char *unit) {
        return string_list_contains(&((Bench *)userdata)->running, unit);
}

/* ---- a machine in a folder ---- */

static int make(void **state) {
        static const Identity identity = {.name = "m1", .address = "10.0.0.1"};
        static Services services = {
                .start = fake_start, .restart = fake_start, .stop = fake_stop, .is_active = fake_is_active};
        _cleanup_buffer_ Buffer request = BUFFER_INIT;
        Bench *bench = calloc(1, sizeof(*bench));
        Authority authority;

        assert_non_null(bench);
        (void)snprintf(bench->root, sizeof(bench->root), "/tmp/faering-machine-XXXXXX");
        assert_non_null(mkdtemp(bench->root));
        assert_int_equal(authority_make("a41c3f9e", &bench->authority, &bench->authority_key, NULL), 0);
        assert_int_equal(authority_make_request(&request, &bench->key, NULL), 0);
        authority = (Authority){buffer_slice(&bench->authority), buffer_slice(&bench->authority_key)};
        assert_int_equal(authority_sign(&authority, buffer_slice(&request), &identity, 0, &bench->certificate, NULL),
                         0);
        services.userdata = bench;
        bench->host = (MachineHost){.root = bench->root, .store_group = (gid_t)-1, .services = &services};
        bench->setup = (MachineSetup){.authority = authority,
                                      .certificate = buffer_slice(&bench->certificate),
                                      .key = buffer_slice(&bench->key),
                                      .cluster = "a41c3f9e",
                                      .members = "m1=https://10.0.0.1:2380"};
        *state = bench;
        return 0;
}

static int drop(void **state) {
        Bench *bench = *state;

        (void)file_remove_tree(bench->root, NULL);
        string_list_deinit(&bench->running);
        buffer_deinit(&bench->authority);
        buffer_deinit(&bench->authority_key);
        buffer_deinit(&bench->certificate);
        buffer_deinit(&bench->key);
        free(bench);
        return 0;
}

static char *path_of(const Bench *bench, const char *path) {
        return str_printf("%s%s", bench->root, path);
}

static mode_t mode_of(const Bench *bench, const char *path) {
        _cleanup_free_ char *full = path_of(bench, path);
        struct stat status;

        return stat(full, &status) < 0 ? 0 : status.st_mode & 07777;
}

static void put(const Bench *bench, const char *path, const char *text) {
        _cleanup_free_ char *full = path_of(bench, path), *folder = strdup(full);

        *strrchr(folder, '/') = '\0';
        assert_int_equal(file_make_folder(folder, 0755, NULL), 0);
        assert_int_equal(file_replace(full, 0644, slice_from(text), false, NULL), 0);
}

static void assert_setting(const Bench *bench, const char *path, const char *line) {
        _cleanup_free_ char *full = path_of(bench, path);
        _cleanup_buffer_ Buffer text = BUFFER_INIT;

        assert_int_equal(file_read(full, 10000, &text, NULL), 0);
        assert_non_null(strstr(buffer_string(&text), line));
}

static void test_machine_gets_files_and_daemons_and_loses_them_again(void **state) {
        Bench *bench = *state;
        Error error = ERROR_NONE;

        assert_int_equal(machine_check_free(&bench->host, &error), 0);
        assert_int_equal(machine_set_up(&bench->host, &bench->setup, &error), 0);
        assert_int_equal(bench->running.length, 4);
        assert_int_equal(mode_of(bench, MACHINE_AUTHORITY_KEY), 0600);
        assert_int_equal(mode_of(bench, MACHINE_KEY), 0600);
        assert_setting(bench, "/etc/faering/store.env", "\nETCD_LISTEN_PEER_URLS=https://10.0.0.1:2380\n");
        assert_setting(bench, "/etc/faering/store.env", "\nETCD_PEER_CERT_ALLOWED_HOSTNAME=voter.faering\n");
        assert_setting(bench, "/etc/faering/join.env", "\nFAERING_JOIN_LISTEN=https://10.0.0.1:2378\n");
        assert_setting(bench, MACHINE_ENGINE_SETTINGS, "\nFAERING_CONTAINERS_SERVE_IMAGES=https://10.0.0.1:2374\n");
        assert_int_equal(machine_check_free(&bench->host, &error), -EEXIST);
        assert_non_null(strstr(error.text, "belongs to a cluster already"));
        put(bench, MACHINE_STORE_DATA "/log-1", "x");
        assert_int_equal(machine_take_down(&bench->host, &error), 0);
        assert_int_equal(bench->running.length, 1); /* the engine */
        assert_int_equal(mode_of(bench, MACHINE_FOLDER), 0);
        assert_int_equal(machine_check_free(&bench->host, &error), 0);
}

static void test_daemon_that_does_not_start_leaves_nothing_behind(void **state) {
        static const char *const units[] = {"faering-store.service", "faering-containers.service",
                                            "faering-fleet.service", "faering-join.service"};
        Bench *bench = *state;

        put(bench, "/proc/net/unix", "0000 00000002 00000000 00010000 0001 01 123 /run/docker.sock\n");
        for (size_t i = 0; i < ARRAY_SIZE(units); i++) {
                Error error = ERROR_NONE;

                bench->broken = units[i];
                assert_int_equal(machine_set_up(&bench->host, &bench->setup, &error), -EIO);
                assert_non_null(strstr(error.text, "the port is taken"));
                assert_int_equal(bench->running.length, 0);
                assert_int_equal(mode_of(bench, MACHINE_FOLDER), 0);
                assert_int_equal(mode_of(bench, "/etc/faering/store.env"), 0);
                assert_int_equal(mode_of(bench, "/etc/faering/containers.env"), 0);
        }
}

static void test_running_docker_keeps_its_socket(void **state) {
        Bench *bench = *state;

        put(bench, "/proc/net/unix", "0000 00000002 00000000 00010000 0001 01 123 /var/run/docker.sock\n");
        assert_int_equal(machine_set_up(&bench->host, &bench->setup, NULL), 0);
        assert_setting(bench, "/etc/faering/containers.env",
                       "\nFAERING_CONTAINERS_LISTEN=unix:///run/faering/containers.sock\n");
}

static void test_engine_that_runs_is_left_alone(void **state) {
        Bench *bench = *state;

        put(bench, "/proc/net/unix", "0000 00000002 00000000 00010000 0001 01 123 /run/docker.sock\n");
        assert_int_equal(fake_start(bench, "faering-containers.service", NULL), 0);
        bench->broken = "faering-containers.service";
        assert_int_equal(machine_set_up(&bench->host, &bench->setup, NULL), 0);
        assert_int_equal(mode_of(bench, "/etc/faering/containers.env"), 0);
}

static void test_data_or_settings_of_a_store_are_not_touched(void **state) {
        Bench *bench = *state;
        Error error = ERROR_NONE;

        assert_int_equal(fake_start(bench, "faering-store.service", NULL), 0);
        assert_int_equal(machine_check_free(&bench->host, &error), -EEXIST);
        assert_non_null(strstr(error.text, "runs on this machine already"));
        assert_int_equal(fake_stop(bench, "faering-store.service", NULL), 0);
        put(bench, "/etc/faering/store.env", "ETCD_NAME=mine\n");
        assert_int_equal(machine_check_free(&bench->host, &error), -EEXIST);
        assert_non_null(strstr(error.text, "store.env is there already"));
        put(bench, MACHINE_STORE_DATA "/log-1", "x");
        assert_int_equal(machine_check_free(&bench->host, &error), -EEXIST);
        assert_non_null(strstr(error.text, "has a store's data"));
}

static void test_certificates_are_added_to_settings_that_are_there(void **state) {
        Bench *bench = *state;
        _cleanup_free_ char *path = path_of(bench, "/etc/faering/store.env");
        _cleanup_buffer_ Buffer once = BUFFER_INIT, twice = BUFFER_INIT, restored = BUFFER_INIT;

        put(bench, "/etc/faering/store.env", "ETCD_NAME=mine\nETCD_HEARTBEAT_INTERVAL=300"); /* no line end */
        assert_int_equal(machine_add_certificates(&bench->host, &bench->setup, NULL), -EOPNOTSUPP);
        assert_int_equal(fake_start(bench, "faering-store.service", NULL), 0);
        assert_int_equal(machine_add_certificates(&bench->host, &bench->setup, NULL), 0);
        assert_setting(bench, "/etc/faering/store.env", "ETCD_NAME=mine\nETCD_HEARTBEAT_INTERVAL=300\n#");
        assert_setting(bench, "/etc/faering/store.env", "\nETCD_NAME=m1\n"); /* the last one counts */
        assert_setting(bench, "/etc/faering/store.env", "\nETCD_TRUSTED_CA_FILE=/etc/faering/cluster/ca.pem\n");
        assert_int_equal(file_read(path, 10000, &once, NULL), 0);
        assert_int_equal(machine_add_certificates(&bench->host, &bench->setup, NULL), 0);
        assert_int_equal(file_read(path, 10000, &twice, NULL), 0);
        assert_string_equal(buffer_string(&twice), buffer_string(&once));
        bench->broken = "faering-store.service";
        assert_int_equal(machine_add_certificates(&bench->host, &bench->setup, NULL), -EIO);
        assert_int_equal(file_read(path, 10000, &restored, NULL), 0);
        assert_string_equal(buffer_string(&restored), buffer_string(&once));
}

int main(void) {
        const struct CMUnitTest tests[] = {
                cmocka_unit_test_setup_teardown(test_machine_gets_files_and_daemons_and_loses_them_again, make, drop),
                cmocka_unit_test_setup_teardown(test_daemon_that_does_not_start_leaves_nothing_behind, make, drop),
                cmocka_unit_test_setup_teardown(test_running_docker_keeps_its_socket, make, drop),
                cmocka_unit_test_setup_teardown(test_engine_that_runs_is_left_alone, make, drop),
                cmocka_unit_test_setup_teardown(test_certificates_are_added_to_settings_that_are_there, make, drop),
                cmocka_unit_test_setup_teardown(test_data_or_settings_of_a_store_are_not_touched, make, drop),
        };

        return cmocka_run_group_tests(tests, NULL, NULL);
}
