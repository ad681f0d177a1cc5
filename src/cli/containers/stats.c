/* stats: what containers use, measured between two looks. */
#include <unistd.h>

#include "base/human.h"
#include "base/json.h"
#include "cli/containers/containers.h"
#include "cli/containers/show.h"

enum { PERIOD_MSEC = 1000, ID_SHOWN = 12 };

static const Column columns[] = {{"CONTAINER ID", .key = "ID"},
                                 {"NAME", .key = "Name"},
                                 {"CPU %", .key = "CPUPerc"},
                                 {"MEM USAGE / LIMIT", .key = "MemUsage"},
                                 {"MEM %", .key = "MemPerc"},
                                 {"NET I/O", .key = "NetIO"},
                                 {"BLOCK I/O", .key = "BlockIO"},
                                 {"PIDS", .key = "PIDs"},
                                 {"CONTAINER", .key = "Container", .is_hidden = true},
                                 {0}};

static double cpu_percent(const json_t *now, const json_t *before) {
        const json_t *cpu = json_object_get(now, "cpu_stats"), *old = json_object_get(before, "cpu_stats");
        json_int_t used = json_int(json_object_get(cpu, "cpu_usage"), "total_usage") -
                          json_int(json_object_get(old, "cpu_usage"), "total_usage"),
                   system = json_int(cpu, "system_cpu_usage") - json_int(old, "system_cpu_usage");

        return used > 0 && system > 0 ? (double)used / (double)system *
                                                (double)max_of(json_int(cpu, "online_cpus"), (json_int_t)1) * 100.0
                                      : 0;
}

/* Without what the kernel gives back at once when others need it. */
static json_int_t memory_used(const json_t *memory) {
        const json_t *details = json_object_get(memory, "stats");
        json_int_t cache = json_int(details, json_object_get(details, "total_inactive_file") ? "total_inactive_file"
                                                                                             : "inactive_file"),
                   usage = json_int(memory, "usage");

        return cache < usage ? usage - cache : usage;
}

static char *pair(json_int_t first, json_int_t second) {
        _cleanup_buffer_ Buffer text = BUFFER_INIT;

        human_size((uint64_t)first, &text);
        (void)buffer_append_string(&text, " / ");
        human_size((uint64_t)second, &text);
        return buffer_steal_string(&text, NULL);
}

/* Docker shows memory in powers of 1024. */
static char *memory_pair(json_int_t used, json_int_t limit) {
        static const char *const units[] = {"B", "KiB", "MiB", "GiB", "TiB"};
        const json_int_t values[] = {used, limit};
        _cleanup_buffer_ Buffer text = BUFFER_INIT;

        for (size_t i = 0; i < ARRAY_SIZE(values); i++) {
                double value = (double)values[i];
                size_t unit = 0;

                while (value >= 1024 && unit + 1 < ARRAY_SIZE(units)) {
                        value /= 1024;
                        unit++;
                }
                (void)buffer_printf(&text, "%s%.4g%s", i ? " / " : "", value, units[unit]);
        }
        return buffer_steal_string(&text, NULL);
}

static json_int_t sum_networks(const json_t *stats, const char *key) {
        json_int_t sum = 0;
        const char *name;
        json_t *network;

        json_object_foreach (json_object_get(stats, "networks"), name, network)
                sum += json_int(network, key);
        return sum;
}

static json_int_t sum_disks(const json_t *stats, const char *what) {
        json_t *rows = json_object_get(json_object_get(stats, "blkio_stats"), "io_service_bytes_recursive"), *row;
        json_int_t sum = 0;
        size_t i;

        json_array_foreach (rows, i, row)
                if (strcasecmp(json_text(row, "op"), what) == 0)
                        sum += json_int(row, "value");
        return sum;
}

