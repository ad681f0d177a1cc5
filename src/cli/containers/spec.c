#include "cli/containers/spec.h"

#include <arpa/inet.h>
#include <errno.h>
#include <netinet/ether.h>
#include <stdio.h>
#include <stdlib.h>

#include "base/json.h"
#include "base/text-file.h"
#include "cli/containers/times.h"
#include "client/docker/env-file.h"
#include "os/caller.h"
#include "os/user-file.h"

enum { ENVIRONMENT_FILE_MAX = 16 << 20 };

void containers_spec_deinit(ContainersSpec *spec) {
        char *strings[] = {spec->name,        spec->host_name,     spec->user,          spec->directory,
                           spec->entrypoint,  spec->domain,        spec->address6,      spec->platform,
                           spec->detach_keys, spec->stop_timeout,  spec->restart,       spec->stop_signal,
                           spec->pull,        spec->cid_file,      spec->ipc,           spec->pid_mode,
                           spec->pids_limit,  spec->cpus,          spec->address,       spec->mac,
                           spec->log_driver,  spec->cgroup_parent, spec->health_command,
                           spec->from};
        StringList *lists[] = {&spec->environment, &spec->environment_files,
                               &spec->volumes,     &spec->ports,
                               &spec->expose,      &spec->labels,
                               &spec->cap_add,     &spec->cap_drop,
                               &spec->tmpfs,       &spec->dns,
                               &spec->hosts,       &spec->attach,
                               &spec->groups,      &spec->security,
                               &spec->ulimits,     &spec->links,
                               &spec->aliases,     &spec->log_options,
                               &spec->networks,    &spec->mounts,
                               &spec->label_files, &spec->link_local};

        for (size_t i = 0; i < ARRAY_SIZE(strings); i++)
                free(strings[i]);
        for (size_t i = 0; i < ARRAY_SIZE(lists); i++)
                string_list_deinit(lists[i]);
        for (size_t i = 0; i < ARRAY_SIZE(spec->plain); i++)
                string_list_deinit(&spec->plain[i]);
}

static int take_entrypoint(void *target, const char *value, Error *error) {
        ContainersSpec *spec = target;

        spec->has_entrypoint = true;
        free(spec->entrypoint);
        spec->entrypoint = strdup(value);
        return spec->entrypoint ? 0 : error_set_errno(error, -ENOMEM, "--entrypoint");
}

