/* What a deploy key may and may not do: one case for each line of the lists. */
#include <errno.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "app/deploy-key/test-sides.h"

#define WEB "services:\n  web:\n    image: web\n"
#define DB "volumes: {rows: }\nservices:\n  db:\n    image: db\n    volumes: [rows:/rows]\n"
#define OTHER "  other:\n    image: web\n"

typedef struct Case {
        const char *granted, *wanted;
        const char *refusal; /* a part of it; NULL: the key may */
        DeployBounds bounds;
        const char *shared; /* a network that another application is in */
} Case;

static void draft_side(const char *text, Side *side) {
        Error error = ERROR_NONE;

        if (side_draft(slice_from(text), side, &error) != 0)
                fail_msg("%s\n%s", text, error.text);
}

static void expect(Case one) {
        _cleanup_side_ Side granted = {0}, wanted = {0};
        _cleanup_string_list_ StringList shared = {0};
        Error error = ERROR_NONE;
        int r;

        draft_side(one.granted, &granted);
        draft_side(one.wanted, &wanted);
        if (one.shared)
                assert_int_equal(string_list_add(&shared, one.shared), 0);
        r = side_check(&granted, &wanted, one.bounds, &shared, &error);
        if (one.refusal ? r != -EPERM || !strstr(error.text, one.refusal) : r != 0)
                fail_msg("%s\nexpected \"%s\", and got %d \"%s\"", one.wanted, one.refusal ?: "", r, error.text);
}

static void expect_each(const Case *cases, size_t count) {
        for (size_t i = 0; i < count; i++)
                expect(cases[i]);
}

typedef enum Danger { HARMLESS, ROOT } Danger;

/* Each is the fourth line of the file. */
static const struct {
        const char *line, *phrase;
        Danger danger;
} grants[] = {
        {"privileged: true", "\"privileged\"", ROOT},
        {"cap_add: [SYS_ADMIN]", "the capability CAP_SYS_ADMIN", ROOT},
        {"cap_add: [all]", "the capability ALL", ROOT},
        {"security_opt: ['seccomp=unconfined']", "profile for seccomp", ROOT},
        {"security_opt: ['apparmor:unconfined']", "profile for apparmor", ROOT},
        {"security_opt: ['systempaths=unconfined']", "\"security_opt\"", ROOT},
        {"devices: [/dev/sda]", "the device /dev/sda", ROOT},
        {"device_cgroup_rules: ['b 8:* rw']", "\"device_cgroup_rules\"", ROOT},
        {"annotations: {run.oci.keep_original_groups: '1'}", "\"annotations\"", ROOT},
        {"cgroup: host", "\"cgroup\"", ROOT},
        {"cgroup_parent: system.slice", "\"cgroup_parent\"", ROOT},
        {"pid: host", "\"pid: host\"", ROOT},
        {"ipc: host", "\"ipc: host\"", ROOT},
        {"uts: host", "\"uts\"", ROOT},
        {"network_mode: host", "the machine's network", ROOT},
        {"network_mode: 'container:bank.db.1'", "of the container bank.db.1", ROOT},
        {"pid: 'container:bank.db.1'", "of the container bank.db.1", ROOT},
        {"volumes_from: ['container:bank.db.1']", "of the container bank.db.1", ROOT},
        {"volumes: ['/etc:/host:ro']", "the machine's path /etc", ROOT},
        {"volumes: ['/srv/x:/x']", "the machine's path /srv/x to write to", ROOT},
        {"volumes: ['/etc/localtime:/etc/localtime']", "/etc/localtime to write to", ROOT},
        {"volumes: ['/var/run/docker.sock:/s']", "docker.sock", ROOT},
        {"volumes: [{type: bind, source: /run, target: '/a:b'}]", "the machine's path /run", ROOT},
        {"volumes: [{type: bind, source: ./a, target: /a, bind: {propagation: rshared}}]", "the propagation rshared",
         ROOT},
        {"tmpfs: ['/t:rbind']", "the option rbind", ROOT},
        {"tmpfs: ['/t:size=1m,dev']", "the option dev", ROOT},
        {"volumes: ['/etc/timezone:/etc/timezone:ro']", "the machine's path /etc/timezone", HARMLESS},
        {"volumes: ['/etc/localtime:/proc/version:ro']", "a mount at /proc/version", HARMLESS},
        {"volumes: [{type: bind, source: /usr/share/zoneinfo, target: /z, read_only: true, bind: {recursive: "
         "writable}}]",
         "/usr/share/zoneinfo to write to", ROOT},
        {"volumes: ['./a.txt:/proc/sys/kernel/core_pattern:ro']", "a mount at /proc/sys", HARMLESS},
        {"tmpfs: [/./sys//class]", "a mount at /sys/class", HARMLESS},
        {"tmpfs: [/dev]", "a mount at /dev", HARMLESS},
        {"ports: ['8080:80']", "the port 8080/tcp", HARMLESS},
        {"ports: ['127.0.0.1:53:53/udp']", "the port 127.0.0.1:53/udp", HARMLESS},
        {"ports: ['80']", "a free port for 80/tcp", HARMLESS},
        {"x-faering: {publish: 80=bank.example.org}", "the published name bank.example.org", HARMLESS},
        {"x-faering: {publish: '22=:2222'}", "the published port 2222", HARMLESS},
        {"network_mode: bridge", "the shared network bridge", HARMLESS},
        {"network_mode: bank_default", "the shared network bank_default", HARMLESS},
        {"container_name: postgres", "the container name postgres", HARMLESS},
        {"labels: {faering.name: x}", "label faering.name", HARMLESS},
        {"labels: {Traefik.enable: 'true'}", "label Traefik.enable", HARMLESS},
        {"labels: {com.docker.compose.version: '2'}", "label com.docker.compose.version", HARMLESS},
        {"sysctls: {net.ipv4.ip_forward: 1}", "\"sysctls\"", HARMLESS},
        {"ulimits: {memlock: -1}", "\"ulimits\"", HARMLESS},
        {"oom_score_adj: -1000", "\"oom_score_adj\"", HARMLESS},
        {"oom_kill_disable: true", "\"oom_kill_disable\"", HARMLESS},
        {"cpu_shares: 100000", "\"cpu_shares\"", HARMLESS},
        {"ulimits: {core: 1000000}", "\"ulimits\" for core", HARMLESS},
        {"ulimits: {nofile: {soft: 1024, hard: 2000000}}", "\"ulimits\" for nofile", HARMLESS},
        {"ulimits: {nproc: 9, rtprio: 1}", "\"ulimits\" for rtprio", HARMLESS},
        {"sysctls: {net.core.somaxconn: 65536}", "\"sysctls\" for net.core.somaxconn", HARMLESS},
        {"logging: {options: {max-size: 257m}}", "the size of the logs (max-size times max-file) of web above 512m",
         HARMLESS},
        {"logging: {options: {max-file: 52}}", "the size of the logs", HARMLESS},
        {"logging: {options: {max-size: 9999999t, max-file: 100}}", "web", HARMLESS},
        {"logging: {options: {max-size: 1k, max-file: 101}}", "\"logging\"", HARMLESS},
        {"logging: {options: {tag: sshd}}", "\"logging\"", HARMLESS},
        {"logging: {options: {env: SYSLOG_IDENTIFIER}}", "\"logging\"", HARMLESS},
        {"logging: {options: {labels: syslog.identifier}}", "\"logging\"", HARMLESS},
        {"logging: {options: {mode: non-blocking, max-buffer-size: 9g}}", "\"logging\"", HARMLESS},
        {"blkio_config: {weight: 1000}", "\"blkio_config\"", HARMLESS},
        {"dns: 127.0.0.53", "\"dns\"", HARMLESS},
        {"logging: {driver: journald}", "\"logging\"", HARMLESS},
        {"deploy: {mode: global}", "a place on each machine", HARMLESS},
};

