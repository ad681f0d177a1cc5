/* docker build */
#include "base/encode.h"
#include "base/json.h"
#include "cli/containers/build-context.h"
#include "cli/containers/containers.h"
#include "cli/containers/spec.h"
#include "client/docker/credentials.h"
#include "client/docker/docker-config.h"
#include "client/docker/lines.h"
#include "os/file.h"
#include "os/user-file.h"

enum { SECRETS_MAX = 40 * 1024 }; /* in base64, they must fit into the 64 KiB of a request's head */

typedef struct BuildFlags {
        StringList names, arguments, labels, hosts, ulimits, security, secrets, unused;
        char *dockerfile, *target, *network, *id_file, *platform, *cgroup, *cpus, *memory_nodes, *unused_text;
        uint64_t memory, memory_swap, shm_size, cpu_shares, cpu_period, cpu_quota;
        bool quiet, no_cache, pull, keep, force_remove, unused_switch;
        /* Only a deploy with a key sets these. Its `variables` take the place of the environment. */
        bool confined;
        StringList allowed, aliases, variables;
        bool with_group_write, without_group_write; /* only a deploy sets these; see app/deploy/build-modes.h */
        uint64_t packed_context;                    /* likewise: a descriptor with the folder's archive; 0: none */
} BuildFlags;

static void build_flags_deinit(BuildFlags *flags) {
        StringList *lists[] = {&flags->names,   &flags->arguments, &flags->labels,   &flags->hosts,
                               &flags->ulimits, &flags->security,  &flags->secrets,  &flags->unused,
                               &flags->allowed, &flags->aliases,   &flags->variables};
        char *texts[] = {flags->dockerfile, flags->target, flags->network,      flags->id_file,    flags->platform,
                         flags->cgroup,     flags->cpus,   flags->memory_nodes, flags->unused_text};

        for (size_t i = 0; i < ARRAY_SIZE(lists); i++)
                string_list_deinit(lists[i]);
        for (size_t i = 0; i < ARRAY_SIZE(texts); i++)
                free(texts[i]);
}

/* ---- the request's parameters ---- */

static void add_number(Buffer *target, const char *name, uint64_t value) {
        if (value > 0)
                (void)buffer_printf(target, "&%s=%llu", name, (unsigned long long)value);
}

static void add_json(Buffer *target, const char *name, json_t *value) {
        _cleanup_free_ char *text = json_dumps(value, JSON_COMPACT);

        docker_add_query(target, name, text);
        json_decref(value);
}

/* "A=b": {"A":"b"}; an "A" alone has the value that it has here, if any. */
static json_t *make_object(const StringList *pairs, bool from_environment) {
        json_t *object = json_object();

        for (size_t i = 0; i < pairs->length; i++) {
                char *name = pairs->items[i], *equals = strchr(name, '=');
                const char *value = equals ? equals + 1 : from_environment ? getenv(name) : "";

                if (equals)
                        *equals = '\0';
                (void)json_object_set_new(object, name, value ? json_string(value) : json_null());
        }
        return object;
}

/* "nofile=1024:2048" */
static json_t *make_limits(const StringList *limits) {
        json_t *list = json_array();

        for (size_t i = 0; i < limits->length; i++) {
                Slice rest = slice_from(limits->items[i]), name = {0}, soft = {0};
                uint64_t low = 0, high = 0;

                (void)slice_split(&rest, '=', &name);
                if (rest.data)
                        (void)slice_split(&rest, ':', &soft);
                (void)str_parse_u64(soft, INT64_MAX, &low);
                high = low;
                if (rest.data)
                        (void)str_parse_u64(rest, INT64_MAX, &high);
                (void)json_array_append_new(list, json_pack("{s:s%, s:I, s:I}", "Name", name.data, name.length, "Soft",
                                                            (json_int_t)low, "Hard", (json_int_t)high));
        }
        return list;
}

static json_t *make_list(const StringList *items) {
        json_t *list = json_array();

        for (size_t i = 0; i < items->length; i++)
                (void)json_array_append_new(list, json_string(items->items[i]));
        return list;
}