const Option *containers_spec_options(ContainersSpec *s, bool is_docker) {
        static Option options[CONTAINERS_SPEC_OPTIONS];
        const Option table[] = {
                {"detach", 'd', OPTION_SWITCH, NULL, NULL,
                 "run in the background and print the container "
                 "ID",
                 &s->detach, NULL},
                {"interactive", 'i', OPTION_SWITCH, NULL, NULL, "pass on standard input", &s->interactive, NULL},
                {"tty", 't', OPTION_SWITCH, NULL, NULL, "allocate a terminal", &s->tty, NULL},
                {"rm", 0, OPTION_SWITCH, NULL, NULL, "remove the container when it exits", &s->remove, NULL},
                {"name", 0, OPTION_STRING, "NAME", NULL, "name of the container", &s->name, NULL},
                {"env", 'e', OPTION_LIST, "NAME[=VALUE]", NULL, "set an environment variable", &s->environment, NULL},
                {"env-file", 0, OPTION_LIST, "FILE", NULL,
                 "read environment variables from a file, one per "
                 "line",
                 &s->environment_files, NULL},
                {"volume", 'v', OPTION_LIST, "PLACE:PATH[:ro]", NULL, "mount a directory or a named volume at PATH",
                 &s->volumes, NULL},
                {"mount", 0, OPTION_LIST, "FIELDS", NULL, "a mount, such as type=bind,src=/a,dst=/b,ro", &s->mounts,
                 NULL},
                {"publish", 'p', OPTION_LIST, "[[IP:]PORT:]PORT", NULL, "publish a port on this machine", &s->ports,
                 NULL},
                {"publish-all", 'P', OPTION_SWITCH, NULL, NULL, "publish all exposed ports on free ports",
                 &s->publish_all, NULL},
                {"expose", 0, OPTION_LIST, "PORT", NULL, "expose a port", &s->expose, NULL},
                {"network", 0, OPTION_LIST, "NETWORK", NULL,
                 "network: bridge (default), host, none or a user-defined one", &s->networks, NULL},
                {"network-alias", 0, OPTION_LIST, "NAME", NULL, "additional name in that network", &s->aliases, NULL},
                {"ip", 0, OPTION_STRING, "ADDRESS", NULL, "address in that network", &s->address, NULL},
                {"net-alias", 0, OPTION_LIST, "NAME", NULL, NULL, &s->aliases, NULL},
                {"ip6", 0, OPTION_STRING, "ADDRESS", NULL, "IPv6 address in that network", &s->address6, NULL},
                {"link-local-ip", 0, OPTION_LIST, "ADDRESS", NULL, "link-local address", &s->link_local, NULL},
                {"mac-address", 0, OPTION_STRING, "ADDRESS", NULL, "hardware address", &s->mac, NULL},
                {"net", 0, OPTION_LIST, "NETWORK", NULL, NULL, &s->networks, NULL},
                {"memory", 'm', OPTION_SIZE, "SIZE", NULL, "memory limit", &s->memory, NULL},
                {"pids-limit", 0, OPTION_STRING, "N", NULL, "limit for the number of processes", &s->pids_limit, NULL},
                {"cpus", 0, OPTION_STRING, "N", NULL, "CPU limit, such as 0.5", &s->cpus, NULL},
                {"cpu-shares", 'c', OPTION_U64, "N", NULL, "relative CPU weight", &s->cpu_shares, NULL},
                {"restart", 0, OPTION_STRING, "WHEN", NULL,
                 "restart policy: no (default), always, on-failure[:N] or "
                 "unless-stopped",
                 &s->restart, NULL},
                {"user", 'u', OPTION_STRING, "USER[:GROUP]", NULL, "user to run as", &s->user, NULL},
                {"workdir", 'w', OPTION_STRING, "DIR", NULL, "working directory", &s->directory, NULL},
                {"entrypoint", 0, OPTION_CALL, "COMMAND", NULL, "replace the image's entry point", s, take_entrypoint},
                {"hostname", 'h', OPTION_STRING, "NAME", NULL, "host name", &s->host_name, NULL},
                {"label", 'l', OPTION_LIST, "NAME=VALUE", NULL, "a label", &s->labels, NULL},
                {"label-file", 0, OPTION_LIST, "FILE", NULL, "read labels from a file", &s->label_files, NULL},
                {"domainname", 0, OPTION_STRING, "NAME", NULL, "domain name", &s->domain, NULL},
                {"read-only", 0, OPTION_SWITCH, NULL, NULL, "mount the root file system read-only", &s->read_only,
                 NULL},
                {"tmpfs", 0, OPTION_LIST, "PATH[:OPTIONS]", NULL, "mount a tmpfs", &s->tmpfs, NULL},
                {"cap-add", 0, OPTION_LIST, "NAME", NULL, "add a capability", &s->cap_add, NULL},
                {"cap-drop", 0, OPTION_LIST, "NAME", NULL, "drop a capability", &s->cap_drop, NULL},
                {"privileged", 0, OPTION_SWITCH, NULL, NULL, "run without confinement", &s->privileged, NULL},
                {"security-opt", 0, OPTION_LIST, "OPTION", NULL,
                 "security option, such as seccomp=unconfined or seccomp=FILE", &s->security, NULL},
                {"init", 0, OPTION_SWITCH, NULL, NULL, "run the command under a small init", &s->init, NULL},
                {"dns", 0, OPTION_LIST, "ADDRESS", NULL, "name server", &s->dns, NULL},
                {"add-host", 0, OPTION_LIST, "NAME:ADDRESS", NULL, "add a line to /etc/hosts", &s->hosts, NULL},
                {"group-add", 0, OPTION_LIST, "GROUP", NULL, "add a group", &s->groups, NULL},
                {"shm-size", 0, OPTION_SIZE, "SIZE", NULL, "size of /dev/shm", &s->shm_size, NULL},
                {"ulimit", 0, OPTION_LIST, "NAME=SOFT[:HARD]", NULL, "a limit", &s->ulimits, NULL},
                {"ipc", 0, OPTION_STRING, "MODE", NULL, "IPC namespace: \"host\" for this machine's", &s->ipc, NULL},
                {"pid", 0, OPTION_STRING, "MODE", NULL,
                 "process namespace: \"host\" for this machine's, container:NAME for another container's", &s->pid_mode,
                 NULL},
                {"cgroup-parent", 0, OPTION_STRING, "GROUP", NULL, "parent control group", &s->cgroup_parent, NULL},
                {"health-cmd", 0, OPTION_STRING, "COMMAND", NULL,
                 "command that checks whether the container is healthy", &s->health_command, NULL},
                {"health-interval", 0, OPTION_DURATION, "TIME", NULL, "time between checks (default: 30s)",
                 &s->health_interval, NULL},
                {"health-timeout", 0, OPTION_DURATION, "TIME", NULL, "time limit for a check (default: 30s)",
                 &s->health_timeout, NULL},
                {"health-start-period", 0, OPTION_DURATION, "TIME", NULL,
                 "time after the start in which failures do not count", &s->health_start, NULL},
                {"health-start-interval", 0, OPTION_DURATION, "TIME", NULL, "time between checks in that period",
                 &s->health_start_interval, NULL},
                {"health-retries", 0, OPTION_U64, "N", NULL, "consecutive failures that make it unhealthy (default: 3)",
                 &s->health_retries, NULL},
                {"no-healthcheck", 0, OPTION_SWITCH, NULL, NULL, "disable the image's health check", &s->no_health,
                 NULL},
                {"stop-signal", 0, OPTION_STRING, "SIGNAL", NULL, "signal sent by docker stop", &s->stop_signal, NULL},
                {"stop-timeout", 0, OPTION_STRING, "SECONDS", NULL,
                 "seconds that docker stop "
                 "waits",
                 &s->stop_timeout, NULL},
                {"from", 0, OPTION_STRING, "FILE", NULL, "take all settings from a container.json of \"faering deploy\"", &s->from, NULL},
                {"cidfile", 0, OPTION_STRING, "FILE", NULL, "write the container ID to a file", &s->cid_file, NULL},
                {"pull", 0, OPTION_STRING, "WHEN", NULL,
                 "when to pull the image: missing (default), always or "
                 "never",
                 &s->pull, NULL},
                {"attach", 'a', OPTION_LIST, "STREAM", NULL, NULL, &s->attach, NULL},
                {"link", 0, OPTION_LIST, "CONTAINER[:NAME]", NULL, NULL, &s->links, NULL},
                {"log-driver", 0, OPTION_STRING, "NAME", NULL, "json-file (default), local, journald, syslog or none",
                 &s->log_driver, NULL},
                {"log-opt", 0, OPTION_LIST, "NAME=VALUE", NULL, "log option, such as max-size=10m", &s->log_options,
                 NULL},
                {"quiet", 'q', OPTION_SWITCH, NULL, NULL, "hide the progress of a pull", &s->quiet, NULL},
                {"sig-proxy", 0, OPTION_SWITCH, NULL, NULL, "pass on signals (default: true)", &s->passes_signals,
                 NULL},
                {"platform", 0, OPTION_STRING, "PLATFORM", NULL, "platform of the image, such as linux/arm64",
                 &s->platform, NULL},
                {"detach-keys", 0, OPTION_STRING, "KEYS", NULL, "keys that detach (default: ctrl-p,ctrl-q)",
                 &s->detach_keys, NULL},
                {"oom-kill-disable", 0, OPTION_SWITCH, NULL, NULL, "wait at the memory limit, do not kill",
                 &s->no_oom_kill, NULL},
                {"disable-content-trust", 0, OPTION_SWITCH, NULL, NULL, NULL, &s->unused_switch, NULL},
        };

        _Static_assert(ARRAY_SIZE(table) + CONTAINERS_PLAIN_FLAGS < CONTAINERS_SPEC_OPTIONS, "room for all options");
        memcpy(options, table, sizeof(table));
        containers_plain_options(s, options + ARRAY_SIZE(table));
        s->passes_signals = true;
        containers_adapt_times(options, is_docker);
        return options;
}