static json_t *fields(const char *container, const json_t *now, const json_t *before, bool whole) {
        const json_t *memory = json_object_get(now, "memory_stats");
        const json_int_t used = memory_used(memory), limit = json_int(memory, "limit");
        const char *id = json_text(now, "id"), *name = json_text(now, "name");
        _cleanup_free_ char *usage = memory_pair(used, limit),
                            *network = pair(sum_networks(now, "rx_bytes"), sum_networks(now, "tx_bytes")),
                            *disks = pair(sum_disks(now, "read"), sum_disks(now, "write")),
                            *cpu = str_printf("%.2f%%", cpu_percent(now, before)),
                            *percent = str_printf("%.2f%%", limit > 0 ? (double)used / (double)limit * 100 : 0),
                            *pids = str_printf("%lld",
                                               (long long)json_int(json_object_get(now, "pids_stats"), "current"));

        return json_pack("{s:s#, s:s, s:s, s:s, s:s, s:s, s:s, s:s, s:s}", "ID", id,
                         whole ? (int)strlen(id) : (int)min_of(strlen(id), (size_t)ID_SHOWN), "Name",
                         name[0] == '/' ? name + 1 : name, "Container", container, "CPUPerc", cpu ?: "", "MemUsage",
                         usage ?: "", "MemPerc", percent ?: "", "NetIO", network ?: "", "BlockIO", disks ?: "", "PIDs",
                         pids ?: "");
}

/* One look at all of them: {"NAME":{…}}. Those that are gone are left out. */
static int look(ContainersGroup *group, const StringList *names, bool all, json_t **ret) {
        _cleanup_json_answer_ JsonAnswer list = {0};
        json_t *found = json_object(), *row;
        _cleanup_string_list_ StringList running = {0};
        size_t i;
        int code = CLI_OK;

        if (names->length == 0) {
                code = docker_request(group->docker, "GET", all ? "/containers/json?all=1" : "/containers/json", NULL,
                                      &list);
                json_array_foreach (list.json, i, row)
                        (void)string_list_add(&running, json_text(row, "Id"));
        }
        for (i = 0; code == CLI_OK && i < (names->length ? names->length : running.length); i++) {
                const char *name = names->length ? names->items[i] : running.items[i];
                _cleanup_free_ char *target = docker_target("containers", name, "/stats?stream=0&one-shot=1");
                _cleanup_json_answer_ JsonAnswer answer = {0};
                Error error = ERROR_NONE;

                if (!target || docker_ask(group->docker, "GET", target, NULL, &answer, &error) < 0)
                        code = docker_complain_unreachable(group->docker, &error);
                else if (answer.status < 400)
                        (void)json_object_set(found, name, answer.json);
                else if (names->length)
                        code = docker_complain(group->docker, &answer);
        }
        *ret = found;
        return code;
}

static int show(const ContainersGroup *group, const json_t *now, const json_t *before, const char *format, bool whole) {
        json_t *rows = json_array(), *stats;
        const char *name;
        int code;

        json_object_foreach ((json_t *)(uintptr_t)now, name, stats)
                (void)json_array_append_new(rows, fields(name, stats, json_object_get(before, name), whole));
        code = containers_show(group, columns, rows, format, true);
        json_decref(rows);
        cli_flush();
        return code;
}

int containers_verb_stats(void *userdata, VerbCall *call) {
        ContainersGroup *group = userdata;
        _cleanup_free_ char *format = NULL;
        bool all = false, once = false, whole = false;
        const Option options[] = {
                {"all", 'a', OPTION_SWITCH, NULL, NULL, "include stopped containers", &all, NULL},
                {"no-stream", 0, OPTION_SWITCH, NULL, NULL, "print one result and exit", &once, NULL},
                {"no-trunc", 0, OPTION_SWITCH, NULL, NULL, "print full IDs", &whole, NULL},
                {"format", 0, OPTION_STRING, "TEMPLATE", NULL, "output format, such as {{.Name}} {{.CPUPerc}}, or json",
                 &format, NULL},
                {0},
        };
        json_t *before = NULL, *now = NULL;
        int code;

        if (!verb_read(call, options))
                return call->exit_code;
        code = look(group, &call->arguments, all, &before);
        for (bool more = code == CLI_OK; more; more = code == CLI_OK && !once) {
                docker_pause(group->docker, PERIOD_MSEC);
                code = look(group, &call->arguments, all, &now);
                if (code == CLI_OK && !once && isatty(STDOUT_FILENO))
                        printf("\033[H\033[J");
                if (code == CLI_OK)
                        code = show(group, now, before, format, whole);
                json_decref(before);
                before = now;
        }
        json_decref(before);
        return code;
}
