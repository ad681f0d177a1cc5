/* Which second writers do harm, by the Compose files of one or two applications. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "app/draft/test-project.h"
#include "app/model/application.h"
#include "app/model/databases.h"
#include "app/model/sharing.h"

#define PG "/var/lib/postgresql/data"
#define DB(mount) "db: {image: 'postgres:17', volumes: [" mount "]}"
#define WEB(mount) "web: {image: shop, volumes: [" mount "]}"
#define TWICE(keys) "db: {image: x, scale: 2, volumes: ['own:/a'], " keys "}"
#define ON(name, keys) name ": {image: x, volumes: ['/srv/a:/a'], " keys "}, "
#define PART(path) "{type: volume, source: named, target: " PG ", volume: {subpath: " path "}}"

/* It goes through its stored form. */
static Version *make(const char *name, const char *services, bool is_old) {
        _cleanup_free_ char *text = str_printf("name: %s\nservices: {%s}\nvolumes: {own: {}, named: {name: live}, "
                                               "outer: {name: live, external: true},\n"
                                               " bound: {driver_opts: {type: none, o: bind, device: /srv/db}},\n"
                                               " ram: {name: ram, driver_opts: {type: tmpfs, device: tmpfs}},\n"
                                               " nfs: {driver_opts: {type: nfs, o: 'addr=nas,rw', device: ':/db'}}}\n",
                                               name, services);
        _cleanup_(compose_project_deinit) ComposeProject project = {0};
        _cleanup_(app_draft_deinit) AppDraft draft = {0};
        json_auto_t *record = NULL;
        Error error = ERROR_NONE;
        Version *version = NULL;

        if (draft_bundle(slice_from(text), &project, &draft, &error) < 0)
                fail_msg("%s: %s", services, error.text);
        version_foreach (draft.version, service) {
                service->image.name =
                        json_text(json_object_get(json_object_get(draft.work, service->name), "model"), "image");
                service->image.tag = "";
                assert_int_equal(app_draft_finish(&draft, service, "b@v", &(AppEarlier){.number = 1}), 0);
        }
        record = version_write(draft.version);
        version_foreach (is_old ? draft.version : NULL, service)
                assert_int_equal(
                        json_object_del(json_object_get(json_object_get(record, "notes"), service->name), "writable"),
                        0);
        assert_int_equal(version_read(record, &version), 0);
        version_foreach (version, service)
                service->command = version_service(draft.version, service->name)->command;
        return version;
}

static const AppOptions here = {.origin.folder = (char[]){"m1:/srv/shop"}},
                        elsewhere = {.origin.folder = (char[]){"m1:/srv/other"}};

static const char *verdict(Deployment own, Deployment other) {
        _cleanup_sharings_ Sharings found = {0};

        assert_int_equal(sharings_add(&found, own, &other, other.version ? 1 : 0), 0);
        sharings_foreach (&found, sharing)
                if (sharing_is_harmful(sharing))
                        return sharing->harm == HARM_DATABASE ? "database" : "project";
        return found.length > 0 ? "named" : "apart";
}