/* ---- pieces ---- */

static int append_variable(json_t *array, const char *text) {
        _cleanup_free_ char *pair = NULL;
        const char *value;

        if (strchr(text, '='))
                return json_array_append_new(array, json_string(text));
        value = caller_variable(text);
        if (!value)
                return 0;
        pair = str_printf("%s=%s", text, value);
        return pair ? json_array_append_new(array, json_string(pair)) : -1;
}

static int read_environment_file(json_t *array, const char *path, Error *error) {
        _cleanup_buffer_ Buffer bytes = BUFFER_INIT;
        _cleanup_string_list_ StringList variables = {0}, warnings = {0};
        int r = user_file_read_repeatably(path, ENVIRONMENT_FILE_MAX, &bytes, error);

        if (r < 0)
                return error_prefix(error, r, "--env-file");
        r = env_file_parse(buffer_text(&bytes), ENV_FILE_TOLERANT, &variables, &warnings, error);
        if (r < 0)
                return error_prefix(error, r, "--env-file %s", path);
        for (size_t i = 0; i < warnings.length; i++)
                (void)fprintf(stderr, "WARNING: --env-file %s: %s\n", path, warnings.items[i]);
        for (size_t i = 0; i < variables.length; i++)
                if (append_variable(array, variables.items[i]) < 0)
                        return error_set(error, -EINVAL, "--env-file %s: the value of $%s is not UTF-8", path, variables.items[i]);
        return 0;
}

