/* What the keys of a Compose file become in units and bundles. tests/integration/app/test_deploy.py runs the result. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "app/draft/diff.h"
#include "app/draft/publish.h"
#include "app/draft/test-project.h"
#include "base/json.h"

static void join(const json_t *array, const char *separator, Buffer *to) {
        for (size_t i = 0; i < json_array_size(array); i++)
                (void)buffer_printf(to, "%s%s", i > 0 ? separator : "", json_item(array, i));
}

/* `keys` are those of the service "web" in flow style. All that it gives is searched: its units, its work and warnings. */
static void expect(const char *keys, const char *rest, const char *wanted, const char *unwanted) {
        _cleanup_free_ char *text = str_printf("services:\n  web: {image: x, %s}\n%s", keys, rest), *work = NULL;
        _cleanup_compose_project_ ComposeProject project = {0};
        _cleanup_buffer_ Buffer all = BUFFER_INIT;
        _cleanup_app_draft_ AppDraft draft = {0};
        Error error = ERROR_NONE;

        if (draft_bundle(slice_from(text), &project, &draft, &error) == 0) {
                const Service *web = version_service(draft.version, "web");
                _cleanup_free_ char *unit = service_text(&(AppOptions){0}, draft.version, web, false);

                (void)json_object_del(json_object_get(draft.work, "web"), "model");
                work = json_dumps(json_object_get(draft.work, "web"), JSON_COMPACT);
                (void)buffer_printf(&all, "%s%s%s", unit, web->timer, work);
        }
        for (size_t i = 0; i < project.warnings.length; i++)
                (void)buffer_printf(&all, "%s\n", project.warnings.items[i]);
        (void)buffer_append_string(&all, error.text);
        if (!strstr(buffer_string(&all), wanted) || (unwanted && strstr(buffer_string(&all), unwanted)))
                fail_msg("%s should give %s, and not %s:\n%s", keys, wanted, unwanted ?: "-", buffer_string(&all));
}

static void test_a_database_port_for_the_whole_network_is_reported(void **state) {
        static const char *const open[][2] = {
                {"ports: ['5432:5432']", "compose.yaml:2:27: web opens port 5432 (PostgreSQL) to the whole network"},
                {"ports: ['13306:3306']", "write \"127.0.0.1:13306:3306\""},
                {"ports: [6379]", "write \"127.0.0.1::6379\""},
                {"ports: ['0.0.0.0:27017:27017']", "MongoDB"},
                {"ports: ['[::]:27017:27017']", "MongoDB"},
                {"ports: ['9199-9201:9199-9201']", "write \"127.0.0.1:9200:9200\""},
                {"ports: ['7000-7009:5432']", "write \"127.0.0.1:7000-7009:5432\""},
                {"ports: ['11211:11211/udp']", "write \"127.0.0.1:11211:11211/udp\""},
                {"ports: [{target: 5432, published: 80}]", "write \"127.0.0.1:80:5432\""},
                {"ports: [{target: '1433', host_ip: '::'}]", "SQL Server"},
        };
        static const char *const quiet[] = {
                "ports: ['127.0.0.1:5432:5432', '[::1]:5432:5432', '127.0.0.1::6379']",
                "ports: ['10.0.0.10:5432:5432', '[fd00::]:3306:3306']",
                "ports: ['5432:80', '8080:8080', '8123:8123']",
                "expose: [5432]",
                "ports: ['5432:5432'], network_mode: host",
                "ports: ['5432:5432'], x-faering: {publish: ['5432=:5432']}",
        };

        (void)state;
        for (size_t i = 0; i < ARRAY_SIZE(open); i++)
                expect(open[i][0], "", open[i][1], NULL);
        for (size_t i = 0; i < ARRAY_SIZE(quiet); i++)
                expect(quiet[i], "", "[X-Fleet]", "whole network");
        expect("tty: true", "  db: {image: clickhouse/clickhouse-server, ports: ['8123:8123']}\n", "db opens port 8123",
               NULL);
}