static void test_the_own_keys_in_the_store_need_no_grant(_unused_ void **state) {
        expect((Case){WEB, WEB "    x-faering: {store: true}\n", .refusal = NULL});
}

static void test_each_use_needs_a_grant(void **state) {
        (void)state;
        for (size_t i = 0; i < ARRAY_SIZE(grants); i++) {
                _cleanup_free_ char *with = str_printf(WEB "    %s\n", grants[i].line);
                _cleanup_free_ char *changed = str_printf("%s    command: new\n", with);
                _cleanup_free_ char *moved = str_printf(WEB OTHER "    %s\n", grants[i].line);
                _cleanup_side_ Side side = {0};
                Error why = ERROR_NONE;

                expect((Case){WEB, with, .refusal = grants[i].phrase});
                expect((Case){WEB, with, .refusal = "compose.yaml:4:"});
                expect((Case){WEB, with, .refusal = "by deploying this once with \"faering deploy --name project\""});
                expect((Case){with, changed, .refusal = NULL});
                if (grants[i].danger == ROOT)
                        expect((Case){with, moved, .refusal = "cannot"});
                draft_side(with, &side);
                if (key_find_root(side_version(&side), &why) != (grants[i].danger == ROOT))
                        fail_msg("%s: %s", grants[i].line, why.text);
        }
}

/* A key may add each, also to a new service, and take it back. An administrator's restriction stays all the same. */
static void test_harmless_settings_need_no_grant(_unused_ void **state) {
        static const char *const lines[] = {
                "logging: {driver: json-file, options: {max-size: 100m, max-file: 5, compress: 'true', tag: web}}",
                "logging: {options: {max-size: 0.25 GB}}",
                "logging: {driver: local, options: {env: STAGE, labels: team}}",
                "logging: {driver: none}",
                "volumes: ['/etc/localtime:/etc/localtime:ro', '/usr/share/zoneinfo:/usr/share/zoneinfo:ro']",
                "ulimits: {nofile: {soft: 65536, hard: 1048576}, nproc: 65535, core: 0}",
                "sysctls: {net.core.somaxconn: 1024, net.ipv4.tcp_keepalive_time: 30}",
                "oom_score_adj: 500",
                "cpu_shares: 512",
                "cpuset: '0'",
                "mem_limit: 64m\n    memswap_limit: 128m\n    mem_swappiness: 10",
                "runtime: runc\n    userns_mode: host\n    isolation: default",
        };
        const StringList shared = {0};

        for (size_t i = 0; i < ARRAY_SIZE(lines); i++) {
                _cleanup_free_ char *text = str_printf(WEB "    %s\n" OTHER "    %s\n", lines[i], lines[i]);
                _cleanup_side_ Side plain = {0}, with = {0};

                expect((Case){WEB, text, .refusal = NULL});
                draft_side(WEB, &plain);
                draft_side(text, &with);
                assert_int_equal(side_check_after(&plain, &with, &plain, (DeployBounds){0}, &shared, NULL), 0);
        }
        expect((Case){WEB, WEB "    mem_limit: 64m\n    memswap_limit: 129m\n", .refusal = "memswap_limit"});
        expect((Case){WEB "    cpu_shares: 2\n", WEB "    cpu_shares: 512\n", .refusal = "without this setting"});
        expect((Case){WEB "    ulimits: {nproc: 9}\n", WEB "    ulimits: {nproc: 9, nofile: 9}\n", .refusal = NULL});
        expect((Case){WEB "    logging: {options: {max-size: 9g}}\n", WEB "    logging: {options: {max-size: 5g}}\n",
                      .refusal = NULL});
}