int containers_environment_build(const StringList *files, const StringList *variables, json_t **ret, Error *error) {
        json_t *array = json_array();
        int r = 0;

        for (size_t i = 0; r >= 0 && i < files->length; i++)
                r = read_environment_file(array, files->items[i], error);
        for (size_t i = 0; r >= 0 && i < variables->length; i++)
                if (append_variable(array, variables->items[i]) < 0)
                        r = error_set(error, -EINVAL, "--env \"%s\" is not UTF-8", variables->items[i]);
        *ret = array;
        return r < 0 ? r : caller_check_variables(error);
}

static int build_labels(const StringList *labels, json_t **ret) {
        *ret = json_object();
        for (size_t i = 0; i < labels->length; i++)
                (void)containers_add_pair(*ret, labels->items[i]);
        return *ret ? 0 : -ENOMEM;
}

/* Those of --label count more. */
static int add_label_files(const StringList *files, json_t *labels, Error *error) {
        json_auto_t *found = json_object();

        for (size_t i = 0; i < files->length; i++) {
                _cleanup_buffer_ Buffer bytes = BUFFER_INIT, text = BUFFER_INIT;
                int r = user_file_read_repeatably(files->items[i], FILE_SMALL_MAX, &bytes, error);
                Slice rest, line;

                if (r < 0)
                        return error_prefix(error, r, "--label-file");
                r = text_file_decode(buffer_text(&bytes), &text, error);
                if (r < 0)
                        return error_prefix(error, r, "--label-file %s", files->items[i]);
                rest = buffer_slice(&text);
                while (rest.length > 0 && slice_split(&rest, '\n', &line)) {
                        _cleanup_free_ char *pair = slice_dup(slice_trim(line));

                        if (pair && pair[0] && pair[0] != '#')
                                (void)containers_add_pair(found, pair);
                }
        }
        return json_object_update_missing(labels, found);
}

/* The engine knows only NAME:ADDRESS. */
static json_t *build_hosts(const StringList *hosts) {
        json_t *array = json_array();

        for (size_t i = 0; i < hosts->length; i++) {
                const char *text = hosts->items[i], *equals = strchr(text, '=');

                (void)json_array_append_new(array,
                                            equals ? json_sprintf("%.*s:%s", (int)(equals - text), text, equals + 1)
                                                   : json_string(text));
        }
        return array;
}

/* "80", "80-90" */
static int parse_range(const char *text, unsigned *ret_first, unsigned *ret_last) {
        Slice rest = slice_from(text), first;
        uint64_t a, b;

        (void)slice_split(&rest, '-', &first);
        if (str_parse_u64(first, UINT16_MAX, &a) < 0)
                return -EINVAL;
        b = a;
        if (rest.data && str_parse_u64(rest, UINT16_MAX, &b) < 0)
                return -EINVAL;
        if (b < a)
                return -EINVAL;
        *ret_first = (unsigned)a;
        *ret_last = (unsigned)b;
        return 0;
}

static int add_binding(json_t *bindings, json_t *exposed, unsigned port, const char *protocol, const char *ip,
                       const char *host_port) {
        _cleanup_free_ char *key = str_printf("%u/%s", port, protocol);
        json_t *list;

        if (!key)
                return -ENOMEM;
        (void)json_object_set_new(exposed, key, json_object());
        list = json_object_get(bindings, key);
        if (!list) {
                (void)json_object_set_new(bindings, key, json_array());
                list = json_object_get(bindings, key);
        }
        return json_array_append_new(list, json_pack("{s:s, s:s}", "HostIp", ip, "HostPort", host_port));
}