static void test_each_mount_comes_from_its_place(void **state) {
        static const char *const cases[][3] = {
                {"volumes: [./a.conf:/etc/a:ro]", "/@bundle/files/%2Fetc%2Fa:/etc/a:ro", "project.folder"},
                {"volumes: [./a.conf:/etc/a]", "does not last", "project.folder"},
                {"volumes: [./pages:/p:ro]", "/@bundle/files/%2Fp:/p:ro", "project.folder"},
                {"volumes: [./pages:/p]", "{\"from\":\"files/%2Fp\",\"to\":\"project/pages\"}", NULL},
                {"volumes: [./empty:/p:ro]", "Volume=project.folder\n", NULL},
                {"volumes: [./missing:/p]", "/@folder/project/missing:/p", "\"from\""},
                {"volumes: [.:/p]", "/@folder/project:/p", NULL},
                {"volumes: [../missing:/p]", "/@folder/up1/missing:/p", NULL},
                {"volumes: [../project-missing:/p]", "/@folder/up1/project-missing:/p", NULL},
                {"volumes: [~/missing:/p]", "/@folder/home/missing:/p", NULL},
                {"volumes: [./large:/p:ro]", "\"to\":\"project/large\",\"mirror\":true", NULL},
                {"volumes: [./large:/p]", "\"mirror\":false", NULL},
                {"volumes: [./www:/p:ro, ./www/up:/q]", "/@folder/project/www:/p:ro", "@bundle"},
                {"volumes: [./www:/p, ./www/a.conf:/q:ro]", "/@folder/project/www/a.conf:/q:ro", "@bundle"},
                {"volumes: [./a.sock:/p]", "compose.yaml:2:29: /project/a.sock is a socket", NULL},
                {"volumes: ['/srv/my data/:/p']", "Volume=\"/srv/my data\"\n", NULL},
                {"volumes: [/srv/app/a.yml:/p]", "Volume=/srv/app/a.yml\n", NULL},
                {"volumes: [/srv/example.com:/www/example.com]", "Volume=/srv/example.com\n", NULL},
                {"volumes: [/opt/seafile:/p]", "Volume=/opt/seafile\n", NULL},
                {"volumes: [./acme.json:/p]", "/@folder/project/acme.json:/p", NULL},
                {"volumes: [/etc/a.conf:/p]", "Volume=/etc/a.conf\n", NULL},
                {"volumes: [/etc/localtime:/p:ro, /var/log/a:/q:ro]", "/etc/localtime:/p:ro", "Volume=/"},
                {"volumes: [/var/run/docker.sock:/p]", "sees only the containers of its own machine", "Volume=/"},
                {"volumes: [/mnt/a/b:/p], x-faering: {shared: /mnt/a}", "/mnt/a/b:/p", "Volume=/"},
                {"volumes: ['/srv/100%n:/p']", "compose.yaml:2:29: the cluster cannot keep track", NULL},
                {"volumes: [/data]", "Volume=project.web.%i.data-", NULL},
                {"tty: true", "Volume=project.web.%i.image-", NULL},
                {"volumes: [./pages:/image:ro]", "Files=b@v", "Volume="},
                {"tmpfs: /image", "Files=b@v", "Volume="},
        };

        (void)state;
        for (size_t i = 0; i < ARRAY_SIZE(cases); i++)
                expect(cases[i][0], "", cases[i][1], cases[i][2]);
        expect("volumes: [rows:/p]", "volumes: {rows: }", "Volume=project_rows\n", NULL);
        expect("volumes: [rows:/p]", "volumes: {rows: {external: true}}", "\"external\":[\"rows\"]", NULL);
        expect("volumes: [rows:/p]", "volumes: {rows: {driver_opts: {type: none, o: bind, device: /srv/x}}}",
               "Volume=/srv/x\n", "Volume=project_rows");
        expect("volumes: [rows:/p]", "volumes: {rows: {driver_opts: {type: tmpfs, device: tmpfs}}}", "project_rows",
               "Volume=project_rows");
        expect("secrets: [{source: key, mode: 0400, uid: '70'}]", "secrets: {key: {environment: SET}}",
               "\"text\":\"set\",\"mode\":256,\"uid\":70", NULL);
        expect("secrets: [key]", "secrets: {key: {environment: UNSET}}",
               "compose.yaml:3:17: the variable UNSET is not set", NULL);
        expect("configs: [key]", "configs: {key: {external: true}}", "belong to Docker Swarm", NULL);
}

static void test_keys_become_settings_of_the_unit(void **state) {
        static const char *const cases[][3] = {
                {"restart: unless-stopped", "Restart=always\n", "StartLimitBurst"},
                {"restart: 'no'", "StartLimitIntervalSec=0\n", "Restart="},
                {"restart: 'on-failure:3'", "StartLimitIntervalSec=infinity\nStartLimitBurst=4\n", NULL},
                {"restart: always, deploy: {restart_policy: {condition: on-failure, delay: 5s}}",
                 "Restart=on-failure\nRestartSec=5000ms\n", NULL},
                {"restart: sometimes", "compose.yaml:2:19: expected no", NULL},
                {"stop_grace_period: 2m", "TimeoutStopSec=130\n", NULL},
                {"ports: [80-82:80-82, '127.0.0.1:53:53/udp', '[::1]:90:90']",
                 "Port=80-82/tcp\nPort=127.0.0.1:53/udp\nPort=[::1]:90/tcp\n", NULL},
                {"ports: [80, 8000-8010:81], scale: 2", "Files=b@v", "Port="},
                {"ports: [80:80], deploy: {replicas: 2}", "Port=80/tcp\n", NULL},
                {"ports: [80:80], deploy: {replicas: 2}, volumes: [./pages:/p]", "web can have only one instance",
                 NULL},
                {"healthcheck: {test: 'true'}", "HealthCheck=container:project.web.%i\n", NULL},
                {"healthcheck: {disable: true}", "Files=b@v", "HealthCheck="},
                {"deploy: {resources: {reservations: {cpus: '0.5', memory: 64m}}}", "Memory=67108864\nCPU=0.500\n",
                 NULL},
                {"devices: [/dev/dri]", "may run on a machine that lacks /dev/dri", NULL},
                {"x-faering: {machines: [m1, disk=ssd]}", "MachineName=m1\nMachineMetadata=disk=ssd\n", NULL},
                {"x-faering: {machines: \"m1\\nExecStart=x\"}", "each entry must be", NULL},
                {"x-faering: {machine: m1}", "did you mean machines", NULL},
                {"x-faering: {once: true}", "Once=true\n", NULL},
                {"x-faering: {schedule: daily}", "OnCalendar=daily\n", NULL},
                {"x-faering: {schedule: '@hourly'}", "OnCalendar=hourly\n", NULL},
                {"x-faering: {schedule: '*/20 3 * * 1-2,7'}", "OnCalendar=Sun,Mon,Tue *-*-* 03:00,20,40:00\n", NULL},
                {"x-faering: {schedule: '0 0 1 JAN fri'}",
                 "OnCalendar=*-01-01 00:00:00\nOnCalendar=Fri *-01-* 00:00:00\n", NULL},
                {"x-faering: {schedule: '61 * * * *'}", "the schedule cannot be read", NULL},
                {"build: {context: app, dockerfile: D, args: [A=b, C], no_cache: true}",
                 "\"--build-arg=A=b\",\"--no-cache=true\",\"--file=/project/app/D\",\"--\",\"/project/app\"", NULL},
                {"build: {ssh: [default]}", "cannot use ssh", NULL},
        };

        (void)state;
        for (size_t i = 0; i < ARRAY_SIZE(cases); i++)
                expect(cases[i][0], "", cases[i][1], cases[i][2]);
        expect("depends_on: {a-b: {condition: service_healthy, restart: true}}", "  a-b: {image: x}",
               "Needs=project.a-b@.service healthy\n", NULL);
        expect("depends_on: {seed: {condition: service_completed_successfully}, db: {condition: service_started}}",
               "  seed: {image: x, depends_on: {migrate: {condition: service_completed_successfully}}}\n"
               "  migrate: {image: x, depends_on: {db: {condition: service_healthy}}}\n  db: {image: x}",
               "Needs=project-db@.service healthy\n", "migrate");
        expect("network_mode: 'service:vpn'", "  vpn: {image: x}", "\nFollows=vpn ", "Network=");
        expect("tty: true", "x-faering: {machines: m1}", "MachineName=m1\n", NULL);
        expect("x-faering: {machines: m2}", "x-faering: {machines: m1}", "MachineName=m2\n", "MachineName=m1");
}