static void test_ordinary_changes_are_free(void **state) {
        (void)state;
        expect((Case){WEB,
                      "volumes: {new: }\nnetworks: {back: {internal: true}}\nsecrets: {s: {file: ./s.txt}}\n"
                      "configs: {c: {content: x}}\nx-common: {privileged: true}\n"
                      "services:\n"
                      "  web:\n"
                      "    build: {context: ., args: {A: b}, target: t, secrets: [s]}\n"
                      "    command: x\n    entrypoint: y\n    environment: {A: b}\n    user: '1'\n    working_dir: /w\n"
                      "    hostname: h\n    init: true\n    read_only: true\n    restart: always\n    tty: true\n"
                      "    healthcheck: {test: 'true'}\n    labels: {version: '2'}\n    expose: [80]\n"
                      "    cap_drop: [ALL]\n    cap_add: [CHOWN]\n    security_opt: [no-new-privileges]\n"
                      "    mem_limit: 1g\n    cpus: 1\n    pids_limit: 9\n    shm_size: 1g\n    stop_grace_period: 1m\n"
                      "    tmpfs: ['/tmp:size=1m,mode=1777', /dev/shm/x]\n    secrets: [s]\n    configs: [c]\n"
                      "    volumes: [new:/new, ./files:/files, './a.conf:/a.conf:ro', /unnamed, ./large:/large:ro]\n"
                      "    networks: {default: {aliases: [www]}, back: }\n    depends_on: [cache]\n"
                      "    x-faering: {machines: m1, copy_every: 1h, before_copy: sync}\n"
                      "  cache: {image: cache, networks: [back], cgroup: private}\n"
                      "  task: {image: web, network_mode: none, x-faering: {schedule: daily}}\n",
                      .refusal = NULL});
}

static void test_a_grant_is_for_one_service_and_one_value(void **state) {
        static const Case cases[] = {
                {WEB "    ports: ['8080:80']\n", WEB "    ports: ['8080:81']\n", .refusal = NULL},
                {WEB "    ports: ['8080:80']\n", WEB "    ports:\n    - 8080:80\n    - 8081:80\n",
                 .refusal = "compose.yaml:6:"},
                {WEB "    ports: ['8080:80']\n", WEB OTHER "    ports: ['8080:80']\n",
                 .refusal = "give other the port"},
                {WEB "    ports: ['127.0.0.1:80:80']\n", WEB "    ports: ['80:80']\n", .refusal = "the port 80/tcp"},
                {WEB "    ports: ['80']\n", WEB "    ports: ['80:80']\n", .refusal = "the port 80/tcp"},
                {WEB "    volumes: ['/srv/a:/a']\n", WEB "    volumes: ['/srv/a:/a', '/srv/a:/b:ro']\n",
                 .refusal = NULL},
                {WEB "    volumes: ['/srv/a:/a:ro']\n", WEB "    volumes: ['/srv/a:/a']\n", .refusal = "to write to"},
                {WEB "    volumes: ['/srv/a:/a:ro']\n", WEB "    volumes: ['/srv/a/link:/a:ro']\n",
                 .refusal = "/srv/a/link"},
                {WEB "    x-faering: {publish: 80=a.example.org}\n",
                 WEB "    x-faering: {publish: 80=a.example.org/api}\n", .refusal = "a.example.org/api"},
                {WEB "    x-faering: {publish: 80=a.example.org}\n",
                 WEB "x-faering:\n  publish: web:81=a.example.org\n  redirect: b.example.org=a.example.org\n",
                 .refusal = "compose.yaml:6:"},
                {WEB "    x-faering: {publish: 80=a.example.org}\n", WEB, .refusal = NULL},
                {WEB "    x-faering: {publish: 80=a.example.org}\n",
                 WEB "    x-faering: {publish: 443=a.example.org passthrough}\n",
                 .refusal = "passthrough for a.example.org"},
                {WEB "    x-faering: {publish: 443=a.example.org passthrough}\n",
                 WEB "    x-faering: {publish: 8443=a.example.org passthrough=8080}\n", .refusal = NULL},
                {WEB "    x-faering: {publish: 443=a.example.org passthrough}\n",
                 WEB "    x-faering: {publish: 443=b.example.org passthrough}\n", .refusal = "b.example.org"},
                {WEB "    volumes: ['/run/docker.sock:/s']\n    x-faering: {docker_socket: host}\n",
                 WEB "    volumes: ['/var/run/docker.sock:/s']\n", .refusal = NULL},
                {WEB "    volumes: ['/run/docker.sock:/s']\n", WEB "    volumes: ['/run:/s']\n",
                 .refusal = "path /run"},
                {WEB "    privileged: true\n" OTHER, WEB "    privileged: true\n" OTHER "    pid: service:web\n",
                 .refusal = "\"pid\" of the container project.web.1"},
                {WEB OTHER, WEB OTHER "    network_mode: service:web\n", .refusal = "of the container project.web.1"},
                {WEB "    logging: {options: {max-size: 1m}}\n", WEB OTHER "    logging: {options: {max-size: 1m}}\n",
                 .refusal = NULL},
        };

        (void)state;
        expect_each(cases, ARRAY_SIZE(cases));
}

#define MOUNTS "    volumes: [vol:/v]\n"
#define JOINS "    networks: [n]\n"
#define PROXY "networks: {n: {external: true, name: proxy}}\n"