/* [[IP:][PORT]:]PORT[/PROTOCOL]; an IPv6 address in brackets. */
static int add_port(const char *text, json_t *bindings, json_t *exposed, Error *error) {
        _cleanup_free_ char *copy = strdup(text);
        char *protocol, *colon, *host = NULL, *ip = NULL, *container = copy;
        unsigned first, last, host_first = 0, host_last = 0;

        if (!copy)
                return error_set_errno(error, -ENOMEM, "--publish");
        protocol = strrchr(copy, '/');
        if (protocol)
                *protocol++ = '\0';
        colon = strrchr(copy, ':');
        if (colon) {
                *colon = '\0';
                container = colon + 1;
                host = copy;
                colon = strrchr(host, ':');
                if (colon) {
                        *colon = '\0';
                        ip = host;
                        host = colon + 1;
                }
        }
        if (ip && ip[0] == '[' && strlen(ip) > 2) {
                ip[strlen(ip) - 1] = '\0';
                ip++;
        }
        if (parse_range(container, &first, &last) < 0 || first == 0 ||
            (host && *host && parse_range(host, &host_first, &host_last) < 0) ||
            (protocol && !str_equals(protocol, "tcp") && !str_equals(protocol, "udp")))
                return error_set(error, -EINVAL, "--publish \"%s\" is not [[IP:][PORT]:]PORT[/tcp|/udp]", text);
        if (host && *host && last > first && host_last - host_first != last - first)
                return error_set(error, -EINVAL, "--publish \"%s\": the ranges have different lengths", text);
        for (unsigned i = 0; i <= last - first; i++) {
                char number[16] = "";

                if (host && *host)
                        (void)snprintf(number, sizeof(number), "%u", host_first + i);
                if (add_binding(bindings, exposed, first + i, protocol ?: "tcp", ip ?: "",
                                host && first == last ? host : number) < 0)
                        return error_set(error, -EINVAL, "--publish \"%s\" cannot be sent", text);
        }
        return 0;
}

static int build_ports(const ContainersSpec *spec, json_t *bindings, json_t *exposed, Error *error) {
        for (size_t i = 0; i < spec->ports.length; i++) {
                int r = add_port(spec->ports.items[i], bindings, exposed, error);

                if (r < 0)
                        return r;
        }
        for (size_t i = 0; i < spec->expose.length; i++) {
                json_auto_t *unused = json_object();

                if (add_port(spec->expose.items[i], unused, exposed, NULL) < 0)
                        return error_set(error, -EINVAL, "--expose \"%s\" is not PORT[-PORT][/tcp|/udp]",
                                         spec->expose.items[i]);
        }
        return 0;
}

/* Volumes without a place of their own are the engine's to make. A relative place is one below the current directory. */
static int build_volumes(const ContainersSpec *spec, json_t *binds, json_t *anonymous, Error *error) {
        for (size_t i = 0; i < spec->volumes.length; i++) {
                const char *text = spec->volumes.items[i];
                _cleanup_free_ char *full = NULL, *here = NULL;

                if (!strchr(text, ':')) {
                        (void)json_object_set_new(anonymous, text, json_object());
                        continue;
                }
                if (text[0] == '.') {
                        here = realpath(".", NULL);
                        full = here ? str_printf("%s/%s", here, text) : NULL;
                        if (!full)
                                return error_set_errno(error, -ENOMEM, "--volume %s", text);
                }
                (void)json_array_append_new(binds, json_string(full ?: text));
        }
        return 0;
}

static json_t *build_tmpfs(const StringList *tmpfs) {
        json_t *object = json_object();

        for (size_t i = 0; i < tmpfs->length; i++) {
                _cleanup_free_ char *path = strdup(tmpfs->items[i]);
                char *colon = path ? strchr(path, ':') : NULL;

                if (colon)
                        *colon++ = '\0';
                if (path)
                        (void)json_object_set_new(object, path, json_string(colon ?: ""));
        }
        return object;
}

static int build_restart(const char *text, json_t **ret, Error *error) {
        Slice rest = slice_from(text ?: "no"), name;
        uint64_t count = 0;

        (void)slice_split(&rest, ':', &name);
        if (rest.data && str_parse_u64(rest, INT32_MAX, &count) < 0)
                return error_set(error, -EINVAL, "--restart \"%s\": what follows ':' is not a number", text);
        *ret = json_pack("{s:s%, s:I}", "Name", name.data, name.length, "MaximumRetryCount", (json_int_t)count);
        return *ret ? 0 : error_set(error, -EINVAL, "--restart cannot be sent");
}

/* Billionths of a processor, written decimally: not by way of a double. */
static int parse_cpus(const char *text, uint64_t *ret) {
        Slice rest = slice_from(text), whole;
        uint64_t units = 0, nano = 0, scale = UINT64_C(100000000);

        (void)slice_split(&rest, '.', &whole);
        if (text[0] != '.' && str_parse_u64(whole, 1000000, &units) < 0)
                return -EINVAL;
        for (size_t i = 0; rest.data && i < rest.length; i++, scale /= 10) {
                if (rest.data[i] < '0' || rest.data[i] > '9')
                        return -EINVAL;
                nano += (uint64_t)(rest.data[i] - '0') * scale;
        }
        *ret = units * UINT64_C(1000000000) + nano;
        return 0;
}