static void test_a_service_has_all_its_names_in_the_cluster_network(void **state) {
        static const char *const cases[][4] = {
                {"tty: true", "", "\nNetwork=project_default web project-web-%i\n", "Together="},
                {"tty: true", "", "\"NetworkMode\":\"cluster:project-web@%i.service\"", "\"create\":{\"Labels"},
                {"container_name: box, hostname: own, networks: {default: {aliases: [other]}}",
                 "  a: {image: x, links: ['web:linked']}",
                 "Network=project_default box linked other web own project-web-%i\n", NULL},
                {"networks: {default: {aliases: ['a b']}}", "", "no container finds web by this name", "default a b"},
                {"networks: [n]", "networks: {n: {name: 'a %n', internal: true}}", "\nInternalNetwork=a+20+25n web",
                 NULL},
                {"networks: [n]", "networks: {n: {driver: overlay, ipam: {driver: default}}}", "\nNetwork=project_n ",
                 "Together="},
                {"networks: [n]", "networks: {n: {external: true}}", "\nNetwork=n web", "Together="},
                {"network_mode: host", "", "Files=", "Network="},
                {"network_mode: none", "", "Files=", "Network="},
        };

        (void)state;
        for (size_t i = 0; i < ARRAY_SIZE(cases); i++)
                expect(cases[i][0], cases[i][1], cases[i][2], cases[i][3]);
}

static void test_what_only_a_bridge_can_do_keeps_the_application_on_one_machine(void **state) {
        static const char *const cases[][2] = {
                {"tty: true", "networks: {default: {ipam: {config: [{subnet: 172.30.0.0/24}]}}}"},
                {"tty: true", "networks: {default: {enable_ipv6: true}}"},
                {"tty: true", "networks: {default: {driver_opts: {com.docker.network.driver.mtu: '1400'}}}"},
                {"mac_address: '02:42:ac:11:00:02'", ""},
                {"external_links: [other]", ""},
                {"tty: true", "  proxy: {image: x, volumes: ['/var/run/docker.sock:/var/run/docker.sock:ro']}"},
        };

        (void)state;
        for (size_t i = 0; i < ARRAY_SIZE(cases); i++)
                expect(cases[i][0], cases[i][1], "Together=application:project network:project_default\n", "cluster:");
}

/* The text is recorded from before the cluster network. A deploy that needs bridges must find such a unit unchanged. */
static void test_a_unit_on_bridges_keeps_its_text(void **state) {
        (void)state;
        expect("volumes: [rows:/rows], ports: [81:80], depends_on: [db], mac_address: '02:42:ac:11:00:02', tmpfs: "
               "/image",
               "  db: {image: x}\nvolumes: {rows: }",
               "TimeoutStopSec=20\n\n[X-Fleet]\nTogether=application:project network:project_default\nFiles=b@v\n"
               "Needs=project-db@.service\nPort=81/tcp\nVolume=project_rows\n\n[X-Faering]\nApplication=project\n{",
               "cluster:");
}

/* The network "n" has a neighbour on its bridge, or with `is_bound` one in the cluster network. */
static void expect_both_forms(bool is_bound) {
        _cleanup_free_ char *text = str_printf("services: {web: {image: x, networks: [n, default]%s}, db: {image: x}}\n"
                                               "networks: {n: {external: true}}",
                                               is_bound ? ", external_links: [other]" : "");
        json_auto_t *neighbour = json_pack("{s:s}", "n", "other");
        _cleanup_compose_project_ ComposeProject project = {0};
        _cleanup_app_draft_ AppDraft draft = {0};
        const Service *web;

        assert_int_equal(
                draft_knowing(slice_from(text),
                              is_bound ? (AppKnown){.off_bridge = neighbour} : (AppKnown){.on_bridge = neighbour},
                              &project, &draft, NULL),
                0);
        web = version_service(draft.version, "web");
        assert_non_null(strstr(web->unit, "\nNetwork=n web"));
        assert_non_null(strstr(web->unit, "network:n"));
        assert_int_equal(web->bridges.length, is_bound ? 2 : 1);
        assert_int_equal(web->n_cluster, is_bound ? 1 : 2);
        assert_int_equal(service_shares_machine(version_service(draft.version, "db")), is_bound);
}

static void test_a_shared_network_is_joined_in_the_form_of_its_neighbours_too(void **state) {
        (void)state;
        expect_both_forms(false);
        expect_both_forms(true);
}