static void test_volumes_and_networks_of_others(void **state) {
        static const Case cases[] = {
                {WEB, WEB MOUNTS "volumes: {vol: {name: bank_rows}}\n", .refusal = "the foreign volume bank_rows"},
                {WEB, WEB MOUNTS "volumes: {vol: {name: project_x_rows}}\n",
                 .refusal = "the foreign volume project_x_rows"},
                {WEB, WEB MOUNTS "volumes: {vol: {name: projects.folder}}\n", .refusal = "the foreign volume"},
                {WEB, WEB MOUNTS "volumes: {vol: {name: project.folder}}\n", .refusal = "the foreign volume"},
                {WEB, WEB MOUNTS "volumes: {vol: {name: project.incoming.1}}\n", .refusal = "the foreign volume"},
                {WEB, WEB MOUNTS "volumes: {vol: {name: project_vol, external: true}}\n",
                 .refusal = "the foreign volume"},
                {WEB, WEB MOUNTS "volumes: {vol: {driver_opts: {type: none, o: bind, device: /srv}}}\n",
                 .refusal = "--amounts-to-root"},
                {WEB, WEB MOUNTS "volumes: {vol: {driver_opts: {type: nfs, o: addr=a, device: ':/'}}}\n",
                 .refusal = "with these driver_opts"},
                {WEB, WEB MOUNTS "volumes: {vol: {labels: {faering.x: y}}}\n", .refusal = "label faering.x"},
                {WEB, WEB JOINS PROXY, .refusal = "a place in the shared network proxy"},
                {WEB, WEB JOINS "networks: {n: {name: bank_default}}\n", .refusal = "the shared network bank_default"},
                {WEB, WEB JOINS "networks: {n: {name: project_n, external: true}}\n", .refusal = "the shared network"},
                {WEB, WEB JOINS "networks: {n: {name: host, external: true}}\n", .refusal = "the machine's network"},
                {WEB, WEB JOINS "networks: {n: {name: 'cluster:bank-db@1.service'}}\n",
                 .refusal = "the shared network"},
                {WEB, WEB JOINS "networks: {n: }\n", .refusal = "the shared network project_n", .shared = "project_n"},
                {WEB, WEB JOINS "networks: {n: {ipam: {config: [{subnet: 10.0.0.0/8}]}}}\n",
                 .refusal = "the bridge project_n"},
                {WEB JOINS PROXY, WEB JOINS "    command: new\n" PROXY, .refusal = NULL},
                {WEB JOINS PROXY, WEB "    networks: {n: {aliases: [db]}}\n" PROXY,
                 .refusal = "the name db in the shared network proxy"},
                {WEB JOINS PROXY, WEB JOINS "    hostname: db\n" PROXY, .refusal = "the name db"},
                {WEB JOINS PROXY, WEB JOINS OTHER "    links: ['web:db']\n" PROXY, .refusal = "the name db"},
                {WEB JOINS PROXY, WEB JOINS OTHER JOINS PROXY, .refusal = "give other a place"},
                {WEB, WEB OTHER, .refusal = "give other a place in the shared network project_default",
                 .shared = "project_default"},
                {WEB, WEB "    command: new\n", .refusal = NULL, .shared = "project_default"},
                {WEB "    mac_address: 02:00:00:00:00:01\n", WEB "    mac_address: 02:00:00:00:00:02\n",
                 .refusal = "MacAddress"},
                {WEB "    mac_address: 02:00:00:00:00:01\n", WEB "    mac_address: 02:00:00:00:00:01\n" OTHER,
                 .refusal = NULL},
        };

        (void)state;
        expect_each(cases, ARRAY_SIZE(cases));
}

#define TWO "    volumes: [aa:/a, bb:/b]\n"
#define BIND "driver_opts: {type: none, o: bind, device: /srv}"

static void test_no_spelling_hides_a_volume_or_a_network(void **state) {
        static const Case cases[] = {
                {WEB, WEB TWO "volumes: {aa: , bb: {name: project_aa, " BIND "}}\n",
                 .refusal = "with these driver_opts"},
                {WEB, WEB MOUNTS "volumes: {vol: {name: project.x}}\n", .refusal = "the foreign volume"},
                {WEB, WEB MOUNTS "    x-faering: {shared: vol}\nvolumes: {vol: {name: 'project.incoming.a%i'}}\n",
                 .refusal = "the foreign volume"},
                {WEB, WEB MOUNTS "volumes: {vol: {name: /@bundle/files/x}}\n",
                 .refusal = "give web /@bundle/files/x as its data"},
                {WEB, WEB MOUNTS "volumes: {vol: {name: /@bundle/files/x, external: true}}\n",
                 .refusal = "/@bundle/files/x as its data"},
                {WEB, WEB MOUNTS "volumes: {vol: {labels: {faering.application: bank}}}\n",
                 .refusal = "label faering.application"},
                {WEB, WEB JOINS OTHER "    network_mode: project_n\nnetworks: {n: }\n",
                 .refusal = "give other a place in the shared network project_n"},
                {WEB, WEB JOINS "networks: {n: {name: disabled}}\n", .refusal = "the shared network disabled"},
                {WEB "    network_mode: proxy\n", WEB "    network_mode: proxy\n    hostname: db\n",
                 .refusal = "the name db in the shared network proxy"},
                {WEB JOINS PROXY, WEB JOINS "networks: {n: {name: proxy, internal: true}}\n",
                 .refusal = "compose.yaml:4:16: the key ci cannot change the settings of the shared network proxy"},
                {WEB, WEB "networks: {default: {internal: true}}\n", .refusal = "the settings of the shared network",
                 .shared = "project_default"},
                {WEB JOINS OTHER "networks: {n: {name: back, internal: true}}\n", "services:\n" OTHER,
                 .refusal = "the settings of the shared network back"},
        };

        (void)state;
        expect_each(cases, ARRAY_SIZE(cases));
}