static int build_ulimits(const StringList *ulimits, json_t **ret, Error *error) {
        *ret = json_array();
        for (size_t i = 0; i < ulimits->length; i++) {
                Slice rest = slice_from(ulimits->items[i]), name, soft;
                json_int_t low, high;

                (void)slice_split(&rest, '=', &name);
                if (!rest.data || !slice_split(&rest, ':', &soft) || containers_parse_number(soft, false, &low) < 0)
                        return error_set(error, -EINVAL, "--ulimit \"%s\" is not NAME=SOFT[:HARD]", ulimits->items[i]);
                high = low;
                if (rest.data && containers_parse_number(rest, false, &high) < 0)
                        return error_set(error, -EINVAL, "--ulimit \"%s\" is not NAME=SOFT[:HARD]", ulimits->items[i]);
                if (high >= 0 && low > high)
                        return error_set(error, -EINVAL,
                                         "ulimit soft limit must be less than or equal to hard limit: %lld > %lld",
                                         (long long)low, (long long)high);
                (void)json_array_append_new(
                        *ret, json_pack("{s:s%, s:I, s:I}", "Name", name.data, name.length, "Soft", low, "Hard", high));
        }
        return 0;
}

static int build_limits(const ContainersSpec *spec, json_t *host, Error *error) {
        json_t *ulimits = NULL;
        uint64_t nano = 0, pids = 0;
        bool no_limit = spec->pids_limit && str_equals(spec->pids_limit, "-1");

        if (spec->cpus && parse_cpus(spec->cpus, &nano) < 0)
                return error_set(error, -EINVAL, "--cpus \"%s\" is not a number such as 0.5", spec->cpus);
        if (spec->pids_limit && !no_limit && str_parse_u64(slice_from(spec->pids_limit), INT32_MAX, &pids) < 0)
                return error_set(error, -EINVAL, "--pids-limit \"%s\" is not a whole number", spec->pids_limit);
        if (build_ulimits(&spec->ulimits, &ulimits, error) < 0) {
                json_decref(ulimits);
                return -EINVAL;
        }
        (void)json_object_set_new(host, "NanoCpus", json_integer((json_int_t)nano));
        (void)json_object_set_new(host, "PidsLimit", json_integer(no_limit ? -1 : (json_int_t)pids));
        (void)json_object_set_new(host, "Memory", json_integer((json_int_t)spec->memory));
        if (spec->no_oom_kill)
                (void)json_object_set_new(host, "OomKillDisable", json_true());
        (void)json_object_set_new(host, "CpuShares", json_integer((json_int_t)spec->cpu_shares));
        (void)json_object_set_new(host, "ShmSize", json_integer((json_int_t)spec->shm_size));
        (void)json_object_set_new(host, "Ulimits", ulimits);
        return 0;
}

static bool is_among(const char *const *words, const char *word) {
        while (*words && !str_equals(*words, word))
                words++;
        return *words;
}

/* Units name drivers and options that the engine does not have, and keep running without them. */
static int build_log(const ContainersSpec *spec, json_t *host) {
        static const char *const drivers[] = {"", "json-file", "local", "journald", "syslog", "none", NULL};
        static const char *const known[] = {
                "max-size",       "max-file",        "tag",           "labels", "env", "mode",
                "syslog-address", "syslog-facility", "syslog-format", "compress", "labels-regex", "env-regex",
                "max-buffer-size", NULL};
        const char *driver = spec->log_driver ?: "", *key;
        json_t *options = NULL, *value;
        void *next;

        if (!is_among(drivers, driver)) {
                (void)fprintf(stderr, "warning: unknown log driver %s: using json-file\n", driver);
                return 0;
        }
        if (build_labels(&spec->log_options, &options) < 0)
                return -ENOMEM;
        json_object_foreach_safe(options, next, key, value) if (!is_among(known, key)) {
                (void)fprintf(stderr, "warning: the log option %s has no effect\n", key);
                (void)json_object_del(options, key);
        }
        return json_object_set_new(host, "LogConfig", json_pack("{s:s, s:o}", "Type", driver, "Config", options));
}

#define UNMASKED "systempaths=unconfined"

/* The engine gets the text of a profile, as with Docker; "unconfined" and "builtin" are words. */
static int build_security(const StringList *options, json_t **ret, Error *error) {
        *ret = json_array();
        for (size_t i = 0; i < options->length; i++) {
                const char *option = options->items[i], *path = option + strlen("seccomp=");
                _cleanup_buffer_ Buffer text = BUFFER_INIT;
                int r;

                if (str_equals(option, UNMASKED))
                        continue;
                if (!str_starts_with(option, "seccomp=") || str_equals(path, "unconfined") ||
                    str_equals(path, "builtin")) {
                        (void)json_array_append_new(*ret, json_string(option));
                        continue;
                }
                (void)buffer_append_string(&text, "seccomp=");
                r = user_file_read_repeatably(path, FILE_SMALL_MAX, &text, error);
                if (r < 0)
                        return r;
                (void)json_array_append_new(*ret, json_string(buffer_string(&text) ?: ""));
        }
        return 0;
}

