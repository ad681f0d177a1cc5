/* commit, update: an image of a container's changes; other limits for one that is there. */
#include <errno.h>

#include "base/json.h"
#include "base/size.h"
#include "cli/containers/containers.h"

/* ---- commit ---- */

/* "name", "host:5000/name:tag" */
static void add_name(Buffer *target, const char *name) {
        const char *colon = strrchr(name, ':');
        _cleanup_free_ char *repository =
                colon && !strchr(colon, '/') ? slice_dup((Slice){name, (size_t)(colon - name)}) : strdup(name);

        docker_add_query(target, "repo", repository ?: name);
        if (colon && !strchr(colon, '/'))
                docker_add_query(target, "tag", colon + 1);
}

int containers_verb_commit(void *userdata, VerbCall *call) {
        ContainersGroup *group = userdata;
        _cleanup_free_ char *author = NULL, *message = NULL;
        _cleanup_string_list_ StringList changes = {0};
        bool pause = true;
        const Option options[] = {
                {"author", 'a', OPTION_STRING, "NAME", NULL, "author, such as \"Jane <jane@example.com>\"", &author,
                 NULL},
                {"message", 'm', OPTION_STRING, "TEXT", NULL, "a remark", &message, NULL},
                {"change", 'c', OPTION_LIST, "LINE", NULL, "apply a Dockerfile instruction, such as CMD [\"/bin/sh\"]",
                 &changes, NULL},
                {"pause", 'p', OPTION_SWITCH, NULL, NULL, "pause the container meanwhile (default: true)", &pause,
                 NULL},
                {0},
        };
        _cleanup_json_answer_ JsonAnswer answer = {0};
        _cleanup_buffer_ Buffer target = BUFFER_INIT;
        json_t *body;
        int code;

        if (!verb_read(call, options))
                return call->exit_code;
        (void)buffer_printf(&target, "/commit?pause=%d", pause);
        docker_add_query(&target, "container", call->arguments.items[0]);
        if (call->arguments.length > 1)
                add_name(&target, call->arguments.items[1]);
        docker_add_query(&target, "author", author);
        docker_add_query(&target, "comment", message);
        for (size_t i = 0; i < changes.length; i++)
                docker_add_query(&target, "changes", changes.items[i]);
        body = json_object();
        code = buffer_string(&target) ? docker_request(group->docker, "POST", buffer_string(&target), body, &answer)
                                      : CLI_FAILED;
        json_decref(body);
        if (code == CLI_OK)
                printf("%s\n", json_text(answer.json, "Id"));
        return code;
}

/* ---- update ---- */

static int take_restart(const char *text, json_t *body, Error *error) {
        const char *colon = strchr(text, ':');
        _cleanup_free_ char *name = colon ? slice_dup((Slice){text, (size_t)(colon - text)}) : strdup(text);
        uint64_t count = 0;

        if (!name || (colon && str_parse_u64(slice_from(colon + 1), INT32_MAX, &count) < 0))
                return error_set(error, -EINVAL, "--restart \"%s\": what follows ':' is not a number", text);
        return json_object_set_new(body, "RestartPolicy",
                                   json_pack("{s:s, s:I}", "Name", name, "MaximumRetryCount", (json_int_t)count));
}

/* "512m"; -1: no limit, for --memory-swap and --pids-limit. */
static int take_number(const char *option, const char *text, bool is_size, const char *key, json_t *body,
                       Error *error) {
        uint64_t value = 0;
        int r;

        if (!text)
                return 0;
        if (str_equals(text, "-1"))
                return json_object_set_new(body, key, json_integer(-1));
        r = is_size ? size_parse(slice_from(text), &value) : str_parse_u64(slice_from(text), INT64_MAX, &value);
        if (r < 0 || value > INT64_MAX)
                return error_set(error, -EINVAL, "--%s \"%s\" is not a %s", option, text,
                                 is_size ? "size, such as 512m" : "number");
        return json_object_set_new(body, key, json_integer((json_int_t)value));
}

static int take_cpus(const char *text, json_t *body, Error *error) {
        char *end;
        double cpus = strtod(text, &end);

        if (*end || end == text || !(cpus >= 0 && cpus < 1e6))
                return error_set(error, -EINVAL, "--cpus \"%s\" is not a number, such as 1.5", text);
        return json_object_set_new(body, "NanoCpus", json_integer((json_int_t)(cpus * 1e9)));
}