static void format_target(BuildFlags *flags, const char *dockerfile, const char *remote, Buffer *target) {
        bool buildkit = false;

        (void)str_parse_bool(slice_from(getenv("DOCKER_BUILDKIT") ?: ""), &buildkit);
        if (flags->confined)
                (void)buffer_append_string(target, "/faering/confined/build?version=2");
        else
                (void)buffer_printf(target, "/build?version=%d", buildkit ? 2 : 1);
        for (size_t i = 0; i < flags->allowed.length; i++)
                docker_add_query(target, "allowed", flags->allowed.items[i]);
        if (flags->aliases.length > 0)
                add_json(target, "aliases", make_list(&flags->aliases));
        for (size_t i = 0; i < flags->names.length; i++)
                docker_add_query(target, "t", flags->names.items[i]);
        docker_add_query(target, "dockerfile", dockerfile);
        docker_add_query(target, "remote", remote);
        docker_add_query(target, "target", flags->target);
        docker_add_query(target, "networkmode", flags->network);
        docker_add_query(target, "platform", flags->platform);
        docker_add_query(target, "cgroupparent", flags->cgroup);
        docker_add_query(target, "cpusetcpus", flags->cpus);
        docker_add_query(target, "cpusetmems", flags->memory_nodes);
        add_number(target, "memory", flags->memory);
        add_number(target, "memswap", flags->memory_swap);
        add_number(target, "shmsize", flags->shm_size);
        add_number(target, "cpushares", flags->cpu_shares);
        add_number(target, "cpuperiod", flags->cpu_period);
        add_number(target, "cpuquota", flags->cpu_quota);
        add_number(target, "q", flags->quiet);
        add_number(target, "nocache", flags->no_cache);
        add_number(target, "pull", flags->pull);
        add_number(target, "forcerm", flags->force_remove);
        if (flags->keep)
                docker_add_query(target, "rm", "0");
        if (flags->arguments.length > 0)
                add_json(target, "buildargs", make_object(&flags->arguments, !flags->confined));
        if (flags->labels.length > 0)
                add_json(target, "labels", make_object(&flags->labels, false));
        if (flags->ulimits.length > 0)
                add_json(target, "ulimits", make_limits(&flags->ulimits));
        if (flags->security.length > 0)
                add_json(target, "securityopt", make_list(&flags->security));
        for (size_t i = 0; i < flags->hosts.length; i++) {
                char *equals = strchr(flags->hosts.items[i], '=');

                if (equals)
                        *equals = ':';
                (void)buffer_append_string(target, i ? "%2C" : "&extrahosts=");
                (void)url_encode(target, URL_SEGMENT, slice_from(flags->hosts.items[i]));
        }
}

static const char *find_variable(const BuildFlags *flags, const char *name) {
        if (!flags->confined)
                return getenv(name);
        for (size_t i = 0; i < flags->variables.length; i++)
                if (str_starts_with(flags->variables.items[i], name) && flags->variables.items[i][strlen(name)] == '=')
                        return flags->variables.items[i] + strlen(name) + 1;
        return NULL;
}

/* Without a source, the ID names a variable or else a file. */
static int read_secret(const BuildFlags *flags, json_t *secret, Buffer *contents, Error *error) {
        const char *id = json_text(secret, "id"), *type = json_text(secret, "type"), *source = json_text(secret, "src");
        const char *variable = json_text(secret, "env"), *name = source[0] ? source : id;

        if (!id[0] || (type[0] && !str_equals(type, "file") && !str_equals(type, "env")))
                return error_set(error, -EINVAL, "expected id=ID[,src=FILE|,env=VARIABLE]");
        if (variable[0] || str_equals(type, "env") || (!type[0] && !source[0] && find_variable(flags, id)))
                return buffer_append_string(contents, find_variable(flags, variable[0] ? variable : name) ?: "");
        return user_file_read_repeatably(name, SECRETS_MAX, contents, error);
}

static int add_secrets(const BuildFlags *flags, Buffer *headers, Error *error) {
        const StringList *secrets = &flags->secrets;
        size_t total = 0;

        for (size_t i = 0; i < secrets->length; i++) {
                _cleanup_buffer_ Buffer contents = BUFFER_INIT;
                json_auto_t *secret = json_object();
                int r = containers_secret_parse(secrets->items[i], secret, error);

                if (r < 0)
                        return r;
                r = read_secret(flags, secret, &contents, error);
                if (r < 0)
                        return error_prefix(error, r, "--secret \"%s\"", secrets->items[i]);
                total += buffer_length(&contents);
                if (total > SECRETS_MAX)
                        return error_set(error, -EFBIG, "the secrets exceed %d KiB in total", SECRETS_MAX / 1024);
                (void)buffer_append_string(headers, i == 0 ? "X-Faering-Secrets: " : "&");
                (void)url_encode(headers, URL_SEGMENT, slice_from(json_text(secret, "id")));
                (void)buffer_append_byte(headers, '=');
                (void)encode_base64(headers, BASE64_URL, buffer_data(&contents), buffer_length(&contents));
        }
        return buffer_append_string(headers, secrets->length > 0 ? "\r\n" : "");
}

/* ---- building ---- */

static bool is_url(const char *place) {
        return strstr(place, "://") || str_starts_with(place, "git@") || str_starts_with(place, "github.com/");
}