static json_t *build_health(const ContainersSpec *spec) {
        json_t *health = json_object();

        if (spec->no_health)
                (void)json_object_set_new(health, "Test", json_pack("[s]", "NONE"));
        else if (spec->health_command)
                (void)json_object_set_new(health, "Test", json_pack("[s,s]", "CMD-SHELL", spec->health_command));
        if (spec->health_interval)
                (void)json_object_set_new(health, "Interval", json_integer((json_int_t)spec->health_interval * 1000));
        if (spec->health_timeout)
                (void)json_object_set_new(health, "Timeout", json_integer((json_int_t)spec->health_timeout * 1000));
        if (spec->health_start)
                (void)json_object_set_new(health, "StartPeriod", json_integer((json_int_t)spec->health_start * 1000));
        if (spec->health_start_interval)
                (void)json_object_set_new(health, "StartInterval",
                                          json_integer((json_int_t)spec->health_start_interval * 1000));
        if (spec->health_retries)
                (void)json_object_set_new(health, "Retries", json_integer((json_int_t)spec->health_retries));
        return health;
}

/* ---- the whole ---- */

/* What engines leave to the client. */
static int check_values(const ContainersSpec *spec, Error *error) {
        static const char *const limits[] = {"as",      "core",     "cpu",        "data",   "fsize", "locks",
                                             "memlock", "msgqueue", "nice",       "nofile", "nproc", "rss",
                                             "rtprio",  "rttime",   "sigpending", "stack",  NULL};
        struct in6_addr address;
        struct ether_addr mac;

        for (size_t i = 0; i < spec->dns.length; i++) {
                const char *text = spec->dns.items[i];

                if (inet_pton(strchr(text, ':') ? AF_INET6 : AF_INET, text, &address) != 1)
                        return error_set(
                                error, -EINVAL,
                                "invalid argument \"%s\" for \"--dns\" flag: IP address is not correctly formatted: %s",
                                text, text);
        }
        for (size_t i = 0; i < spec->ulimits.length; i++) {
                const char *text = spec->ulimits.items[i];
                _cleanup_free_ char *name = strndup(text, strcspn(text, "="));

                if (name && !is_among(limits, name))
                        return error_set(error, -EINVAL,
                                         "invalid argument \"%s\" for \"--ulimit\" flag: invalid ulimit type: %s", text,
                                         name);
        }
        if (spec->mac && spec->mac[0] && !ether_aton_r(spec->mac, &mac))
                return error_set(error, -EINVAL, "%s is not a valid mac address", spec->mac);
        return 0;
}

static int build_host(const ContainersSpec *spec, json_t *exposed, json_t *anonymous, json_t **ret, Error *error) {
        json_t *bindings = json_object(), *binds = json_array(), *restart = NULL, *security = NULL, *host;
        int r;

        r = build_ports(spec, bindings, exposed, error);
        if (r >= 0)
                r = build_volumes(spec, binds, anonymous, error);
        if (r >= 0)
                r = build_restart(spec->restart, &restart, error);
        if (r >= 0)
                r = build_security(&spec->security, &security, error);
        host = json_pack("{s:o, s:o, s:o, s:b, s:o, s:o, s:b, s:b, s:b, s:o, s:o, s:o, s:o, s:o, s:o, s:s, s:s}",
                         "Binds", binds, "PortBindings", bindings, "RestartPolicy", restart ?: json_object(),
                         "AutoRemove", spec->remove, "CapAdd", json_from_list(&spec->cap_add), "CapDrop",
                         json_from_list(&spec->cap_drop), "Privileged", spec->privileged, "ReadonlyRootfs", spec->read_only,
                         "PublishAllPorts", spec->publish_all, "Tmpfs", build_tmpfs(&spec->tmpfs), "Dns",
                         json_from_list(&spec->dns), "ExtraHosts", build_hosts(&spec->hosts), "GroupAdd",
                         json_from_list(&spec->groups), "SecurityOpt", security ?: json_array(), "Links",
                         json_from_list(&spec->links), "IpcMode", spec->ipc ?: "", "PidMode", spec->pid_mode ?: "");
        *ret = host;
        if (r >= 0 && !host)
                r = error_set(error, -EINVAL, "cannot send the options: one is not UTF-8, or out of memory");
        if (r >= 0 && string_list_contains(&spec->security, UNMASKED))
                (void)json_object_update_new(host, json_pack("{s:[], s:[]}", "MaskedPaths", "ReadonlyPaths"));
        if (r >= 0 && spec->init)
                (void)json_object_set_new(host, "Init", json_true());
        if (r >= 0 && spec->cgroup_parent)
                (void)json_object_set_new(host, "CgroupParent", json_string(spec->cgroup_parent));
        if (r >= 0 && (spec->log_driver || spec->log_options.length > 0))
                r = build_log(spec, host);
        if (r >= 0)
                r = containers_mounts_build(spec, host, error);
        if (r >= 0)
                r = containers_plain_build(spec, host, error);
        return r < 0 ? r : build_limits(spec, host, error);
}