static void test_only_services_that_share_something_share_a_machine(void **state) {
        static const char *const cases[][4] = {
                {"tty: true", "", "Avoids=project-web@*.service\n", "Together="},
                {"volumes: [/own], ports: [81:80]", "", "Avoids=", "Together="},
                {"volumes: [rows:/p]", "volumes: {rows: }", "Together=data:project:project_rows\n", "Avoids="},
                {"volumes: [rows:/p]", "volumes: {rows: {driver_opts: {type: tmpfs, device: tmpfs}}}",
                 "Together=data:", NULL},
                {"volumes: [/srv/a/b:/p]", "  db: {image: x, volumes: [/srv/a:/p]}",
                 "Together=data:project:+2fsrv+2fa\n", NULL},
                {"volumes: [/run/a:/p]", "  db: {image: x, volumes: [/run/a/b.sock:/p]}",
                 "Together=data:project:+2frun+2fa\n", NULL},
                {"volumes: [/run/a:/p, /etc/localtime:/q]", "  db: {image: x, volumes: [/etc/localtime:/q]}",
                 "Avoids=", "Together="},
                {"volumes: [/mnt/a:/p], x-faering: {shared: /mnt}", "  db: {image: x, volumes: [/mnt/a:/p]}",
                 "Avoids=", "Together="},
                {"network_mode: 'service:vpn'", "  vpn: {image: x}", "Together=container:project:vpn\n", NULL},
                {"tty: true", "  a: {image: x, pid: 'service:web'}", "Together=container:project:web\n", NULL},
                {"volumes_from: ['db:ro']", "  db: {image: x}", "Together=container:project:db\n", NULL},
                {"network_mode: host", "  db: {image: x}", "Avoids=", "Together="},
                {"ports: ['127.0.0.1:81:80']", "  a: {image: x, network_mode: host}", "Together=host:project\n", NULL},
                {"ipc: host", "  a: {image: x, ipc: host}", "Together=host:project\n", NULL},
                {"x-faering: {schedule: daily}", "", "AccuracySec=1s\n\n[X-Fleet]\nTogether=timer:project.web.%i\n",
                 NULL},
                {"x-faering: {once: true}", "", "Once=", "Volume="},
                {"x-faering: {once: true}", "  a: {image: x, volumes_from: [web]}", "Volume=project.web.%i.image-",
                 NULL},
        };

        (void)state;
        for (size_t i = 0; i < ARRAY_SIZE(cases); i++)
                expect(cases[i][0], cases[i][1], cases[i][2], cases[i][3]);
}

static void test_docker_sock_is_the_engine_that_runs_the_service(void **state) {
        static const char *const cases[][3] = {
                {"volumes: ['/var/run/docker.sock:/s:ro']", "\"Source\":\"/run/faering/containers.sock\"",
                 "/run/docker.sock"},
                {"volumes: [{type: bind, source: /run//docker.sock, target: /s}]", "containers.sock",
                 "CreateMountpoint\":true"},
                {"deploy: {mode: global}, volumes: ['/run/docker.sock:/s']", "containers.sock", "/run/docker.sock"},
                {"volumes: ['/run/docker.sock:/s'], x-faering: {docker_socket: host}", "/run/docker.sock:/s",
                 "containers.sock"},
                {"volumes: ['/run/user/1000/docker.sock:/s']", "/run/user/1000/docker.sock:/s", "containers.sock"},
                {"volumes: ['/var/run/:/host/run:ro']", "at /host/run/faering/containers.sock", NULL},
                {"volumes: ['/run:/run', '/run/docker.sock:/s']", "containers.sock", "in this folder"},
                {"volumes: ['/run:/run'], x-faering: {docker_socket: host}", "/run:/run", "docker.sock"},
                {"x-faering: {docker_socket: host}", "docker_socket has no effect", NULL},
                {"x-faering: {docker_socket: true}", "must be faering or host", NULL},
        };

        (void)state;
        for (size_t i = 0; i < ARRAY_SIZE(cases); i++)
                expect(cases[i][0], "", cases[i][1], cases[i][2]);
}

static void test_publish_becomes_a_key_of_the_unit(void **state) {
        static const char *const cases[][4] = {
                {"x-faering: {publish: [81=B.example/api/, 'web:80=a.example']}", "",
                 "Publish=a.example 80\nPublish=b.example/api 81\n", NULL},
                {"ports: [80:8000, 443:8443, 81:8000]", "x-faering: {publish: 'web:8000=a.example'}", "\nPort=81/tcp\n",
                 "443/tcp\":["},
                {"ports: [80:80, 443:443/udp], x-faering: {publish: 80=a.example}", "", "\nPort=443/udp\n", "Port=80"},
                {"network_mode: host, x-faering: {publish: 80=a.example}", "", "Publish=", "Network="},
                {"mac_address: '02:42:ac:11:00:02', x-faering: {publish: 80=a.example}", "",
                 "InternalNetwork=project.web+3apublished\n", NULL},
                {"x-faering: {publish: a.example}", "", "compose.yaml:2:31: publish: expected PORT=HOST", NULL},
                {"x-faering: {publish: 80}", "", "publish: expected PORT=HOST", NULL},
                {"x-faering: {publish: \"80=a.example\\nExecStart=x\"}", "", "expected a host name", NULL},
                {"x-faering: {publish: '80=a.example/%n'}", "", "a path may have", NULL},
                {"x-faering: {publish: 'db:80=a.example'}", "", "it names another service", NULL},
                {"x-faering: {publish: [80=a.example, 81=A.example.]}", "", "a.example is given twice", NULL},
                {"tty: true", "x-faering: {publish: 'wbe:80=a.example'}", "there is no service \"wbe\"", NULL},
                {"x-faering: {publish: 80=a.example, once: true}", "", "meant to end", NULL},
                {"network_mode: 'service:vpn', x-faering: {publish: 80=a.example}", "  vpn: {image: x}",
                 "no address of its own", NULL},
                {"network_mode: none, x-faering: {publish: 80=a.example}", "", "it has no network", NULL},
                {"x-faering: {publish: ['81=*.A.example/b  hsts https', '22=:2222 proxy-protocol']}", "",
                 "Publish=*.a.example/b 81 https hsts\nPublish=:2222 22 proxy-protocol\n", NULL},
                {"ports: ['2222:22', '80:80'], x-faering: {publish: '22=:2222'}", "", "\nPort=80/tcp\n", "Port=2222"},
                {"ports: ['2222:22/udp'], x-faering: {publish: '22=:2222'}", "", "\nPort=2222/udp\n", NULL},
                {"ports: ['2222:22'], x-faering: {publish: '2222=:2222 proxy-protocol'}", "", "Did you mean web:22?",
                 NULL},
                {"ports: [80:80, 443:443], x-faering: {publish: 443=a.example passthrough}", "",
                 "Publish=a.example 443 passthrough\n", "Port="},
                {"ports: [80:8080, 443:8443], x-faering: {publish: 8443=a.example passthrough proxy-protocol}", "",
                 "Publish=a.example 8443 proxy-protocol passthrough=8080\n", NULL},
                {"ports: [80:8080], x-faering: {publish: 443=a.example passthrough=80}", "",
                 "Publish=a.example 443 passthrough=80\n", NULL},
                {"x-faering: {publish: '53=:53/udp'}", "", "does not support UDP", NULL},
                {"x-faering: {publish: '80=a.example strip-prefix'}", "", "needs a path", NULL},
                {"x-faering: {publish: \"80=a.example hsts\\nExecStart=x\"}", "", "is not an option", NULL},
                {"x-faering: {publish: [80=a.example, 80=a.example hsts]}", "", "given twice", NULL},
                {"x-faering: {publish: 80=a.example, redirect: WWW.a.example=a.example}", "",
                 "Publish=a.example 80\nRedirect=www.a.example a.example\n", NULL},
                {"x-faering: {publish: 80=a.example/b}", "x-faering: {redirect: [b.example=a.example]}",
                 "\nRedirect=b.example a.example\n", NULL},
                {"x-faering: {publish: '80=*.a.example', redirect: a.example=www.a.example}", "",
                 "\nRedirect=a.example www.a.example\n", NULL},
                {"x-faering: {redirect: a.example}", "", "compose.yaml:2:31: redirect: expected HOST=TARGET", NULL},
                {"x-faering: {redirect: a.example=a.example}", "", "to itself", NULL},
                {"x-faering: {publish: 80=a.example, redirect: a.example=b.example}", "", "given twice", NULL},
        };

        (void)state;
        for (size_t i = 0; i < ARRAY_SIZE(cases); i++)
                expect(cases[i][0], cases[i][1], cases[i][2], cases[i][3]);
}