static void test_restrictions_stay(void **state) {
        static const Case cases[] = {
                {WEB "    cap_drop: [ALL]\n", WEB, .refusal = "run web without the drop of CAP_"},
                {WEB "    cap_drop: [ALL]\n", WEB "    cap_drop: [ALL]\n    cap_add: [NET_RAW]\n",
                 .refusal = "CAP_NET_RAW"},
                {WEB "    cap_drop: [NET_RAW]\n", WEB "    cap_drop: [ALL]\n", .refusal = NULL},
                {WEB "    security_opt: [no-new-privileges]\n", WEB "    security_opt: ['no-new-privileges:false']\n",
                 .refusal = "without no-new-privileges"},
                {WEB "    security_opt: ['apparmor=strict']\n", WEB, .refusal = "without this profile for apparmor"},
                {WEB "    network_mode: none\n", WEB, .refusal = "without its isolation from the outside"},
                {WEB "networks: {default: {internal: true}}\n", WEB, .refusal = "without its isolation"},
                {WEB "    read_only: true\n", WEB, .refusal = "without this setting of \"read_only\""},
                {WEB "    cpuset: '0'\n", WEB, .refusal = "without this setting of \"cpuset\""},
                {WEB "x-faering: {machines: m1}\n", WEB, .refusal = "without the choice of machines (m1)"},
                {WEB "x-faering: {machines: m1}\n", WEB "x-faering: {machines: [m1, m2]}\n",
                 .refusal = "compose.yaml:4:"},
                {WEB "x-faering: {machines: m1}\n", WEB OTHER "x-faering: {machines: m1}\n", .refusal = NULL},
                {WEB "    x-faering: {machines: m1}\n", WEB "    x-faering: {machines: m1}\n" OTHER,
                 .refusal = "add other without the choice of machines"},
        };

        (void)state;
        expect_each(cases, ARRAY_SIZE(cases));
}

static void test_instances_and_limits_have_bounds(void **state) {
        static const Case cases[] = {
                {WEB, WEB "    scale: 2\n",
                 .refusal = "compose.yaml:4:5: the key ci cannot raise the instances of web to 2"},
                {WEB, WEB "    deploy: {replicas: 3}\n",
                 .refusal = "\"faering app allow project ci --max-instances 3\""},
                {WEB, WEB "    scale: 3\n", .refusal = NULL, .bounds.instances = 3},
                {WEB, WEB "    scale: 3\n" OTHER, .refusal = "of all services to 4", .bounds.instances = 3},
                {WEB "    scale: 5\n", WEB "    scale: 4\n", .refusal = NULL, .bounds.instances = 3},
                {WEB, WEB OTHER "    scale: 2\n", .refusal = "the instances of other"},
                {WEB, WEB "  a: &a {image: a}\n  b: *a\n  c: *a\n  d: *a\n  e: *a\n", .refusal = NULL},
                {WEB, WEB "  a: &a {image: a}\n  b: *a\n  c: *a\n  d: *a\n  e: *a\n  f: *a\n",
                 .refusal = "more than 5 services"},
                {WEB, WEB "  a: &a {image: a}\n  b: *a\n  c: *a\n  d: *a\n  e: *a\n  f: *a\n", .refusal = NULL,
                 .bounds.instances = 7},
                {WEB "    mem_limit: 64m\n", WEB "    mem_limit: 32m\n", .refusal = NULL},
                {WEB "    mem_limit: 64m\n", WEB "    mem_limit: 1g\n",
                 .refusal = "allow project ci --max-memory 1024m\""},
                {WEB "    mem_limit: 64m\n", WEB "    mem_limit: 1g\n", .refusal = NULL, .bounds.memory = 1 << 30},
                {WEB "    mem_limit: 64m\n", WEB "    mem_limit: -1\n", .refusal = "without a limit of memory"},
                {WEB "    mem_limit: 64m\n", WEB, .refusal = "which may be 1024m at most", .bounds.memory = 1 << 30},
                {WEB "    mem_limit: 64m\n", WEB "    mem_limit: 64m\n" OTHER, .refusal = "run other without a limit"},
                {WEB "    mem_limit: 64m\n", WEB "    mem_limit: 64m\n    memswap_limit: -1\n",
                 .refusal = "memswap_limit"},
                {WEB, WEB OTHER, .refusal = "run other without a limit of memory", .bounds.memory = 1 << 30},
                {WEB, WEB "    mem_reservation: 1g\n", .refusal = "the reservation of memory"},
                {WEB "    cpus: 0.5\n", WEB "    deploy: {resources: {limits: {cpus: 2}}}\n",
                 .refusal = "--max-cpus 2\""},
                {WEB "    cpus: 0.5\n", WEB "    cpu_quota: 50000\n", .refusal = NULL},
                {WEB "    cpus: 0.5\n", WEB "    cpu_quota: 50000\n    cpu_period: 1000\n", .refusal = "above 0.5"},
                {WEB "    cpus: 0.5\n", WEB "    cpus: 1.1\n", .refusal = NULL, .bounds.millicpus = 1100},
                {WEB, WEB "    deploy: {resources: {reservations: {cpus: 4}}}\n",
                 .refusal = "the reservation of processors"},
                {WEB, WEB "    stop_grace_period: 1000h\n", .refusal = "raise the time to stop of web above 300s"},
                {WEB "    stop_grace_period: 1h\n", WEB "    stop_grace_period: 30m\n", .refusal = NULL},
                {WEB "    pids_limit: 10\n", WEB "    pids_limit: 11\n", .refusal = "the limit of processes"},
        };

        (void)state;
        expect_each(cases, ARRAY_SIZE(cases));
}

#define COPIES(keys) "x-faering: {" keys "}\n"

