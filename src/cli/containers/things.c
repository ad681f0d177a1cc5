/* docker network … and docker volume …, and pause and unpause. */

#include "base/json.h"
#include "cli/containers/containers.h"
#include "cli/containers/show.h"
#include "cli/containers/spec.h"

/* ---- shared ---- */

typedef int ListShown(const ContainersGroup *group, const json_t *found, bool quiet, bool whole, const char *format);

static const char *short_name(const char *verb) {
        return str_equals(verb, "list") ? "ls" : str_equals(verb, "remove") ? "rm" : verb;
}

static int refuse_as_docker(const VerbCall *call) {
        cli_complain(call->program, "%s needs %s; see \"%s %s --help\"", call->argv[0],
                     str_ends_with(call->verb->name, "connect") ? "two names" : "a name", call->program, call->argv[0]);
        return CONTAINERS_BAD_ARGUMENTS;
}

/* The second word says what is to be done; the rest is its command line. */
static int dispatch(ContainersGroup *group, const Verb *verbs, const char *what, const VerbCall *call) {
        _cleanup_free_ char *program = str_printf("%s %s", group->program, call->argv[0]);
        const Verb *verb = call->argc > 1 ? verb_find(verbs, short_name(call->argv[1]), false) : NULL;
        VerbCall inner;

        if (!program)
                return CLI_FAILED;
        if (call->argc < 2 || str_equals(call->argv[1], "--help") || str_equals(call->argv[1], "-h")) {
                verb_print_group_help(verbs, program, what, NULL);
                return call->argc < 2 ? CONTAINERS_BAD_ARGUMENTS : CLI_OK;
        }
        if (!verb) {
                verb_complain(verbs, program, call->argv[1]);
                return CLI_FAILED;
        }
        inner = verb_call(verb, program, call->argc - 1, call->argv + 1);
        inner.refuse_as_old = call->refuse_as_old ? refuse_as_docker : NULL;
        return verb_run(inner, group);
}

/* "a=b" and "a" as an object. */
static json_t *pairs_json(const StringList *pairs) {
        json_t *object = json_object();

        for (size_t i = 0; i < pairs->length; i++) {
                _cleanup_free_ char *name = strdup(pairs->items[i]);
                char *equals = name ? strchr(name, '=') : NULL;

                if (equals)
                        *equals++ = '\0';
                if (name)
                        (void)json_object_set_new(object, name, json_string(equals ?: ""));
        }
        return object;
}

static int inspect_all(ContainersGroup *group, VerbCall *call, const char *kind) {
        const StringList *names = &call->arguments;
        json_auto_t *found = json_array();
        int code = CLI_OK;
        _cleanup_free_ char *format = NULL;
        const Option options[] = {
                {"format", 'f', OPTION_STRING, "TEMPLATE", NULL, "output format, such as {{.Name}}, or json", &format,
                 NULL},
                {0},
        };

        if (!verb_read(call, options))
                return call->exit_code;
        for (size_t i = 0; i < names->length; i++) {
                _cleanup_free_ char *target = docker_target(kind, names->items[i], "");
                _cleanup_json_answer_ JsonAnswer answer = {0};

                if (target && docker_request(group->docker, "GET", target, NULL, &answer) == 0)
                        (void)json_array_append(found, answer.json);
                else
                        code = CLI_FAILED;
        }
        for (size_t i = 0; format && i < json_array_size(found); i++)
                code |= containers_show_one(group, json_array_get(found, i), format);
        if (!format)
                (void)cli_print_json(found, JSON_INDENT(4));
        return code;
}

/* ---- networks ---- */