static void test_an_option_for_publishing_holds_until_the_file_changes_that_name(void **state) {
        /* The file's entries, the option, which takes a name back if it has no "=", and what is published then. */
        static const char *const steps[][3] = {
                {"", "web:80=a.example", "{\"a.example\":80}"},
                {"81=b.example", NULL, "{\"a.example\":80,\"b.example\":81}"},
                {"81=b.example", "b.example", "{\"a.example\":80}"},
                {"81=b.example", NULL, "{\"a.example\":80}"},
                {"82=b.example, 83=a.example", NULL, "{\"a.example\":83,\"b.example\":82}"},
                {"", NULL, NULL},
        };
        _cleanup_head_ Head head = {0};

        (void)state;
        for (size_t i = 0; i < ARRAY_SIZE(steps); i++) {
                _cleanup_free_ char *text = str_printf("services: {web: {image: x, x-faering: {publish: [%s]}}}",
                                                       steps[i][0]),
                                    *result = NULL;
                _cleanup_compose_project_ ComposeProject read = {0}, project = {0};
                _cleanup_app_draft_ AppDraft draft = {0};
                json_auto_t *given = json_object(), *web = NULL;

                assert_true(!steps[i][1] ||
                            app_publish_read_option(strchr(steps[i][1], '=') ? WISH_PUBLISH : WISH_UNPUBLISH,
                                                    steps[i][1], given, NULL) == 0);
                assert_int_equal(load_bundle(slice_from(text), &read, NULL), 0);
                assert_int_equal(app_publish_remember(&read, given, &head.options, NULL), 0);
                assert_int_equal(draft_knowing(slice_from(text), (AppKnown){.publish = &head.options.publish}, &project,
                                               &draft, NULL),
                                 0);
                web = service_write(version_service(draft.version, "web"));
                result = json_dumps(json_object_get(web, "publish"), JSON_COMPACT);
                assert_string_equal(result ?: "", steps[i][2] ?: "");
        }
        assert_int_equal(head.options.publish.keys.length, 0);
}

static void test_a_name_is_taken_back_by_what_gave_it(void **state) {
        static const char *const cases[][2] = {{"web:80=a.example/b=c hsts", "a.example/b=c"},
                                               {"80=a.example", "a.example"},
                                               {"a.example/b=c", "a.example/b=c"},
                                               {"git:22=:2222", ":2222"},
                                               {":2222", ":2222"},
                                               {"www.a.example=a.example", "www.a.example"}};

        (void)state;
        for (size_t i = 0; i < ARRAY_SIZE(cases); i++) {
                json_auto_t *given = json_object();

                assert_int_equal(app_publish_read_option(WISH_UNPUBLISH, cases[i][0], given, NULL), 0);
                assert_string_equal(json_object_iter_key(json_object_iter(given)), cases[i][1]);
        }
}

static void test_a_redirect_must_lead_to_a_service(void **state) {
        /* The file's entries, the name that is taken back, and whether that is refused. */
        static const char *const cases[][3] = {{"b.example=a.example", NULL, NULL},
                                               {"b.example=a.example", "a.example", "refused"},
                                               {"b.example=c.example", NULL, "refused"},
                                               {"b.example=c.example", "b.example", NULL},
                                               {"b.example=a.example, c.example=b.example", NULL, "refused"}};

        (void)state;
        for (size_t i = 0; i < ARRAY_SIZE(cases); i++) {
                _cleanup_free_ char *text = str_printf(
                        "services: {web: {image: x, x-faering: {publish: 80=a.example, redirect: [%s]}}}", cases[i][0]);
                _cleanup_compose_project_ ComposeProject read = {0};
                json_auto_t *given = json_object();
                _cleanup_head_ Head head = {0};

                assert_true(!cases[i][1] || app_publish_read_option(WISH_UNPUBLISH, cases[i][1], given, NULL) == 0);
                assert_int_equal(load_bundle(slice_from(text), &read, NULL), 0);
                assert_int_equal(app_publish_remember(&read, given, &head.options, NULL), cases[i][2] ? -EINVAL : 0);
        }
}