static void test_data_and_copies_stay(void **state) {
        static const Case cases[] = {
                {DB OTHER, "services:\n" OTHER, .refusal = "remove db, which has data"},
                {DB, DB "    scale: 0\n", .refusal = "remove db, which has data"},
                {DB, "services:\n  db: {image: db, volumes: [/other]}\n",
                 .refusal = "take the data in project_rows away from db"},
                {WEB "    volumes: [./rows:/rows]\n", WEB "    volumes: ['./rows:/rows:ro']\n",
                 .refusal = "take all data that it writes away"},
                {DB OTHER "    volumes: ['rows:/rows:ro']\n", DB, .refusal = "remove other, which has data"},
                {DB, DB "    x-faering: {shared: rows}\n", .refusal = "take the data in project_rows away"},
                {DB, DB COPIES("recover_after: 1h"), .refusal = "recover_after of db from never to 1h"},
                {DB COPIES("recover_after: 1h"), DB, .refusal = "recover_after of db from 1h to never"},
                {DB COPIES("recover_after: 1h"), DB COPIES("recover_after: 2h"), .refusal = "compose.yaml:6:"},
                {DB, DB OTHER "    volumes: [/r]\n    x-faering: {recover_after: 1h}\n",
                 .refusal = "recover_after of other"},
                {DB COPIES("recover_after: 1h"), DB OTHER "    volumes: [/r]\n" COPIES("recover_after: 60min"),
                 .refusal = NULL},
                {DB, DB COPIES("mirror: 1G"), .refusal = "change mirror of db from never to 1G"},
                {DB COPIES("mirror: 1G"), DB, .refusal = "change mirror of db from 1G to never"},
                {DB COPIES("mirror: 1G"), DB COPIES("mirror: 2G"), .refusal = "change mirror of db from 1G to 2G"},
                {DB COPIES("mirror: 1G"), DB OTHER "    volumes: [/r]\n" COPIES("mirror: 1024M"), .refusal = NULL},
                {DB COPIES("copy_every: 1h"), DB, .refusal = "copy_every from 1h to the default"},
                {DB COPIES("copy_every: 1h"), DB COPIES("copy_every: 2h"), .refusal = "compose.yaml:6:"},
                {DB COPIES("copy_every: 1h"), DB "    x-faering: {copy_every: never}\n" COPIES("copy_every: 1h"),
                 .refusal = "weaken"},
                {DB COPIES("copy_every: 1h"), DB COPIES("copy_every: 1min, copy_keep: 30d"), .refusal = NULL},
                {DB COPIES("copy_every: 1h"), DB COPIES("copy_every: 1h, copy_keep: 1d"), .refusal = "copy_keep"},
                {DB COPIES("copy_every: 1h"), DB COPIES("copy_every: 1h, copy_pause: 1s"), .refusal = "copy_pause"},
                {DB COPIES("copy_every: 1h"), DB COPIES("copy_every: 1h, copy_to: gone"), .refusal = "copy_to"},
                {DB COPIES("copy_every: 1h"),
                 DB OTHER "    volumes: [rows:/r]\n    x-faering: {copy_keep: 1d}\n" COPIES("copy_every: 1h"),
                 .refusal = "weaken the copies of other"},
                {DB COPIES("copy_every: 1h"), DB OTHER "    volumes: [rows:/r]\n" COPIES("copy_every: 1h"),
                 .refusal = NULL},
                {DB "    x-faering: {before_copy: dump}\n", DB, .refusal = "dropping before_copy"},
                {DB OTHER, DB, .refusal = NULL},
                {DB OTHER "    volumes: [/r]\n", DB OTHER "    volumes: [/r]\n    x-faering: {same_data: true}\n",
                 .refusal = "change \"same_data\" of other"},
                {DB OTHER "    volumes: [/r]\n    x-faering: {same_data: true}\n", DB OTHER "    volumes: [/r]\n",
                 .refusal = "change \"same_data\" of other"},
                {DB, DB "    x-faering: {several_writers: true}\n", .refusal = "give db \"several_writers\""},
                {DB "    x-faering: {several_writers: true}\n",
                 DB "    x-faering: {several_writers: true}\n    command: new\n", .refusal = NULL},
        };

        (void)state;
        expect_each(cases, ARRAY_SIZE(cases));
}

#define MIRRORED COPIES("mirror: 1G")
#define OWN_KEYS(keys) "    x-faering: {" keys "}\n"
#define SHARES "    volumes: [rows:/rows]\n"
#define UNNAMED "    volumes: [/own]\n"
#define UNNAMED_AND_SHARES "    volumes: [/own, rows:/rows]\n"

static void test_a_key_cannot_keep_a_group_from_its_mirrors_partner(_unused_ void **state) {
        static const Case cases[] = {
                {DB MIRRORED, DB OWN_KEYS("machines: [m1]") MIRRORED, .refusal = "choose machines for db"},
                {DB MIRRORED, DB OWN_KEYS("machines: [disk=ssd]") MIRRORED, .refusal = "choose machines for db"},
                {DB MIRRORED, DB COPIES("mirror: 1G, machines: [m1, m2]"), .refusal = "choose machines for db"},
                {DB MIRRORED, DB OTHER SHARES OWN_KEYS("machines: [m1]") MIRRORED,
                 .refusal = "choose machines for other"},
                {DB OTHER OWN_KEYS("machines: [m1]") MIRRORED, DB OTHER SHARES OWN_KEYS("machines: [m1]") MIRRORED,
                 .refusal = "choose machines for other"},
                {DB OTHER UNNAMED OWN_KEYS("machines: [m2, m3]") MIRRORED,
                 DB OTHER UNNAMED_AND_SHARES OWN_KEYS("machines: [m2, m3]") MIRRORED,
                 .refusal = "choose machines for other"},
                {DB OTHER MIRRORED, DB OWN_KEYS("apart: x") OTHER OWN_KEYS("apart: x") MIRRORED,
                 .refusal = "keep db apart from other"},
                {DB OTHER MIRRORED, DB OTHER OWN_KEYS("machines: [m1]") MIRRORED, .refusal = NULL},
                {DB COPIES("mirror: 1G, machines: [m1, m2]"), DB OTHER SHARES COPIES("mirror: 1G, machines: [m2, m1]"),
                 .refusal = NULL},
                {DB OTHER UNNAMED COPIES("mirror: 1G, machines: [m1, m2]"),
                 DB OTHER UNNAMED_AND_SHARES COPIES("mirror: 1G, machines: [m1, m2]"), .refusal = NULL},
                {DB, DB OWN_KEYS("machines: [m1]"), .refusal = NULL},
        };

        expect_each(cases, ARRAY_SIZE(cases));
}