/* ls of networks and volumes: what is there, by their filters. */
static int list(ContainersGroup *group, const char *kind, VerbCall *call, ListShown *show) {
        _cleanup_string_list_ StringList filters = {0};
        _cleanup_json_answer_ JsonAnswer answer = {0};
        _cleanup_buffer_ Buffer target = BUFFER_INIT;
        _cleanup_free_ char *format = NULL;
        bool quiet = false, whole = false;
        const Option options[] = {
                {"quiet", 'q', OPTION_SWITCH, NULL, NULL, "print only IDs or names", &quiet, NULL},
                {"no-trunc", 0, OPTION_SWITCH, NULL, NULL, "print full IDs", &whole, NULL},
                {"filter", 'f', OPTION_LIST, "NAME=VALUE", NULL, "filter by name, label, driver or dangling", &filters,
                 NULL},
                {"format", 0, OPTION_STRING, "TEMPLATE", NULL, "output format, such as {{.Name}}, or json", &format,
                 NULL},
                {0},
        };
        Error error = ERROR_NONE;
        int code;

        if (!verb_read(call, options))
                return call->exit_code;
        (void)buffer_printf(&target, "/%ss?", kind);
        if (containers_add_filters(&filters, &target, &error) < 0 || !buffer_string(&target)) {
                cli_complain(group->program, "%s", error.text[0] ? error.text : "out of memory");
                return CONTAINERS_BAD_ARGUMENTS;
        }
        code = docker_request(group->docker, "GET", buffer_string(&target), NULL, &answer);
        return code != CLI_OK ? code : show(group, answer.json, quiet, whole, format);
}

/* By name, as docker has it. `row` is taken. */
static void insert_by_name(json_t *rows, json_t *row) {
        size_t at = 0;

        while (at < json_array_size(rows) &&
               strcmp(json_text(json_array_get(rows, at), "Name"), json_text(row, "Name")) <= 0)
                at++;
        (void)json_array_insert_new(rows, at, row);
}

static int show_networks(const ContainersGroup *group, const json_t *found, bool quiet, bool whole,
                         const char *format) {
        static const Column columns[] = {{"NETWORK ID", .key = "ID"},
                                         {"NAME", .key = "Name"},
                                         {"DRIVER", .key = "Driver"},
                                         {"SCOPE", .key = "Scope"},
                                         {"LABELS", .key = "Labels", .is_hidden = true},
                                         {"INTERNAL", .key = "Internal", .is_hidden = true},
                                         {"IPV6", .key = "IPv6", .is_hidden = true},
                                         {"CREATED AT", .key = "CreatedAt", .is_hidden = true},
                                         {0}};
        json_t *rows = json_array(), *row;
        size_t i;
        int code;

        json_array_foreach ((json_t *)(uintptr_t)found, i, row) {
                _cleanup_free_ char *labels = containers_join_labels(json_object_get(row, "Labels")),
                                    *id = str_printf(whole ? "%s" : "%.12s", json_text(row, "Id"));

                insert_by_name(rows, json_pack("{s:s, s:s, s:s, s:s, s:s, s:s, s:s, s:s}", "ID", id ?: "", "Name",
                                               json_text(row, "Name"), "Driver", json_text(row, "Driver"), "Scope",
                                               json_text(row, "Scope"), "Labels", labels ?: "", "Internal",
                                               json_flag(row, "Internal") ? "true" : "false", "IPv6",
                                               json_flag(row, "EnableIPv6") ? "true" : "false", "CreatedAt",
                                               json_text(row, "Created")));
        }
        code = containers_show(group, columns, rows, quiet ? "{{.ID}}" : format, true);
        json_decref(rows);
        return code;
}

static int network_ls(void *group, VerbCall *call) {
        return list(group, "network", call, show_networks);
}

/* Gateways, ranges and addresses go to the subnet of their kind, IPv4 or IPv6. */
static void add_to_pools(json_t *pools, const StringList *values, const char *key) {
        json_t *pool;
        size_t i;

        for (size_t k = 0; k < values->length; k++)
                json_array_foreach (pools, i, pool)
                        if (!strchr(json_text(pool, "Subnet"), ':') == !strchr(values->items[k], ':'))
                                (void)json_object_set_new(pool, key, json_string(values->items[k]));
}