static int write_id(const ContainersGroup *group, const char *path, const char *id) {
        Error error;

        if (file_replace(path, 0666, slice_from(id), false, &error) >= 0)
                return CLI_OK;
        return cli_fail(group->program, "%s", error.text);
}

/* The engine sends only the image ID, or the whole log if the build fails. */
static int post_quietly(Lines *lines, const char *target, const char *headers) {
        int code;

        lines->out = stderr;
        lines->hides_id = true;
        code = lines_post(lines, target, headers);
        if (code == CLI_OK)
                printf("%s\n", lines->id);
        return code;
}

static int build(ContainersGroup *group, BuildFlags *flags, const char *place) {
        _cleanup_(build_context_deinit) BuildContext context = {.archive = -1};
        _cleanup_buffer_ Buffer target = BUFFER_INIT, headers = BUFFER_INIT;
        _cleanup_free_ char *logins = credentials_header_of_all();
        json_auto_t *config = docker_config_read_or_warn();
        _cleanup_lines_ Lines lines = {.client = group->docker, .out = stdout, .terminal = isatty(STDOUT_FILENO)};
        Error error = ERROR_NONE;
        int r, code;

        (void)buffer_printf(&headers, "Content-Type: application/x-tar\r\n%s", logins ?: "");
        r = add_secrets(flags, &headers, &error);
        if (r >= 0)
                r = docker_config_add_proxies(config, group->docker->endpoint_text, &flags->arguments);
        if (r >= 0 && flags->packed_context > 0)
                r = build_context_open_packed((int)flags->packed_context, place, flags->dockerfile, &context, &error);
        else if (r >= 0 && !is_url(place))
                r = str_equals(place, "-") ? build_context_open_input(flags->dockerfile, &context, &error)
                                           : build_context_open_folder(place, flags->dockerfile, &context, &error);
        if (r >= 0 && context.tar > 0 && (flags->with_group_write || flags->without_group_write))
                r = build_context_convert_modes(&context, flags->with_group_write, &error);
        if (r < 0)
                return cli_fail(group->program, "%s", error.text[0] ? error.text : strerror(-r));
        format_target(flags, context.dockerfile ?: flags->dockerfile, is_url(place) ? place : NULL, &target);
        if (!buffer_string(&target))
                return CLI_FAILED;
        lines.file = context.archive;
        lines.before = buffer_slice(&context.before);
        lines.announces = !flags->quiet && lines.file >= 0;
        code = (flags->quiet ? post_quietly : lines_post)(&lines, buffer_string(&target), buffer_string(&headers));
        group->passes_status = lines.failure;
        if (code == 0 && build_context_end(&context, &error) < 0)
                return cli_fail(group->program, "%s", error.text);
        return code == 0 && flags->id_file ? write_id(group, flags->id_file, lines.id) : code;
}

/* What other builders do and this one does not. */
static int refuse(void *unused, const char *value, Error *error) {
        static const char *const harmless[] = {"false", "none", "default"};

        (void)unused;
        for (size_t i = 0; value && i < ARRAY_SIZE(harmless); i++)
                if (str_equals(value, harmless[i]))
                        return 0;
        return error_set(error, -EINVAL, "not supported by this engine");
}

#define REFUSED(name, argument) {name, 0, OPTION_CALL, argument, NULL, NULL, NULL, refuse}