static void test_labels_for_traefik_give_protocols_and_tcp_ports(void **state) {
        json_auto_t *arguments = json_array();
        json_auto_t *service =
                json_pack("{s:{s:s, s:s, s:s, s:s, s:s}}", "labels", "traefik.http.routers.a.rule", "Host(`a.example`)",
                          "traefik.http.services.a.loadbalancer.server.port", "81",
                          "traefik.http.services.a.loadbalancer.server.scheme", "h2c", "traefik.tcp.routers.b.rule",
                          "HostSNI(`*`)", "traefik.tcp.services.b.loadbalancer.server.port", "22");
        _cleanup_buffer_ Buffer text = BUFFER_INIT;

        (void)state;
        assert_int_equal(app_publish_suggest("git", service, arguments), 0);
        join(arguments, ",", &text);
        assert_string_equal(buffer_string(&text), "git:81=a.example h2c,git:22=:PORT");
}

static void test_labels_for_traefik_give_suggestions(void **state) {
        json_auto_t *arguments = json_array();
        json_auto_t *service = json_pack("{s:{s:s, s:s, s:s}}", "labels", "traefik.http.routers.a.rule",
                                         "Host(`A.example`) || Host(`not a name`) || Host(`b.example`)",
                                         "traefik.http.routers.b.rule", "Host(`c.example`) && PathPrefix(`/api`)",
                                         "traefik.http.services.a.loadbalancer.server.port", "81");
        _cleanup_buffer_ Buffer text = BUFFER_INIT;

        (void)state;
        assert_int_equal(app_publish_suggest("web", service, arguments), 0);
        join(arguments, " ", &text);
        assert_string_equal(buffer_string(&text), "web:81=a.example web:81=b.example web:81=c.example/api");
}

static void test_only_units_with_data_get_the_keys_for_copies(void **state) {
        static const char top[] = "x-faering: {copy_every: 1h, copy_to: [m1, m2]}";
        static const char *const cases[][4] = {
                {"tty: true", top, "CopyEvery=1h\nCopyTo=m1 m2\n\n[X-Faering]", NULL},
                {"x-faering: {copy_every: 5min, copy_keep: 2d}", top, "CopyEvery=5min\nCopyKeep=2d\nCopyTo=", NULL},
                {"x-faering: {copy_every: never}", top, "CopyTo=", "CopyEvery"},
                {"tmpfs: /image", top, "compose.yaml:3:13: no service has data", "CopyEvery"},
                {"tmpfs: /image, x-faering: {copy_pause: 1s}", "", "web has no data, so its copy_pause", "CopyPause"},
                {"x-faering: {once: true}, volumes: [/srv/a:/a]", "  db: {image: x}\nx-faering: {copy_every: 1h}",
                 "CopyEvery=1h\n", NULL},
                {"x-faering: {once: true}, volumes: [/srv/a:/a]",
                 "  db: {image: x, volumes: [/srv/a:/a]}\nx-faering: {copy_every: 1h}", "Once=", "CopyEvery"},
                {"tmpfs: /image, network_mode: 'service:db'", "  db: {image: x}\nx-faering: {copy_every: 1h}",
                 "\nFollowsCopies=", "CopyEvery"},
                {"x-faering: {copy_every: 60}", "", "compose.yaml:2:31: copy_every: the unit is missing", NULL},
                {"x-faering: {copy_every: \"1h\\nExecStart=x\"}", "", "copy_every: expected a time", NULL},
                {"x-faering: {copy_keep: never}", "", "copy_keep: expected a time", NULL},
                {"x-faering: {copy_every: true}", "", "copy_every must be a time", NULL},
                {"x-faering: {copy_to: 'm%i'}", "", "copy_to: expected a host name", NULL},
                {"tty: true", "x-faering: {copy-every: 1h}", "did you mean copy_every", NULL},
                {"tty: true", "x-faering: {before_copy: sync}", "belongs into the x-faering of a service", NULL},
                {"x-faering: {before_copy: sync}", "",
                 "CopyBefore=/bin/sh /run/faering/files/%n/before-copy project.web.%i\n", NULL},
                {"x-faering: {before_copy: 'a >$SET'}", "", "exec \\\"$1\\\" '/bin/sh' '-c' 'a >set'\\n", NULL},
                {"x-faering: {before_copy: [sleep, 1]}", "", "exec \\\"$1\\\" 'sleep' '1'\\n", NULL},
                {"x-faering: {before_copy: []}", "", "before_copy must be a command", NULL},
                {"x-faering: {before_copy: [a, {b: c}]}", "", "before_copy must be a command", NULL},
                {"x-faering: {before_copy: a, once: true}", "", "a container that keeps running", NULL},
                {"tmpfs: /image, x-faering: {before_copy: a}", "", "would never run", NULL},
        };

        (void)state;
        for (size_t i = 0; i < ARRAY_SIZE(cases); i++)
                expect(cases[i][0], cases[i][1], cases[i][2], cases[i][3]);
}

static void test_an_option_for_copies_holds_until_the_file_changes_that_key(void **state) {
        static const char *const cases[][2] = {
                {"x-faering: {copy_every: 1h}", "5min"},
                {"x-faering: {copy_every: 1h, copy_keep: 1d}", "5min"},
                {"x-faering: {copy_every: 2h}", "2h"},
                {"", ""},
        };
        _cleanup_copy_settings_ CopySettings options = {0};
        _cleanup_head_ Head head = {0};

        (void)state;
        assert_int_equal(app_copying_read_option(COPY_KEY_EVERY, "soon", &options, NULL), -EINVAL);
        assert_int_equal(app_copying_read_option(COPY_KEY_EVERY, "5min", &options, NULL), 0);
        for (size_t i = 0; i < ARRAY_SIZE(cases); i++) {
                _cleanup_free_ char *text = str_printf("services: {db: {image: x}}\n%s", cases[i][0]);
                _cleanup_compose_project_ ComposeProject project = {0};
                _cleanup_app_draft_ AppDraft draft = {0};

                assert_int_equal(draft_bundle(slice_from(text), &project, &draft, NULL), 0);
                assert_true(i > 0 || app_copying_remember(&head.options, draft.version, &options) == 0);
                assert_string_equal(copies_overall(&head.options, draft.version, COPY_KEY_EVERY), cases[i][1]);
        }
}