static json_t *pools_json(const StringList *subnets, const StringList *gateways, const StringList *ranges,
                          const StringList *reserved) {
        json_t *pools = json_array();

        for (size_t i = 0; i < subnets->length; i++)
                (void)json_array_append_new(pools, json_pack("{s:s}", "Subnet", subnets->items[i]));
        if (subnets->length == 0 && gateways->length + ranges->length + reserved->length > 0)
                (void)json_array_append_new(pools, json_object()); /* the engine says what is missing */
        add_to_pools(pools, gateways, "Gateway");
        add_to_pools(pools, ranges, "IPRange");
        if (reserved->length > 0)
                (void)json_object_set_new(json_array_get(pools, 0), "AuxiliaryAddresses", pairs_json(reserved));
        return pools;
}

static int network_create(void *userdata, VerbCall *call) {
        ContainersGroup *group = userdata;
        _cleanup_string_list_ StringList labels = {0}, driver_options = {0};
        _cleanup_string_list_ StringList subnets = {0}, gateways = {0}, ranges = {0}, reserved = {0};
        _cleanup_free_ char *driver = NULL;
        _cleanup_json_answer_ JsonAnswer answer = {0};
        bool internal = false, ipv6 = false, attachable = false;
        const Option options[] = {
                {"driver", 'd', OPTION_STRING, "NAME", NULL, "bridge, which is the only one", &driver, NULL},
                {"subnet", 0, OPTION_LIST, "NETWORK", NULL, "its addresses, such as 172.30.0.0/16", &subnets, NULL},
                {"gateway", 0, OPTION_LIST, "ADDRESS", NULL, "this machine's address in it", &gateways, NULL},
                {"ip-range", 0, OPTION_LIST, "NETWORK", NULL,
                 "part of the subnet that containers get their addresses from", &ranges, NULL},
                {"aux-address", 0, OPTION_LIST, "NAME=ADDRESS", NULL, "an address that no container gets", &reserved,
                 NULL},
                {"ipv6", 0, OPTION_SWITCH, NULL, NULL, "also IPv6 addresses", &ipv6, NULL},
                {"attachable", 0, OPTION_SWITCH, NULL, NULL, NULL, &attachable, NULL},
                {"internal", 0, OPTION_SWITCH, NULL, NULL, "no external access", &internal, NULL},
                {"label", 0, OPTION_LIST, "NAME=VALUE", NULL, "a label", &labels, NULL},
                {"opt", 'o', OPTION_LIST, "NAME=VALUE", NULL, "an option of the driver", &driver_options, NULL},
                {0},
        };
        json_t *body;
        int code;

        if (!verb_read(call, options))
                return call->exit_code;
        body = json_pack("{s:s, s:s, s:b, s:b, s:o, s:o, s:{s:o}}", "Name", call->arguments.items[0], "Driver",
                         driver ?: "bridge", "Internal", internal, "EnableIPv6", ipv6, "Labels", pairs_json(&labels),
                         "Options", pairs_json(&driver_options), "IPAM", "Config",
                         pools_json(&subnets, &gateways, &ranges, &reserved));
        (void)json_object_set_new(body, "Attachable", json_boolean(attachable));
        code = body ? docker_request(group->docker, "POST", "/networks/create", body, &answer) : CLI_FAILED;
        json_decref(body);
        if (*json_text(answer.json, "Warning"))
                (void)fprintf(stderr, "WARNING: %s\n", json_text(answer.json, "Warning"));
        if (code == 0)
                printf("%s\n", json_text(answer.json, "Id"));
        return code;
}

static int network_rm(void *userdata, VerbCall *call) {
        ContainersGroup *group = userdata;
        const Option options[] = {
                {"force", 'f', OPTION_SWITCH, NULL, NULL, "ignore missing networks", &group->absent_is_fine, NULL},
                {0}};

        if (!verb_read(call, options))
                return call->exit_code;
        return containers_each(userdata, &call->arguments, "DELETE", "networks", "");
}

static int network_inspect(void *userdata, VerbCall *call) {
        return inspect_all(userdata, call, "networks");
}

static int network_change(ContainersGroup *group, const char *action, const StringList *names, json_t *endpoint) {
        _cleanup_free_ char *target = docker_target("networks", names->items[0], action);
        json_t *body = json_pack("{s:s, s:o}", "Container", names->items[1], "EndpointConfig", endpoint);
        _cleanup_json_answer_ JsonAnswer answer = {0};
        int code = target && body ? docker_request(group->docker, "POST", target, body, &answer) : CLI_FAILED;

        json_decref(body);
        return code;
}