int containers_verb_build(void *userdata, VerbCall *call) {
        ContainersGroup *group = userdata;
        _cleanup_(build_flags_deinit) BuildFlags flags = {0};
        bool remove = true;
        const Option options[] = {
                {"tag", 't', OPTION_LIST, "NAME", NULL, "name of the image", &flags.names, NULL},
                {"file", 'f', OPTION_STRING, "FILE", NULL,
                 "the Dockerfile, or - for standard input (default: FOLDER/Dockerfile)", &flags.dockerfile, NULL},
                {"build-arg", 0, OPTION_LIST, "NAME[=VALUE]", NULL, "value of an ARG", &flags.arguments, NULL},
                {"secret", 0, OPTION_LIST, "id=ID,src=FILE", NULL,
                 "a secret for RUN --mount; env=NAME reads a variable", &flags.secrets, NULL},
                {"target", 0, OPTION_STRING, "STAGE", NULL, "stop after this stage", &flags.target, NULL},
                {"no-cache", 0, OPTION_SWITCH, NULL, NULL, "repeat all steps", &flags.no_cache, NULL},
                {"pull", 0, OPTION_SWITCH, NULL, NULL, "look for newer versions of the images in FROM", &flags.pull,
                 NULL},
                {"quiet", 'q', OPTION_SWITCH, NULL, NULL, "print only the image ID", &flags.quiet, NULL},
                {"label", 0, OPTION_LIST, "NAME=VALUE", NULL, "a label", &flags.labels, NULL},
                {"iidfile", 0, OPTION_STRING, "FILE", NULL, "write the image ID to a file", &flags.id_file, NULL},
                {"network", 0, OPTION_STRING, "NETWORK", NULL,
                 "network of RUN: bridge (default), host, none or a user-defined one", &flags.network, NULL},
                {"add-host", 0, OPTION_LIST, "NAME:ADDRESS", NULL, "add a line to /etc/hosts", &flags.hosts, NULL},
                {"memory", 'm', OPTION_SIZE, "SIZE", NULL, "memory limit", &flags.memory, NULL},
                {"memory-swap", 0, OPTION_SIZE, "SIZE", NULL, "limit for memory and swap together", &flags.memory_swap,
                 NULL},
                {"shm-size", 0, OPTION_SIZE, "SIZE", NULL, "size of /dev/shm", &flags.shm_size, NULL},
                {"cpu-shares", 'c', OPTION_U64, "N", NULL, "relative CPU weight", &flags.cpu_shares, NULL},
                {"cpu-period", 0, OPTION_U64, "USEC", NULL, "period of the CPU limit", &flags.cpu_period, NULL},
                {"cpu-quota", 0, OPTION_U64, "USEC", NULL, "CPU time in each period", &flags.cpu_quota, NULL},
                {"cpuset-cpus", 0, OPTION_STRING, "LIST", NULL, "CPUs, such as 0-3", &flags.cpus, NULL},
                {"cpuset-mems", 0, OPTION_STRING, "LIST", NULL, "memory nodes", &flags.memory_nodes, NULL},
                {"ulimit", 0, OPTION_LIST, "NAME=SOFT[:HARD]", NULL, "a limit", &flags.ulimits, NULL},
                {"cgroup-parent", 0, OPTION_STRING, "GROUP", NULL, "parent control group", &flags.cgroup, NULL},
                {"security-opt", 0, OPTION_LIST, "OPTION", NULL, "security option", &flags.security, NULL},
                {"platform", 0, OPTION_STRING, "PLATFORM", NULL, NULL, &flags.platform, NULL},
                {"rm", 0, OPTION_SWITCH, NULL, NULL, "remove containers of steps (default: true)", &remove, NULL},
                {"force-rm", 0, OPTION_SWITCH, NULL, NULL, "remove containers of failed steps, too",
                 &flags.force_remove, NULL},
                {"compress", 0, OPTION_SWITCH, NULL, NULL, NULL, &flags.unused_switch, NULL},
                {"progress", 0, OPTION_STRING, "TYPE", NULL, NULL, &flags.unused_text, NULL},
                {"cache-from", 0, OPTION_LIST, "IMAGE", NULL, NULL, &flags.unused, NULL},
                {"disable-content-trust", 0, OPTION_SWITCH, NULL, NULL, NULL, &flags.unused_switch, NULL},
                {"load", 0, OPTION_SWITCH, NULL, NULL, NULL, &flags.unused_switch, NULL},
                {"confined", 0, OPTION_SWITCH, NULL, NULL, NULL, &flags.confined, NULL},
                {"confined-image", 0, OPTION_LIST, "IMAGE", NULL, NULL, &flags.allowed, NULL},
                {"confined-alias", 0, OPTION_LIST, "IMAGE", NULL, NULL, &flags.aliases, NULL},
                {"confined-variable", 0, OPTION_LIST, "NAME=VALUE", NULL, NULL, &flags.variables, NULL},
                {"packed-context", 0, OPTION_U64, "FD", NULL, NULL, &flags.packed_context, NULL},
                {"with-group-write", 0, OPTION_SWITCH, NULL, NULL, NULL, &flags.with_group_write, NULL},
                {"without-group-write", 0, OPTION_SWITCH, NULL, NULL, NULL, &flags.without_group_write, NULL},
                REFUSED("allow", "PERMISSION"),
                REFUSED("annotation", "NAME=VALUE"),
                REFUSED("attest", "TYPE"),
                REFUSED("build-context", "NAME=PLACE"),
                REFUSED("builder", "NAME"),
                REFUSED("cache-to", "PLACE"),
                REFUSED("call", "METHOD"),
                REFUSED("check", NULL),
                REFUSED("isolation", "TYPE"),
                REFUSED("metadata-file", "FILE"),
                REFUSED("no-cache-filter", "STAGE"),
                REFUSED("output", "PLACE"),
                REFUSED("provenance", "MODE"),
                REFUSED("push", NULL),
                REFUSED("sbom", "MODE"),
                REFUSED("squash", NULL),
                REFUSED("ssh", "AGENT"),
                {0},
        };

        if (!verb_read(call, options))
                return call->exit_code;
        flags.keep = !remove;
        return build(group, &flags, call->arguments.items[0]);
}