static void test_within_one_application(void **state) {
        static const char *const cases[][2] = {
                {"database", "db: {image: x, scale: 2, volumes: ['own:" PG "/']}"},
                {"database", "db: {image: x, deploy: {replicas: 2}, volumes: ['./db:/var/lib/mysql']}"},
                {"database", "db: {image: x, scale: 2, volumes: ['own:/var/lib/postgresql']}"},
                {"database", "db: {image: x, scale: 2, volumes: ['own:/var/lib/postgresql/18/docker']}"},
                {"database", "db: {image: x, scale: 2, volumes: ['own:/bitnami/redis/data']}"},
                {"database", "db: {image: x, scale: 2, volumes: ['own:" PG "'], environment: [PGDATA=" PG "/a]}"},
                {"database", "db: {image: postgres, scale: 2, volumes: ['own:/a'], environment: [PGDATA=/a/b]}"},
                {"database", "db: {image: mariadb, scale: 2, volumes: ['own:/a'], command: --datadir /a}"},
                {"database", "db: {image: 'r.test:5000/library/redis:7', scale: 2, volumes: ['own:/data']}"},
                {"database", "db: {image: mongo, scale: 2, volumes: ['own:/data']}"},
                {"database", "db: {image: x, scale: 2, volumes: ['/nas:" PG "'], x-faering: {shared: /nas}}"},
                {"database", DB("'own:" PG "'") ", two: {image: x, volumes: ['own:" PG "']}"},
                {"database", DB(PG) ", two: {image: postgres, volumes_from: [db]}"},
                {"database", TWICE("command: postgres -D /a")},
                {"database", TWICE("command: gosu postgres /usr/bin/postgres -D/a/b")},
                {"database", TWICE("command: postgres -c data_directory=/a")},
                {"database", TWICE("command: postgres, environment: [PGDATA=/a/b]")},
                {"database", TWICE("entrypoint: mysqld, command: --datadir=/a")},
                {"database", TWICE("command: [sh, -ec, 'init && exec redis-server --dir /a; true']")},
                {"named", TWICE("command: pg_basebackup -U postgres -D /a")},
                {"named", TWICE("command: postgres -D /b")},
                {"named", TWICE("command: postgres -D")},
                {"named", TWICE("command: [sh, -c, 'redis-server & site --dir /a']")},
                {"named", TWICE("command: [sh, -c, 'postgres -D /a/$$HOSTNAME']")},
                {"named", DB("'own:" PG "'") ", tool: {image: x, volumes_from: [db]}"},
                {"named", DB("'own:" PG "'") ", tool: {image: x, volumes: ['own:/source']}"},
                {"named", DB("'own:" PG "'") ", tool: {image: pgbackrest, volumes: ['own:" PG "']}"},
                {"named", DB("'own:" PG "'") ", init: {image: x, volumes: ['own:" PG "'], x-faering: {once: true}}"},
                {"named", "db: {image: x, scale: 2, volumes: ['own:" PG "'], x-faering: {several_writers: true}}"},
                {"named",
                 "db: {image: x, scale: 2, volumes: ['/disk:" PG "'], x-faering: {shared: /disk, apart: true}}"},
                {"named", "db: {image: postgres, scale: 2, volumes: ['own:/var/lib/postgresql', " PG "]}"},
                {"named", "db: {image: postgres, scale: 2, volumes: ['own:/var/lib/postgresql/archive']}"},
                {"named",
                 "web: {image: x, scale: 2, volumes: ['own:/data', 'named:/var/lib'], environment: [PGDATA=/data/pg]}"},
                {"apart", "db: {image: postgres, scale: 3, volumes: [" PG "]}"},
                {"apart", DB("'own:" PG "'") ", two: {image: postgres, volumes: ['own:" PG ":ro']}"},
                {"apart", DB("'own:" PG "'") ", two: {image: postgres, volumes_from: ['db:ro']}"},
                {"apart", DB("'own:" PG "'") ", two: {image: postgres, scale: 0, volumes: ['own:" PG "']}"},
        };

        (void)state;
        for (size_t i = 0; i < ARRAY_SIZE(cases); i++) {
                _cleanup_version_ Version *version = make("shop", cases[i][1], false);
                const char *found = verdict((Deployment){version, &here}, (Deployment){0});

                if (!str_equals(found, cases[i][0]))
                        fail_msg("%s is \"%s\"", cases[i][1], found);
        }
}