static int network_connect(void *userdata, VerbCall *call) {
        _cleanup_containers_spec_ ContainersSpec spec = {0};
        const Option options[] = {
                {"alias", 0, OPTION_LIST, "NAME", NULL, "network alias", &spec.aliases, NULL},
                {"ip", 0, OPTION_STRING, "ADDRESS", NULL, "its address there", &spec.address, NULL},
                {"ip6", 0, OPTION_STRING, "ADDRESS", NULL, "its IPv6 address there", &spec.address6, NULL},
                {"link-local-ip", 0, OPTION_LIST, "ADDRESS", NULL, "link-local address", &spec.link_local, NULL},
                {0},
        };

        if (!verb_read(call, options))
                return call->exit_code;
        return network_change(userdata, "/connect", &call->arguments, containers_endpoint_build(&spec));
}

static int network_disconnect(void *userdata, VerbCall *call) {
        bool force = false;
        const Option options[] = {{"force", 'f', OPTION_SWITCH, NULL, NULL, NULL, &force, NULL}, {0}};

        if (!verb_read(call, options))
                return call->exit_code;
        return network_change(userdata, "/disconnect", &call->arguments, json_object());
}

static int network_prune(void *userdata, VerbCall *call) {
        _cleanup_string_list_ StringList filters = {0};
        bool force = false;
        const Option options[] = {
                {"force", 'f', OPTION_SWITCH, NULL, NULL, "do not ask", &force, NULL},
                {"filter", 0, OPTION_LIST, "NAME=VALUE", NULL, "filter by label or until", &filters, NULL},
                {0}};

        if (!verb_read(call, options))
                return call->exit_code;
        if (!force && !containers_confirm("all custom networks not used by at least one container"))
                return CLI_OK;
        return containers_prune_networks(userdata, &filters);
}

static const Verb network_verbs[] = {
        {"ls", "", "list networks", network_ls, "ls", VERB_IGNORES_SURPLUS},
        {"create", "NAME", "create a network", network_create, "create --subnet 10.9.0.0/24 backend",
         VERB_IGNORES_SURPLUS},
        {"rm", "NAME…", "remove networks", network_rm, "rm backend", 0},
        {"inspect", "NAME…", "show details of networks as JSON", network_inspect, "inspect backend", 0},
        {"connect", "NETWORK CONTAINER", "connect a container to a network", network_connect, "connect backend web",
         VERB_IGNORES_SURPLUS},
        {"disconnect", "NETWORK CONTAINER", "disconnect a container from a network", network_disconnect,
         "disconnect backend web", VERB_IGNORES_SURPLUS},
        {"prune", "", "remove networks that no container uses", network_prune, "prune", VERB_IGNORES_SURPLUS},
        {0},
};

int containers_verb_network(void *group, VerbCall *call) {
        return dispatch(group, network_verbs, "Networks of containers.", call);
}

/* ---- volumes ---- */

static int show_volumes(const ContainersGroup *group, const json_t *found, bool quiet, bool whole, const char *format) {
        static const Column columns[] = {{"DRIVER", .key = "Driver"},
                                         {"VOLUME NAME", .key = "Name"},
                                         {"LABELS", .key = "Labels", .is_hidden = true},
                                         {"MOUNTPOINT", .key = "Mountpoint", .is_hidden = true},
                                         {"SCOPE", .key = "Scope", .is_hidden = true},
                                         {0}};
        json_t *rows = json_array(), *row;
        size_t i;
        int code;

        (void)whole; /* names are */
        json_array_foreach (json_object_get(found, "Volumes"), i, row) {
                _cleanup_free_ char *labels = containers_join_labels(json_object_get(row, "Labels"));

                (void)json_array_append_new(
                        rows, json_pack("{s:s, s:s, s:s, s:s, s:s}", "Driver", json_text(row, "Driver"), "Name",
                                        json_text(row, "Name"), "Labels", labels ?: "", "Mountpoint",
                                        json_text(row, "Mountpoint"), "Scope", json_text(row, "Scope")));
        }
        code = containers_show(group, columns, rows, quiet ? "{{.Name}}" : format, true);
        json_decref(rows);
        return code;
}