static int update_each(ContainersGroup *group, VerbCall *call, json_t *body) {
        if (!verb_check_arguments(call))
                return call->exit_code;
        if (json_object_size(body) > 0)
                return containers_each_with(group, &call->arguments, "POST", "containers", "/update", body);
        cli_complain(group->program, "update needs a container and at least one flag; see \"%s update --help\"",
                     group->program);
        return CONTAINERS_BAD_ARGUMENTS;
}

int containers_verb_update(void *userdata, VerbCall *call) {
        ContainersGroup *group = userdata;
        struct {
                const char *key;
                bool is_size;
                Option option;
                char *text;
        } numbers[] = {
                {"Memory",
                 true,
                 {"memory", 'm', OPTION_STRING, "SIZE", NULL, "memory limit, such as 512m", NULL, NULL},
                 NULL},
                {"MemoryReservation",
                 true,
                 {"memory-reservation", 0, OPTION_STRING, "SIZE", NULL, "soft memory limit", NULL, NULL},
                 NULL},
                {"MemorySwap",
                 true,
                 {"memory-swap", 0, OPTION_STRING, "SIZE", NULL, "memory and swap together; -1: no limit", NULL, NULL},
                 NULL},
                {"CpuShares",
                 false,
                 {"cpu-shares", 'c', OPTION_STRING, "N", NULL, "share of the CPUs under load", NULL, NULL},
                 NULL},
                {"CpuPeriod",
                 false,
                 {"cpu-period", 0, OPTION_STRING, "USEC", NULL, "length of a period", NULL, NULL},
                 NULL},
                {"CpuQuota",
                 false,
                 {"cpu-quota", 0, OPTION_STRING, "USEC", NULL, "CPU time in a period", NULL, NULL},
                 NULL},
                {"BlkioWeight",
                 false,
                 {"blkio-weight", 0, OPTION_STRING, "N", NULL, "relative block I/O weight", NULL, NULL},
                 NULL},
                {"PidsLimit",
                 false,
                 {"pids-limit", 0, OPTION_STRING, "N", NULL, "number of processes; -1: no limit", NULL, NULL},
                 NULL},
        };
        enum { NUMBERS = ARRAY_SIZE(numbers) };
        _cleanup_free_ char *cpus = NULL, *set = NULL, *nodes = NULL, *restart = NULL;
        const Option others[] = {
                {"cpus", 0, OPTION_STRING, "N", NULL, "number of CPUs, such as 1.5", &cpus, NULL},
                {"cpuset-cpus", 0, OPTION_STRING, "LIST", NULL, "CPUs to run on, such as 0-2,4", &set, NULL},
                {"cpuset-mems", 0, OPTION_STRING, "LIST", NULL, "memory nodes to use", &nodes, NULL},
                {"restart", 0, OPTION_STRING, "WHEN", NULL,
                 "restart policy: no, always, on-failure[:N] or unless-stopped", &restart, NULL},
                {0},
        };
        Option options[NUMBERS + ARRAY_SIZE(others)];
        json_t *body = json_object();
        Error error = ERROR_NONE;
        int code, r = 0;

        for (size_t i = 0; i < NUMBERS; i++) {
                options[i] = numbers[i].option;
                options[i].target = &numbers[i].text;
        }
        memcpy(options + NUMBERS, others, sizeof(others));
        if (!verb_read_options(call, options)) {
                code = call->exit_code;
        } else {
                for (size_t i = 0; r >= 0 && i < NUMBERS; i++)
                        r = take_number(numbers[i].option.name, numbers[i].text, numbers[i].is_size, numbers[i].key,
                                        body, &error);
                if (r >= 0 && cpus)
                        r = take_cpus(cpus, body, &error);
                if (r >= 0 && restart)
                        r = take_restart(restart, body, &error);
                if (set)
                        (void)json_object_set_new(body, "CpusetCpus", json_string(set));
                if (nodes)
                        (void)json_object_set_new(body, "CpusetMems", json_string(nodes));
                if (r < 0) {
                        cli_complain(group->program, "%s", error.text);
                        code = CONTAINERS_BAD_ARGUMENTS;
                } else {
                        code = update_each(group, call, body);
                }
        }
        for (size_t i = 0; i < NUMBERS; i++)
                free(numbers[i].text);
        json_decref(body);
        return code;
}