static void test_between_two_applications(void **state) {
        static const struct {
                const char *wanted, *first, *second; /* without a second file, both have the first */
                const char *name;                    /* of the second, if it comes from another folder */
        } cases[] = {
                {"database", .first = DB("'named:" PG "'")},
                {"database", .first = DB("'outer:" PG "'"), .name = "wiki"},
                {"database", .first = DB("'nfs:" PG "'")},
                {"database", DB("'/srv/db:" PG "'"), .second = DB("'/srv//db/:" PG "'")},
                {"database", DB("'/srv/db:" PG "'"), .second = DB("'bound:" PG "'")},
                {"database", DB("'/srv/db/data:" PG "'"), .second = DB("'/srv/db:/var/lib/postgresql'")},
                {"database", DB("'own:" PG "'"),
                 .second = DB("'/var/lib/faering/containers/volumes/shop_own/_data:" PG "'")},
                {"database", DB(PART("a")), .second = DB(PART("./b/../a/"))},
                {"project", .first = WEB("'named:/data'")},
                {"project", .first = WEB("'/srv/a:/data'"), .name = "shop-staging"},
                {"project", .first = WEB("'/srv/a:/data'") ", cron: {image: x}", .name = "staging"},
                {"project", WEB("'/srv/a:/data'"), .second = WEB("'/srv/a/b:/data/b'")},
                {"project", .first = "web: {image: x, volumes: ['named:/data'], deploy: {mode: global}}"},
                {"named", WEB("'/srv/a:/data'"), .second = WEB("'/srv/a/staging:/data'")},
                {"named", WEB("'named:/data'"), .second = WEB("'outer:/data'")},
                {"named", .first = "web: {image: x, volumes: ['/srv/a:/data'], x-faering: {shared: /srv}}"},
                {"named",
                 .first = "web: {image: x, volumes: ['/srv/a:/a'], deploy: {mode: global}, x-faering: {shared: /srv}}"},
                {"project", .first = WEB("'/srv/a:/data'"), .name = "staging"},
                {"named", ON("web", "command: shop"), ON("web", "command: wiki"), "wiki"},
                {"named", ON("web", "") "till: {image: x}", ON("web", "") "pages: {image: x}", "wiki"},
                {"named", WEB("'/srv/media:/data'"), .second = "web: {image: films, volumes: ['/srv/media:/data']}"},
                {"apart", DB(PART("a")), .second = DB(PART("ab"))},
                {"apart", .first = DB("'own:" PG "', './logs:/logs', './a.conf:/a.conf', /cache")},
                {"apart", .first = WEB("'named:/data:ro', '/tmp:/tmp', '/:/host', 'ram:/ram', '/srv/a.sock:/a.sock'")},
        };

        (void)state;
        for (size_t i = 0; i < ARRAY_SIZE(cases); i++) {
                _cleanup_version_ Version *first = make("shop", cases[i].first, false);
                _cleanup_version_ Version *second =
                        make(cases[i].name ?: "test", cases[i].second ?: cases[i].first, false);
                const Deployment one = {first, &here}, other = {second, cases[i].name ? &elsewhere : &here};

                if (!str_equals(verdict(one, other), cases[i].wanted) ||
                    !str_equals(verdict(other, one), cases[i].wanted))
                        fail_msg("case %zu, %s, is \"%s\"", i, cases[i].first, verdict(one, other));
        }
}

static void test_one_commit_is_one_project(void **state) {
        _cleanup_version_ Version *first = make("shop", ON("web", ""), false);
        _cleanup_version_ Version *second = make("staging", ON("web", "command: debug"), false);

        (void)state;
        first->commit = second->commit = (Commit){.id = "0123abcd"};
        assert_string_equal(verdict((Deployment){first, &here}, (Deployment){second, &elsewhere}), "project");
}

static void test_built_images_are_compared_by_their_digests(void **state) {
        _cleanup_version_ Version *first = make("shop", ON("web", ""), false),
                                  *second = make("staging", ON("web", ""), false);
        const Deployment one = {first, &here}, other = {second, &elsewhere};

        (void)state;
        first->services[0]->image.is_built = second->services[0]->image.is_built = true;
        first->services[0]->image.tag = "app:shop.0123";
        second->services[0]->image.tag = "app:staging.0123";
        assert_string_equal(verdict(one, other), "project");
        second->services[0]->image.tag = "app:staging.4567";
        assert_string_equal(verdict(one, other), "named");
}