#define ENDPOINT "Endpoint=vip\n"

/* Returns the unit that "job" gets in the second project, as version 5 after the first. The caller frees it. */
static char *finish_after(const char *first, const char *second, const char *bundle, const char *lacks, bool is_old) {
        _cleanup_compose_project_ ComposeProject old_project = {0}, project = {0};
        _cleanup_app_draft_ AppDraft old = {0}, draft = {0};
        _cleanup_string_list_ StringList lacking = {0};
        Service *job;

        assert_int_equal(draft_bundle(slice_from(first), &old_project, &old, NULL), 0);
        assert_int_equal(draft_bundle(slice_from(second), &project, &draft, NULL), 0);
        assert_int_equal(string_list_add(&lacking, lacks), 0);
        job = version_service(old.version, "job");
        job->has_old_unit = is_old;
        if (is_old && job->n_cluster > 0) { /* the text that 0.3.0 wrote */
                char *line = strstr(job->unit, ENDPOINT);

                memmove(line, line + strlen(ENDPOINT), strlen(line + strlen(ENDPOINT)) + 1);
        }
        job = version_service(draft.version, "job");
        assert_int_equal(app_draft_finish(&draft, job, bundle, &(AppEarlier){old.version, &lacking, 5}), 0);
        return strdup(job->unit);
}

#define WITH_DATA(volume, how)                                                                                         \
        "services: {db: {image: x, volumes: ['" volume ":/d']}, pool: {image: x, depends_on: [db]}, "                  \
        "job: {image: x, depends_on: {pool: {condition: service_started" how "}}, x-faering: {once: true}}}\n"         \
        "volumes: {one: , two: }"

static void test_container_name_waits_for_a_change_of_a_unit_of_0_3(void **state) {
        static const char plain[] = "services: {job: {image: x, network_mode: none}}",
                          named[] = "services: {job: {image: x, network_mode: none, container_name: box}}";
        _cleanup_free_ char *kept = finish_after(plain, named, "b@v", "", true);
        _cleanup_free_ char *changed = finish_after(plain, named, "b@w", "", true);
        _cleanup_free_ char *later = finish_after(plain, named, "b@v", "", false);

        (void)state;
        assert_null(strstr(kept, "box"));
        assert_non_null(strstr(changed, "\nEnvironment=FAERING_CONTAINER_NAME=box\n"));
        assert_non_null(strstr(later, "\nEnvironment=FAERING_CONTAINER_NAME=box\n"));
}

static void test_a_job_keeps_its_text_until_it_changes_or_meets_new_data(void **state) {
        static const char *const cases[][4] = {
                {WITH_DATA("one", ""), "b@v", "", "\nSince=1\n"},
                {WITH_DATA("one", ""), "b@w", "", "\nSince=5\n"},
                {WITH_DATA("two", ""), "b@v", "", "\nSince=5\n"},
                {WITH_DATA("one", ""), "b@v", "project_one", "\nSince=5\n"},
        };

        (void)state;
        for (size_t i = 0; i < ARRAY_SIZE(cases); i++) {
                _cleanup_free_ char *unit =
                        finish_after(WITH_DATA("one", ""), cases[i][0], cases[i][1], cases[i][2], false);

                if (!str_ends_with(unit, cases[i][3]))
                        fail_msg("case %zu gives:\n%s", i, unit);
        }
}

static void test_a_unit_of_the_last_release_gets_the_new_keys_with_its_next_change(void **state) {
        const char *required = WITH_DATA("one", ""), *optional = WITH_DATA("one", ", required: false");
        _cleanup_free_ char *kept = finish_after(required, optional, "b@v", "", true);
        _cleanup_free_ char *changed = finish_after(required, optional, "b@w", "", true);
        _cleanup_free_ char *asked = finish_after(required, optional, "b@v", "", false);

        (void)state;
        assert_true(str_ends_with(kept, "Application=project\nSince=1\n"));
        assert_true(str_ends_with(changed, "\nOptional=project-pool@.service\n" ENDPOINT "Since=5\n"));
        assert_true(str_ends_with(asked, "\nOptional=project-pool@.service\n" ENDPOINT "Since=5\n"));
}

static void test_a_slip_in_our_extension_is_reported(void **state) {
        static const char *const cases[][3] = {
                {"x-Faering: {once: true}", "", "2:19: x-Faering has no effect; did you mean x-faering?"},
                {"x-fearing: {copy_evry: 1h}", "", "x-fearing has no effect"},
                {"deploy: {x-faering: {once: true}}", "", "x-faering has no effect here"},
                {"labels: {x-faering.once: 'true'}", "", "x-faering.once has no effect here"},
                {"volumes: [{type: volume, target: /a, x-faering: {copy_every: 1h}}]", "", "has no effect here"},
                {"volumes: [aa:/a]", "volumes: {aa: {x-faering: {copy_every: 1h}}}",
                 "3:16: x-faering has no effect here"},
                {"init: true", "x-faring: {machines: m1}", "x-faring has no effect"},
                {"init: true", "  x-faering: {machines: m1}", "x-faering"},
                {"init: true", "include: [a.yaml]\n== a.yaml\nx-faering: {machines: m1}\nservices: {a: {image: x}}",
                 "of an included file"},
                {"ports: ['8080:80'], x-faering: {publish: 8080=a.test}", "", "Did you mean web:80?"},
        };

        (void)state;
        for (size_t i = 0; i < ARRAY_SIZE(cases); i++)
                expect(cases[i][0], cases[i][1], cases[i][2], NULL);
        expect("x-caching: {size: 1}", "x-template: {x-faering: {once: true}}", "[Unit]", "no effect");
        expect("ports: ['8080:80', '81:8080'], x-faering: {publish: 8080=a.test}", "", "[Unit]", "Did you mean");
}

