/* usage: what a machine has, and what its units use of it, with their containers; ?machine=ID, ?unit=NAME, ?units=false. */
#include <stdio.h>
#include <sys/utsname.h>
#include <unistd.h>

#include "fleet/api/handlers.h"
#include "fleet/api/mirrors.h"
#include "fleet/api/readiness.h"
#include "net/url.h"
#include "units/supervisor/unit-usage.h"
#include "os/routes.h"

typedef struct Survey Survey;

typedef struct SurveyUnit {
        Survey *survey;
        char *name;
        char active[SUPERVISOR_WORD_MAX];
        UnitUsage usage;
        UnitUsage inside; /* of its containers alone, and without their cached files, as "docker stats" counts */
        size_t containers;
        char paused[CONTAINER_ID_SIZE]; /* one of them that somebody has paused; empty: none */
        ContainerLook *look; /* under way */
} SurveyUnit;

/* One request. It is answered when the container engine has been asked about each unit. */
struct Survey {
        FleetApi *api;
        HttpRequest *request;
        UsageReader reader;
        SurveyUnit *units;
        size_t length, looks;
};

static void survey_free(Survey *survey) {
        for (size_t i = 0; i < survey->length; i++) {
                if (survey->units[i].look)
                        agent_cancel_look(survey->api->agent, survey->units[i].look);
                free(survey->units[i].name);
        }
        usage_reader_deinit(&survey->reader);
        free(survey->units);
        free(survey);
}

static void on_gone(HttpRequest *request) {
        survey_free(http_request_data(request));
}

static void write_known(JsonWriter *json, const char *key, uint64_t value) {
        if (value != UNIT_USAGE_UNKNOWN)
                json_field_u64(json, key, value);
}

static void write_usage(JsonWriter *json, const UnitUsage *usage) {
        write_known(json, "cpuUsec", usage->cpu);
        write_known(json, "memory", usage->memory);
        write_known(json, "tasks", usage->tasks);
}

static void write_unit(JsonWriter *json, const SurveyUnit *unit) {
        json_begin_object(json);
        json_field_string(json, "unit", unit->name);
        json_field_string(json, "active", unit->active);
        write_usage(json, &unit->usage);
        if (*unit->paused)
                json_field_string(json, "paused", unit->paused);
        if (unit->containers > 0) {
                json_field_u64(json, "containers", unit->containers);
                json_field_object(json, "container");
                write_usage(json, &unit->inside);
                if (unit->containers == 1 && unit->inside.limit > 0)
                        json_field_u64(json, "memoryLimit", unit->inside.limit);
                json_end_object(json);
        }
        json_end_object(json);
}

/* See proc_stat(5). The times of guests, which follow, are part of user and nice. Stolen time counts as busy: no unit can have it. */
static void write_cpu(JsonWriter *json) {
        const uint64_t tick = USEC_PER_SEC / (uint64_t)max_of(sysconf(_SC_CLK_TCK), 1L);
        uint64_t user, nice, system, idle, iowait, irq, softirq, steal;
        FILE *file = fopen("/proc/stat", "re");

        if (!file)
                return;
        if (fscanf(file, "cpu %" SCNu64 " %" SCNu64 " %" SCNu64 " %" SCNu64 " %" SCNu64 " %" SCNu64 " %" SCNu64 " %" SCNu64, &user, &nice,
                   &system, &idle, &iowait, &irq, &softirq, &steal) == 8) {
                const uint64_t busy = user + nice + system + irq + softirq + steal;

                json_field_u64(json, "cpuBusyUsec", busy * tick);
                json_field_u64(json, "cpuTotalUsec", (busy + idle + iowait) * tick);
        }
        (void)fclose(file);
}

/* See proc_meminfo(5), whose kB has 1,024 bytes. */
static void write_memory(JsonWriter *json) {
        FILE *file = fopen("/proc/meminfo", "re");
        char line[128];
        uint64_t size;

        if (!file)
                return;
        while (fgets(line, sizeof(line), file))
                if (sscanf(line, "MemTotal: %" SCNu64, &size) == 1)
                        json_field_u64(json, "memoryTotal", size * 1024);
                else if (sscanf(line, "MemAvailable: %" SCNu64, &size) == 1)
                        json_field_u64(json, "memoryAvailable", size * 1024);
        (void)fclose(file);
}

/* Version 2 of control groups lists its controllers. Version 1 mounts each by itself. */
static bool can_limit_memory(void) {
        FILE *file = fopen("/sys/fs/cgroup/cgroup.controllers", "re");
        bool found = false;
        char word[32];

        if (!file)
                return access("/sys/fs/cgroup/memory/memory.limit_in_bytes", F_OK) == 0;
        while (!found && fscanf(file, "%31s", word) == 1)
                found = str_equals(word, "memory");
        (void)fclose(file);
        return found;
}

static void write_machine(const FleetApi *api, JsonWriter *json) {
        struct utsname kernel;
        Disks disks = {0};
        double load = 0;
        char text[32];

        (void)getloadavg(&load, 1);
        (void)snprintf(text, sizeof(text), "%.2f", load); /* with a point, so that readers always find a real */
        json_key(json, "load");
        json_write_raw(json, slice_from(text));
        json_field_i64(json, "cpus", max_of(sysconf(_SC_NPROCESSORS_ONLN), 1L));
        if (uname(&kernel) == 0)
                json_field_string(json, "architecture", kernel.machine);
        write_cpu(json);
        write_memory(json);
        json_field_bool(json, "memoryLimits", can_limit_memory());
        if (routes_have_only_ipv6())
                json_field_bool(json, "onlyIPv6", true);
        fleet_write_readiness(json, api->state_dir);
        if (api->volumes_folder)
                fleet_write_offer(json, api->registry, api->machine, api->volumes_folder(api->userdata));
        if (api->agent)
                agent_list_disks(api->agent, &disks);
        json_field_array(json, "disks");
        for (size_t i = 0; i < disks.length; i++) {
                json_begin_object(json);
                json_field_string(json, "path", disks.items[i].path);
                json_field_u64(json, "free", disks.items[i].free);
                json_field_u64(json, "size", disks.items[i].size);
                json_field_bool(json, "nearlyFull", disks.items[i].nearly_full);
                json_end_object(json);
        }
        json_end_array(json);
}