static void test_files_show_a_database(void **state) {
        static const struct {
                bool is_refused;
                const char *files, *from, *to;
        } cases[] = {
                {true, "/srv/a", ON("db", ""), ON("db", "scale: 2")},
                {true, "/srv/a/pg", ON("db", ""), ON("db", "scale: 2") ON("backup", "")},
                {true, "/srv/a", ON("db", ""), ON("db", "") ON("two", "")},
                {true, "/srv/a", ON("db", "scale: 2"), ON("db", "scale: 3")},
                {true, "/srv/a", ON("db", "") ON("backup", ""), ON("db", "") ON("two", "")},
                {false, "/srv/a", ON("db", "scale: 3"), ON("renamed", "scale: 2")},
                {false, "/srv/a", ON("db", "") ON("two", "command: old"), ON("two", "") ON("db", "")},
                {false, "/srv/a", ON("db", ""), ON("db", "") ON("tool", "command: tar")},
                {false, "/srv/a", ON("db", ""), ON("db", "") ON("backup", "scale: 2")},
                {false, "/srv/a/pg", ON("db", ""),
                 ON("db", "environment: [DIR=/a/pg]") ON("two", "environment: [DIR=/a/two]")},
                {false, "/srv/a/pg", ON("db", ""), ON("db", "") ON("web", "scale: 2, command: site")},
                {false, "/srv/a", ON("db", ""), ON("db", "command: postgres -D /a") ON("tool", "scale: 2")},
        };

        (void)state;
        for (size_t i = 0; i < ARRAY_SIZE(cases); i++) {
                _cleanup_version_ Version *from = make("shop", cases[i].from, false),
                                          *to = make("shop", cases[i].to, false);
                _cleanup_sharings_ Sharings before = {0}, after = {0};
                bool is_refused = false;

                assert_int_equal(sharings_add(&before, (Deployment){from, &here}, NULL, 0), 0);
                assert_int_equal(sharings_add(&after, (Deployment){to, &here}, NULL, 0), 0);
                sharings_note_database(&after, "/srv/a", "PostgreSQL", cases[i].files);
                sharings_foreach (&after, sharing)
                        is_refused |= sharing_is_harmful(sharing) && sharing_is_new(sharing, &before);
                if (is_refused != cases[i].is_refused)
                        fail_msg("case %zu: %s", i, cases[i].to);
        }
}

/* `number` has the instances of two services as its digits to the base 3. */
static Version *make_servers(const char *name, unsigned number, bool is_old) {
        _cleanup_free_ char *services = str_printf("a: {image: x, scale: %u, volumes: ['named:" PG
                                                   "']}, b: {image: x, scale: %u, volumes: ['outer:" PG "']}",
                                                   number / 3, number % 3);

        return make(name, services, is_old);
}

static void test_a_change_is_refused_exactly_if_it_adds_a_second_server(void **state) {
        (void)state;
        for (unsigned i = 0; i < 9 * 9 * 2; i++) {
                const unsigned from = i % 9, to = i / 9 % 9, others = i / 81;
                const unsigned had = from / 3 + from % 3, has = to / 3 + to % 3;
                _cleanup_version_ Version *old = make_servers("shop", from, i % 2),
                                          *new = make_servers("shop", to, false);
                _cleanup_version_ Version *other = make_servers("wiki", others, i % 2);
                _cleanup_sharings_ Sharings before = {0}, after = {0};
                bool is_refused = false;

                assert_int_equal(sharings_add(&before, (Deployment){old, &here}, &(Deployment){other, &elsewhere}, 1),
                                 0);
                assert_int_equal(sharings_add(&after, (Deployment){new, &here}, &(Deployment){other, &elsewhere}, 1),
                                 0);
                sharings_foreach (&after, sharing)
                        is_refused |= sharing_is_harmful(sharing) && sharing_is_new(sharing, &before);
                assert_int_equal(is_refused, has > had && has + others > 1);
        }
}

static void test_a_server_stops_before_another_starts_on_its_files(void **state) {
        _cleanup_version_ Version *old = make("shop", DB("'own:" PG "'"), false),
                                  *both = make_servers("shop", 4, false);
        _cleanup_version_ Version *new =
                make("shop", DB("'named:" PG "'") ", archive: {image: x, volumes: ['own:" PG "']}", false);
        _cleanup_version_ Version *first = make_servers("shop", 3, false), *second = make_servers("shop", 1, false);
        _cleanup_(application_deinit) Application app = {.name = "shop", .current = version_ref(old)};

        (void)state;
        assert_true(application_is_in_the_way(&app, new, "db"));
        assert_false(application_is_in_the_way(&app, old, "db"));
        assert_true(application_is_in_the_way(&(Application){.name = "shop", .current = first}, second, "a"));
        assert_false(application_is_in_the_way(&(Application){.name = "shop", .current = both}, both, "a"));
        assert_int_equal(pairs_set(&app.head.options.orders, "db", "start-first"), 0);
        assert_int_equal(application_order(&app, old, version_service(old, "db")), ORDER_WRITES_DATA);
}