#define DB_AND_NEW "volumes: {rows: , new: }\nservices:\n  db:\n    image: db\n"

static void test_a_key_takes_back_the_data_that_it_has_added(_unused_ void **state) {
        static const struct {
                const char *granted, *running, *wanted, *refusal;
        } cases[] = {
                {WEB, DB "  web: {image: web}\n", WEB, NULL},
                {WEB, DB "  web: {image: web}\n", DB "    scale: 0\n  web: {image: web}\n", NULL},
                {WEB, WEB "    volumes: [./files:/files, /unnamed]\n", WEB, NULL},
                {DB, DB OTHER "    volumes: [rows:/rows]\n", DB, NULL},
                {DB, DB_AND_NEW "    volumes: [rows:/rows, new:/new]\n", DB, NULL},
                {DB "    scale: 0\n", DB, DB "    scale: 0\n", NULL},
                {DB, DB_AND_NEW "    volumes: [rows:/rows, new:/new]\n", DB_AND_NEW "    volumes: [new:/new]\n",
                 "take the data in project_rows"},
                {DB, DB_AND_NEW "    volumes: [rows:/rows, new:/new]\n",
                 DB_AND_NEW "    volumes: [rows:/new, new:/rows]\n", "take the data at /rows"},
                {DB, DB OTHER "    volumes: [rows:/rows]\n",
                 "volumes: {rows: }\nservices:\n" OTHER "    volumes: [rows:/rows]\n", "remove db"},
        };

        for (size_t i = 0; i < ARRAY_SIZE(cases); i++) {
                _cleanup_side_ Side granted = {0}, running = {0}, wanted = {0};
                Error error = ERROR_NONE;
                int r;

                draft_side(cases[i].granted, &granted);
                draft_side(cases[i].running, &running);
                draft_side(cases[i].wanted, &wanted);
                r = side_check_after(&granted, &running, &wanted, (DeployBounds){0}, &(StringList){0}, &error);
                if (cases[i].refusal ? !strstr(error.text, cases[i].refusal) : r != 0)
                        fail_msg("case %zu: %s", i, error.text);
        }
}

#define THEIRS(mounts) "volumes: {vol: {external: true}}\n" WEB "    volumes: [" mounts "]\n"
#define PART(path) "{type: volume, source: vol, target: /v, read_only: true, volume: {subpath: " path "}}"
#define OWN(mounts) "volumes: {vol: }\n" WEB "    volumes: [" mounts "]\n"
#define NFS(mounts)                                                                                                    \
        "volumes: {vol: {driver_opts: {type: nfs, o: addr=a, device: ':/'}}}\n" WEB "    volumes: [" mounts "]\n"
#define HEIR OTHER "    volumes_from: [web]\n    volumes: [/v]\n"

static void test_grants_have_an_extent(_unused_ void **state) {
        static const Case cases[] = {
                {THEIRS(PART("a")), THEIRS("'vol:/v:ro'"),
                 .refusal = "compose.yaml:5:15: the key ci cannot give web more of vol"},
                {THEIRS(PART("a")), THEIRS(PART("a/link")), .refusal = "more of vol"},
                {THEIRS(PART("a")), THEIRS(PART("./a/")), .refusal = NULL},
                {THEIRS("'vol:/v:ro'"), THEIRS(PART("a")), .refusal = NULL},
                {THEIRS("vol:/v") "    tmpfs: [/v/private]\n", THEIRS("vol:/v"), .refusal = "more of vol"},
                {THEIRS("'vol:/v:ro'") "    tmpfs: [/v/a/b]\n", THEIRS("'vol:/w:ro'") "    tmpfs: [/w/a]\n",
                 .refusal = NULL},
                {THEIRS("'vol:/v:ro'") HEIR, THEIRS("'vol:/w:ro'") HEIR, .refusal = "give other more of vol"},
                {NFS("'vol:/v:ro'"), NFS("vol:/v"), .refusal = "more of project_vol"},
                {NFS(PART("a")), OWN("vol:/v"), .refusal = "without its driver_opts"},
                {OWN("{type: bind, source: /srv, target: /s, bind: {recursive: disabled}}"), OWN("/srv:/s"),
                 .refusal = "more of /srv"},
                {OWN(PART("a")), OWN("vol:/v"), .refusal = NULL},
                {OWN("./pg:/d"), OWN("./data/pg:/d"), .refusal = "take the data at /d away from web"},
                {OWN("vol:/d"), OWN("vol:/e"), .refusal = "take the data at /d away"},
                {OWN("vol:/d"), OWN("vol:/d, /d/base"), .refusal = "take the data at /d/base away"},
                {OWN("./data/pg:/d/pg"), OWN("./data:/d/"), .refusal = NULL},
                {OWN("/d") "    scale: 2\n", OWN("/d"), .refusal = "remove instance 2 of web"},
                {WEB "    ulimits: {nproc: 9}\n", WEB, .refusal = "without this setting of \"ulimits\""},
                {WEB "    ulimits: {memlock: -1}\n", WEB, .refusal = NULL},
                {WEB "    network_mode: none\n" OTHER "    network_mode: service:web\n",
                 WEB "    network_mode: none\n" OTHER, .refusal = "run other without its isolation"},
        };

        expect_each(cases, ARRAY_SIZE(cases));
}