static int volume_ls(void *group, VerbCall *call) {
        return list(group, "volume", call, show_volumes);
}

static int volume_create(void *userdata, VerbCall *call) {
        ContainersGroup *group = userdata;
        _cleanup_string_list_ StringList labels = {0}, driver_options = {0};
        _cleanup_free_ char *name = NULL, *driver = NULL;
        _cleanup_json_answer_ JsonAnswer answer = {0};
        const Option options[] = {
                {"name", 0, OPTION_STRING, "NAME", NULL, NULL, &name, NULL},
                {"driver", 'd', OPTION_STRING, "NAME", NULL, "local, which is the only one", &driver, NULL},
                {"label", 0, OPTION_LIST, "NAME=VALUE", NULL, "a label", &labels, NULL},
                {"opt", 'o', OPTION_LIST, "NAME=VALUE", NULL, "an option of the driver", &driver_options, NULL},
                {0},
        };
        json_t *body;
        int code;

        if (!verb_read(call, options))
                return call->exit_code;
        body = json_pack("{s:s, s:s, s:o, s:o}", "Name", call->arguments.length > 0 ? call->arguments.items[0] : name ?: "", "Driver",
                         driver ?: "local", "Labels", pairs_json(&labels), "DriverOpts", pairs_json(&driver_options));
        code = body ? docker_request(group->docker, "POST", "/volumes/create", body, &answer) : CLI_FAILED;
        json_decref(body);
        if (code == 0)
                printf("%s\n", json_text(answer.json, "Name"));
        return code;
}

static int volume_rm(void *userdata, VerbCall *call) {
        bool force = false;
        const Option options[] = {{"force", 'f', OPTION_SWITCH, NULL, NULL, "ignore missing volumes", &force, NULL},
                                  {0}};

        if (!verb_read(call, options))
                return call->exit_code;
        return containers_each(userdata, &call->arguments, "DELETE", "volumes", force ? "?force=1" : "");
}

static int volume_inspect(void *userdata, VerbCall *call) {
        return inspect_all(userdata, call, "volumes");
}

static int volume_prune(void *userdata, VerbCall *call) {
        _cleanup_string_list_ StringList filters = {0};
        bool all = false, force = false;
        const Option options[] = {
                {"all", 'a', OPTION_SWITCH, NULL, NULL, "include named volumes", &all, NULL},
                {"filter", 0, OPTION_LIST, "NAME=VALUE", NULL, "filter by label", &filters, NULL},
                {"force", 'f', OPTION_SWITCH, NULL, NULL, "do not ask", &force, NULL},
                {0},
        };

        if (!verb_read(call, options))
                return call->exit_code;
        if (!force && !containers_confirm(all ? "all local volumes not used by at least one container"
                                              : "anonymous local volumes not used by at least one container"))
                return CLI_OK;
        return containers_prune_volumes(userdata, &filters, all);
}

static const Verb volume_verbs[] = {
        {"ls", "", "list volumes", volume_ls, "ls --quiet", VERB_IGNORES_SURPLUS},
        {"create", "[NAME]", "create a volume", volume_create, "create data", VERB_IGNORES_SURPLUS},
        {"rm", "NAME…", "remove volumes", volume_rm, "rm data", 0},
        {"inspect", "NAME…", "show details of volumes as JSON", volume_inspect, "inspect data", 0},
        {"prune", "", "remove volumes that no container uses", volume_prune, "prune --all", VERB_IGNORES_SURPLUS},
        {0},
};

int containers_verb_volume(void *group, VerbCall *call) {
        return dispatch(group, volume_verbs, "Volumes of containers.", call);
}

/* ---- pause ---- */

int containers_verb_pause_or_unpause(void *group, VerbCall *call) {
        if (!verb_read(call, NULL))
                return call->exit_code;
        return containers_each(group, &call->arguments, "POST", "containers",
                               str_equals(call->verb->name, "pause") ? "/pause" : "/unpause");
}