#define SITE(mounts, keys) "web: {image: x, tmpfs: /image, volumes: [" mounts "]" keys "}"

/* The versions are numbered by their places in the call. */
static Order order_of(Version *current, Version *pending, Version *wanted) {
        Application app = {.name = "shop", .current = current, .pending = pending};
        Order order;

        wanted->number = 3;
        current->number = 1;
        assert_int_equal(pairs_set(&app.head.options.orders, "web", "start-first"), 0);
        order = application_order(&app, wanted, version_service(wanted, "web"));
        head_deinit(&app.head);
        return order;
}

static void test_the_file_that_is_deployed_says_whether_data_may_have_two_writers(void **state) {
        _cleanup_version_ Version *plain = make("shop", SITE("'own:/a'", ""), false);
        _cleanup_version_ Version *more = make("shop", SITE("'own:/a', 'named:/b'", ""), false);
        _cleanup_version_ Version *open = make("shop", SITE("'own:/a'", ", x-faering: {several_writers: own}"), false);

        (void)state;
        assert_int_equal(order_of(plain, NULL, open), ORDER_STARTS_FIRST);
        assert_int_equal(order_of(more, NULL, open), ORDER_WRITES_DATA);
        assert_int_equal(order_of(open, NULL, plain), ORDER_WRITES_DATA);
        assert_int_equal(order_of(plain, open, plain), ORDER_STARTS_FIRST); /* the way back from a failure */
        assert_int_equal(order_of(plain, open, more), ORDER_WRITES_DATA);
        assert_false(version_has_same_services(plain, open));
}

static void test_a_command_starts_a_server_or_only_names_one(void **state) {
        static const struct {
                bool starts;
                const char *words[4];
        } cases[] = {
                {true, {"/usr/lib/postgresql/17/bin/postgres", "--single"}},
                {true, {"docker-entrypoint.sh", "postgres"}},
                {true, {"sh", "-c", "exec docker-entrypoint.sh postgres -c work_mem=8MB"}},
                {true, {"sh", "-c", "postgres & psql --version"}},
                {true, {"sh", "-c", "TZ='UTC' LANG=\"\" postgres"}},
                {true, {"su", "postgres", "-c", "cd; pg_ctl -w start"}},
                {true, {"gosu", "mysql", "mariadbd", "--skip-grant-tables"}},
                {true, {"mysqld", "-C", "utf8mb4"}},
                {true, {"redis-server *:6379"}},
                {false, {"postgres", "-C", "max_connections"}},
                {false, {"sh", "-c", "postgres -V; id postgres"}},
                {false, {"sh", "-c", "pg_ctl status; echo start"}},
                {false, {"sh", "-c", "PGUSER=\"postgres\" psql -h postgres"}},
                {false, {"psql", "-c", "GRANT ALL ON orders TO\npostgres;"}},
                {false, {"gosu", "postgres", "pg_dump", "postgres"}},
                {false, {"bash"}},
        };

        (void)state;
        for (size_t i = 0; i < ARRAY_SIZE(cases); i++) {
                const char *const *given = cases[i].words;
                json_auto_t *words = json_pack("[s, s*, s*, s*]", given[0], given[1], given[2], given[3]);

                if (database_starts_server(words) != cases[i].starts ||
                    (cases[i].starts && database_is_question(words)))
                        fail_msg("%s", json_dumps(words, 0));
        }
}

int main(void) {
        const struct CMUnitTest tests[] = {
                cmocka_unit_test(test_within_one_application),
                cmocka_unit_test(test_between_two_applications),
                cmocka_unit_test(test_one_commit_is_one_project),
                cmocka_unit_test(test_built_images_are_compared_by_their_digests),
                cmocka_unit_test(test_files_show_a_database),
                cmocka_unit_test(test_the_file_that_is_deployed_says_whether_data_may_have_two_writers),
                cmocka_unit_test(test_a_command_starts_a_server_or_only_names_one),
                cmocka_unit_test(test_a_change_is_refused_exactly_if_it_adds_a_second_server),
                cmocka_unit_test(test_a_server_stops_before_another_starts_on_its_files),
        };

        return cmocka_run_group_tests(tests, NULL, NULL);
}