static void test_paths_lie_in_the_archive(void **state) {
        static const char *const files[] = {
                WEB "    volumes: ['../bank:/b']\n",
                WEB "    volumes: ['../project2:/b']\n",
                WEB "    volumes: ['~/.ssh:/b:ro']\n",
                WEB "    build: /etc\n",
                WEB "    build: https://example.org/x.git\n",
                "services:\n  web: {image: web, secrets: [s]}\n\nsecrets: {s: {file: /etc/shadow}}\n",
                "services:\n  web: {image: web, configs: [c]}\n\nconfigs: {c: {file: ../x.conf}}\n",
        };

        (void)state;
        for (size_t i = 0; i < ARRAY_SIZE(files); i++) {
                expect((Case){WEB, files[i], .refusal = "lies outside of the archive"});
                expect((Case){WEB, files[i], .refusal = "compose.yaml:4:"});
        }
        expect((Case){WEB, WEB "    volumes: ['/@bundle/files/x/link:/b']\n", .refusal = "begins with /@"});
        expect((Case){WEB, WEB "    build: {context: ., network: host}\n", .refusal = "cannot choose its network"});
}

/* Even the administrator's own file is refused then. */
static void test_keys_off_the_list_are_refused(void **state) {
        static const char cache[] = WEB "    build: {context: ., cache_from: [bank]}\n";
        _cleanup_side_ Side side = {0};
        Error error = ERROR_NONE;
        json_t *service, *host;

        (void)state;
        expect((Case){cache, cache, .refusal = "compose.yaml:4:25: cache_from is not on the list"});
        expect((Case){WEB, WEB "    cpu_rt_runtime: 1\n", .refusal = "cpu_rt_runtime is not on the list"});

        /* These two stand for a key of Compose, and a field of the engine, that a later release has learned. */
        draft_side(WEB, &side);
        service = json_object_get(json_object_get(side.project.model, "services"), "web");
        assert_int_equal(json_object_set_new(service, "later", json_string("x")), 0);
        assert_int_equal(side_check(&side, &side, (DeployBounds){0}, NULL, &error), -EPERM);
        assert_non_null(strstr(error.text, "later is not on the list"));
        host = json_object_get(json_object_get(json_object_get(side.containers, "web"), "create"), "HostConfig");
        assert_int_equal(key_find_root(side_version(&side), &error), 0);
        assert_int_equal(json_object_set_new(host, "Later", json_string("x")), 0);
        assert_int_equal(key_find_root(side_version(&side), &error), 1);
}

/* The file has them in about the opposite order. */
static void test_a_refusal_lists_all_with_the_gravest_first(_unused_ void **state) {
        static const char *const expected[] = {
                "compose.yaml:8:15: the key ci cannot give web the machine's path /var/run/docker.sock",
                "cpu_rt_runtime is not on the list",
                "the port 80/tcp",
                "remove db, which has data",
                "without this setting of \"read_only\"",
                "raise the instances of other to 2. An administrator allows it with",
                "give other the bridge project_default",
                "give web the bridge project_default",
                "these are 8 refusals",
        };
        char name[] = "ci", application[] = "project";
        _cleanup_side_ Side granted = {0}, wanted = {0};
        _cleanup_string_list_ StringList lines = {0};

        draft_side(DB OTHER "  web: {image: web, read_only: true}\n", &granted);
        draft_side("services:\n  other: {image: web, scale: 2}\n  web:\n    image: web\n    ports: ['80:80']\n"
                   "    cpu_rt_runtime: 1\n\n    volumes: ['/var/run/docker.sock:/s']\n",
                   &wanted);
        assert_int_equal(side_refuse(&granted, &granted, &wanted,
                                     &(DeployKey){.application = application, .name = name}, &(StringList){0}, &lines),
                         0);
        for (size_t i = 0; i < min_of(lines.length, ARRAY_SIZE(expected)); i++)
                if (!strstr(lines.items[i], expected[i]))
                        fail_msg("expected \"%s\", and got \"%s\"", expected[i], lines.items[i]);
        assert_int_equal(lines.length, ARRAY_SIZE(expected));
        assert_non_null(strstr(lines.items[lines.length - 1], "would then amount to root"));
}

int main(void) {
        const struct CMUnitTest tests[] = {
                cmocka_unit_test(test_the_own_keys_in_the_store_need_no_grant),
                cmocka_unit_test(test_each_use_needs_a_grant),
                cmocka_unit_test(test_harmless_settings_need_no_grant),
                cmocka_unit_test(test_ordinary_changes_are_free),
                cmocka_unit_test(test_a_grant_is_for_one_service_and_one_value),
                cmocka_unit_test(test_volumes_and_networks_of_others),
                cmocka_unit_test(test_no_spelling_hides_a_volume_or_a_network),
                cmocka_unit_test(test_restrictions_stay),
                cmocka_unit_test(test_instances_and_limits_have_bounds),
                cmocka_unit_test(test_data_and_copies_stay),
                cmocka_unit_test(test_a_key_cannot_keep_a_group_from_its_mirrors_partner),
                cmocka_unit_test(test_a_key_takes_back_the_data_that_it_has_added),
                cmocka_unit_test(test_grants_have_an_extent),
                cmocka_unit_test(test_paths_lie_in_the_archive),
                cmocka_unit_test(test_keys_off_the_list_are_refused),
                cmocka_unit_test(test_a_refusal_lists_all_with_the_gravest_first),
        };

        return cmocka_run_group_tests(tests, NULL, NULL);
}