static void test_names_of_two_applications_differ(void **state) {
        (void)state;
        assert_string_equal(app_unit_name("a-b", "c", 1, "service").text, "a-b-c@1.service");
        assert_string_equal(app_unit_name("a", "b-c", 0, "timer").text, "a.b-c@.timer");
        assert_string_equal(app_container_name("a", "b-c", 10).text, "a.b-c.10");
        assert_int_equal(app_name_check("a.b", NULL), -EINVAL);
        assert_false(app_owns_unit("a", "[Unit]\n\n[X-Faering]\nApplication=a-b\n"));
}

static void test_a_diff_names_files_and_shows_no_content(void **state) {
        json_auto_t *old =
                json_pack("[{s:s, s:s}, {s:s}]", "path", "files/%2Fetc%2Fa/b", "data", "b2xk", "path", "files/%2Fgone");
        json_auto_t *new = json_pack("[{s:s, s:s}]", "path", "files/%2Fetc%2Fa/b", "data", "bmV3"),
                    *phrases = json_array();
        _cleanup_buffer_ Buffer text = BUFFER_INIT;
        _cleanup_version_ Version *version = version_new("shop");
        const Service *web = version_add_service(version, "web");

        (void)state;
        assert_int_equal(app_diff((AppSide){web, old}, (AppSide){web, new}, phrases), 0);
        join(phrases, ", ", &text);
        assert_string_equal(buffer_string(&text), "file /etc/a/b, file /gone (removed)");
}

static void test_an_entry_of_shared_that_covers_nothing_is_reported(void **state) {
        static const char *const idle[] = {"typo",    "/mnt/nf", "/mnt/nfs/",  "/mnt/nfs/a/b",
                                           "/inside", "./here",  "project_vol"};
        static const char mounts[] = "volumes: ['vol:/v', '/mnt//nfs/a/:/inside', './here:/h']";

        (void)state;
        for (size_t i = 0; i < ARRAY_SIZE(idle); i++) {
                _cleanup_free_ char *keys = str_printf("%s, x-faering: {shared: [vol, %s]}", mounts, idle[i]);
                _cleanup_free_ char *warning = str_printf("\"%s\" under shared has no effect", idle[i]);

                expect(keys, "volumes: {vol: }", warning, "\"vol\" under");
        }
        expect("volumes: ['/mnt//nfs/a/:/a'], x-faering: {shared: [/mnt, /mnt/nfs/a]}", "", "[X-Fleet]", "no effect");
}

static void test_a_schedule_that_never_comes_is_reported(void **state) {
        static const struct {
                const char *schedule;
                bool comes;
        } cases[] = {
                {"0 0 30 2 *", false},       {"0 0 31 4,jun *", false}, {"*-02-30", false},
                {"2020-01-01 03:00", false}, {"Mon 2030-01-01", false}, {"2029-02-29", false},
                {"0 0 29 2 *", true},        {"0 0 30 2 mon", true},    {"0 0 31 4,5 *", true},
                {"Tue 2030-01-01", true},    {"Mon *-02-29", true},
        };

        (void)state;
        for (size_t i = 0; i < ARRAY_SIZE(cases); i++) {
                _cleanup_free_ char *keys = str_printf("x-faering: {schedule: '%s'}", cases[i].schedule);

                expect(keys, "", "OnCalendar=", cases[i].comes ? "never starts" : NULL);
                if (!cases[i].comes)
                        expect(keys, "", "never starts web", NULL);
        }
}

int main(void) {
        const struct CMUnitTest tests[] = {
                cmocka_unit_test(test_a_database_port_for_the_whole_network_is_reported),
                cmocka_unit_test(test_each_mount_comes_from_its_place),
                cmocka_unit_test(test_keys_become_settings_of_the_unit),
                cmocka_unit_test(test_a_service_has_all_its_names_in_the_cluster_network),
                cmocka_unit_test(test_what_only_a_bridge_can_do_keeps_the_application_on_one_machine),
                cmocka_unit_test(test_a_unit_on_bridges_keeps_its_text),
                cmocka_unit_test(test_a_shared_network_is_joined_in_the_form_of_its_neighbours_too),
                cmocka_unit_test(test_only_services_that_share_something_share_a_machine),
                cmocka_unit_test(test_docker_sock_is_the_engine_that_runs_the_service),
                cmocka_unit_test(test_publish_becomes_a_key_of_the_unit),
                cmocka_unit_test(test_an_option_for_publishing_holds_until_the_file_changes_that_name),
                cmocka_unit_test(test_a_name_is_taken_back_by_what_gave_it),
                cmocka_unit_test(test_a_redirect_must_lead_to_a_service),
                cmocka_unit_test(test_labels_for_traefik_give_protocols_and_tcp_ports),
                cmocka_unit_test(test_labels_for_traefik_give_suggestions),
                cmocka_unit_test(test_only_units_with_data_get_the_keys_for_copies),
                cmocka_unit_test(test_an_option_for_copies_holds_until_the_file_changes_that_key),
                cmocka_unit_test(test_container_name_waits_for_a_change_of_a_unit_of_0_3),
                cmocka_unit_test(test_a_job_keeps_its_text_until_it_changes_or_meets_new_data),
                cmocka_unit_test(test_a_unit_of_the_last_release_gets_the_new_keys_with_its_next_change),
                cmocka_unit_test(test_a_slip_in_our_extension_is_reported),
                cmocka_unit_test(test_names_of_two_applications_differ),
                cmocka_unit_test(test_a_diff_names_files_and_shows_no_content),
                cmocka_unit_test(test_an_entry_of_shared_that_covers_nothing_is_reported),
                cmocka_unit_test(test_a_schedule_that_never_comes_is_reported),
        };

        return cmocka_run_group_tests(tests, NULL, NULL);
}