static void survey_answer(Survey *survey) {
        _cleanup_buffer_ Buffer body = BUFFER_INIT;
        HttpRequest *request = survey->request;
        JsonWriter json = json_writer(&body);

        json_begin_object(&json);
        json_field_string(&json, "machine", survey->api->machine);
        json_field_u64(&json, "time", clock_monotonic());
        write_machine(survey->api, &json);
        json_field_array(&json, "units");
        for (size_t i = 0; i < survey->length; i++)
                write_unit(&json, &survey->units[i]);
        json_end_array(&json);
        json_end_object(&json);
        http_request_set_gone(request, NULL, false);
        survey_free(survey);
        fleet_respond_json(request, &body);
}

static void add_known(uint64_t *sum, uint64_t more) {
        if (more != UNIT_USAGE_UNKNOWN)
                *sum = *sum == UNIT_USAGE_UNKNOWN ? more : *sum + more;
}

static void add_usage(UnitUsage *sum, const UnitUsage *more) {
        add_known(&sum->cpu, more->cpu);
        add_known(&sum->memory, more->memory);
        add_known(&sum->tasks, more->tasks);
}

static void on_containers(void *userdata, const UnitContainer *containers, size_t count) {
        SurveyUnit *unit = userdata;

        unit->look = NULL;
        for (size_t i = 0; i < count; i++) {
                bool counted = false;
                UnitUsage usage;

                if (containers[i].is_paused && !agent_is_copying(unit->survey->api->agent, unit->name, clock_monotonic()))
                        memcpy(unit->paused, containers[i].id, sizeof(unit->paused));
                for (size_t k = 0; k < i; k++)
                        counted |= containers[k].pid == containers[i].pid;
                if (counted || containers[i].pid == 0 ||
                    usage_read(&unit->survey->reader, containers[i].id, containers[i].pid, &usage) < 0)
                        continue;
                unit->containers++;
                add_usage(&unit->usage, &usage);
                usage.memory -= usage.cache;
                add_usage(&unit->inside, &usage);
                unit->inside.limit = usage.limit;
        }
        if (--unit->survey->looks == 0)
                survey_answer(unit->survey);
}

static void survey_add(Survey *survey, const char *name) {
        SurveyUnit *unit = &survey->units[survey->length];
        SupervisorState state;

        if (supervisor_state(survey->api->supervisor, name, &state) < 0)
                return;
        *unit = (SurveyUnit){.survey = survey, .name = strdup(name), .usage = UNIT_USAGE_NONE, .inside = UNIT_USAGE_NONE};
        if (!unit->name)
                return;
        survey->length++;
        supervisor_set_word(unit->active, sizeof(unit->active), state.active);
        if (state.main_pid > 0) /* without a group of its own nothing is known */
                (void)usage_read(&survey->reader, name, state.main_pid, &unit->usage);
        if (survey->api->agent)
                unit->look = agent_look_for_containers(survey->api->agent, name, on_containers, unit);
        survey->looks += unit->look != NULL;
}

static void respond_own(FleetApi *api, HttpRequest *request, bool with_units) {
        const RegistryMachine *machine = with_units ? registry_machine(api->registry, api->machine) : NULL;
        _cleanup_buffer_ Buffer only = BUFFER_INIT;
        Survey *survey = calloc(1, sizeof(*survey));

        if (!survey) {
                fleet_fail(request, 500, "out of memory");
                return;
        }
        *survey = (Survey){.api = api, .request = request};
        survey->units = calloc(machine ? machine->states.length + 1 : 1, sizeof(*survey->units));
        if (!survey->units || (with_units && usage_reader_init(&survey->reader) < 0)) {
                survey_free(survey);
                fleet_fail(request, 500, "cannot find this machine's control groups");
                return;
        }
        (void)url_query_get(http_request_query(request), "unit", &only);
        if (machine)
                map_foreach (&machine->states, entry) {
                        const char *name = ((const RegistryState *)entry->value)->unit;

                        if (buffer_length(&only) == 0 || slice_equals(buffer_slice(&only), slice_from(name)))
                                survey_add(survey, name);
                }
        http_request_set_data(request, survey);
        http_request_set_gone(request, on_gone, false);
        if (survey->looks == 0)
                survey_answer(survey);
}

void fleet_usage_handle(FleetApi *api, HttpRequest *request, const char *path) {
        _cleanup_buffer_ Buffer units = BUFFER_INIT;
        bool with_units = true;

        (void)path;
        if (url_query_get(http_request_query(request), "units", &units) != 0 && str_parse_bool(buffer_slice(&units), &with_units) < 0)
                fleet_fail(request, 400, "units must be true or false");
        else if (!api->supervisor)
                fleet_fail(request, 503, "faering-fleet is starting");
        else if (!fleet_relay_if_named(api, request, "the usage data is"))
                respond_own(api, request, with_units);
}