static int build_container(const ContainersSpec *spec, const char *image, const StringList *arguments, size_t first,
                           json_t *root, Error *error) {
        json_t *environment = NULL, *labels = NULL, *command = json_array();
        json_int_t seconds = 0;
        int r = containers_environment_build(&spec->environment_files, &spec->environment, &environment, error);

        if (r >= 0)
                r = build_labels(&spec->labels, &labels);
        if (r >= 0)
                r = add_label_files(&spec->label_files, labels, error);
        for (size_t i = first; i < arguments->length; i++)
                (void)json_array_append_new(command, json_string(arguments->items[i]));
        (void)json_object_set_new(root, "Env", environment);
        (void)json_object_set_new(root, "Labels", labels ?: json_object());
        (void)json_object_set_new(root, "Cmd", json_array_size(command) ? json_incref(command) : json_null());
        json_decref(command);
        (void)json_object_set_new(root, "Image", json_string(image));
        (void)json_object_set_new(root, "Hostname", json_string(spec->host_name ?: ""));
        if (spec->no_health || spec->health_command || spec->health_interval || spec->health_timeout ||
            spec->health_start || spec->health_start_interval || spec->health_retries)
                (void)json_object_set_new(root, "Healthcheck", build_health(spec));
        if (spec->domain)
                (void)json_object_set_new(root, "Domainname", json_string(spec->domain));
        (void)json_object_set_new(root, "User", json_string(spec->user ?: ""));
        (void)json_object_set_new(root, "WorkingDir", json_string(spec->directory ?: ""));
        (void)json_object_set_new(root, "Tty", json_boolean(spec->tty));
        (void)json_object_set_new(root, "OpenStdin", json_boolean(spec->interactive));
        (void)json_object_set_new(root, "StdinOnce", json_boolean(spec->interactive && !spec->detach));
        (void)json_object_set_new(root, "AttachStdin", json_boolean(spec->interactive && !spec->detach));
        (void)json_object_set_new(root, "AttachStdout", json_boolean(!spec->detach));
        (void)json_object_set_new(root, "AttachStderr", json_boolean(!spec->detach));
        if (spec->has_entrypoint)
                (void)json_object_set_new(root, "Entrypoint",
                                          *spec->entrypoint ? json_pack("[s]", spec->entrypoint)
                                                            : json_pack("[s]", ""));
        if (spec->stop_signal)
                (void)json_object_set_new(root, "StopSignal", json_string(spec->stop_signal));
        if (spec->stop_timeout && containers_parse_number(slice_from(spec->stop_timeout), false, &seconds) < 0)
                return error_set(error, -EINVAL, "--stop-timeout \"%s\" is not a whole number", spec->stop_timeout);
        if (spec->stop_timeout)
                (void)json_object_set_new(root, "StopTimeout", json_integer(seconds));
        return r;
}

int containers_spec_build(const ContainersSpec *spec, const char *image, const StringList *arguments,
                          size_t first_argument, json_t **ret, Error *error) {
        json_t *root = json_object(), *exposed = json_object(), *anonymous = json_object(), *host = NULL;
        int r = build_container(spec, image, arguments, first_argument, root, error);

        if (r >= 0)
                r = build_host(spec, exposed, anonymous, &host, error);
        if (r >= 0)
                r = containers_networks_build(spec, root, host, error);
        if (r >= 0)
                r = check_values(spec, error);
        (void)json_object_set_new(root, "ExposedPorts", exposed);
        (void)json_object_set_new(root, "Volumes", anonymous);
        if (host)
                (void)json_object_set_new(root, "HostConfig", host);
        if (r < 0) {
                json_decref(root);
                return r;
        }
        *ret = root;
        return 0;
}
