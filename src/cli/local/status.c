/* status: a table of the local machines; without any, the daemons of this host. */
#include <errno.h>
#include <fcntl.h>
#include <sched.h>

#include "base/json.h"
#include "cli/listing.h"
#include "cli/local/local.h"
#include "cluster/absence.h"
#include "monitoring/status/daemons.h"

typedef struct Status {
        MachineGroup *group;
        bool no_legend;
        bool json;
        bool check;
} Status;

/* What is asked of one machine. */
typedef struct Probe {
        JsonRequest store, fleet;
        char id[64]; /* of the machine in fleet */
} Probe;

static bool is_on(const json_t *machine) {
        const char *power = json_text(machine, "power");

        return str_equals(power, "on") || str_equals(power, "starting");
}

/* ---- asking ---- */

/* From here on this process is at the switch; sockets of the file system are reached from anywhere. */
static int go_to_switch(const json_t *answer) {
        _cleanup_close_ int network = open(json_text(answer, "switch"), O_RDONLY | O_CLOEXEC);

        return network >= 0 && setns(network, CLONE_NEWNET) == 0 ? 0 : -errno;
}

static void read_machine_id(pid_t pid, char *id, size_t size) {
        _cleanup_free_ char *path = str_printf("/proc/%d/root/etc/machine-id", pid);
        FILE *file = path ? fopen(path, "re") : NULL;

        id[0] = '\0';
        if (file && fgets(id, (int)size, file))
                id[strcspn(id, "\n")] = '\0';
        if (file)
                (void)fclose(file);
}

static void probe_machine(MachineGroup *group, const json_t *machine, Probe *probe) {
        pid_t pid = (pid_t)json_integer_value(json_object_get(machine, "pid"));
        Url store = {.scheme = URL_UNIX}, fleet = {.scheme = URL_UNIX};
        _cleanup_free_ char *target = NULL;

        read_machine_id(pid, probe->id, sizeof(probe->id));
        (void)snprintf(store.host, sizeof(store.host), "/proc/%d/root" STORE_SOCKET, pid);
        if (access(store.host, F_OK) < 0) {
                store = (Url){.scheme = URL_HTTP, .port = STORE_PORT};
                (void)snprintf(store.host, sizeof(store.host), "%s", json_text(machine, "address"));
        }
        (void)snprintf(fleet.host, sizeof(fleet.host), "/proc/%d/root/run/faering/fleet.sock", pid);
        target = str_printf("/fleet/v1/state?machineID=%s", probe->id);
        machine_call_url(group, &store, "/health", PROBE_TIMEOUT, &probe->store);
        machine_call_url(group, &fleet, target ?: "/", PROBE_TIMEOUT, &probe->fleet);
}

static void await_probes(MachineGroup *group, const Probe *probes, size_t count) {
        for (size_t i = 0; i < count; i++) {
                (void)json_request_await(&probes[i].store, &group->loop);
                (void)json_request_await(&probes[i].fleet, &group->loop);
        }
}

/* ---- what it means ---- */

static const char *store_word(const JsonRequest *call) {
        const json_t *health = json_object_get(call->json, "health");
        const char *word = json_string_value(health);

        if (!call->done)
                return "-";
        if (!call->json || !health)
                return "down";
        return json_is_true(health) || (word && str_equals(word, "true")) ? "healthy" : "no quorum";
}

/* Active units on the machine; -1: fleet does not say. */
static int fleet_units(const Probe *probe) {
        json_t *states = json_object_get(probe->fleet.json, "states"), *state;
        int count = 0;
        size_t i;

        if (!probe->fleet.done || probe->fleet.r < 0)
                return -1;
        json_array_foreach(states, i, state) count += str_equals(json_text(state, "systemdActiveState"), "active");
        return count;
}

static void write_age(const Cell *cell) {
        const WallUsec since = (WallUsec)json_integer_value(cell->value);
        WallUsec age = (clock_wall() - since) / (WallUsec)USEC_PER_SEC;

        if (since <= 0 || age < 0)
                (void)buffer_printf(cell->text, "-");
        else if (age < 120)
                (void)buffer_printf(cell->text, "%llds", (long long)age);
        else if (age < 7200)
                (void)buffer_printf(cell->text, "%lldm", (long long)age / 60);
        else
                (void)buffer_printf(cell->text, "%lldh%02lldm", (long long)age / 3600, (long long)age / 60 % 60);
}

static void write_pid(const Cell *cell) {
        if (json_integer_value(cell->value) != 0)
                (void)buffer_printf(cell->text, "%lld", (long long)json_integer_value(cell->value));
}

static const Column columns[] = {
        {"MACHINE", .key = "name"},
        {"ADDRESS", .key = "address"},
        {"POWER", .key = "power"},
        {"PID", .key = "pid", .write = write_pid, .empty = "-"},
        {"STORE", .key = "store"},
        {"UNITS", .key = "units", .empty = "-"},
        {"UP", .key = "since", .write = write_age},
        {"WHY", .key = "why"},
        {0},
};

/* The reason that matters most: the machine's, then the store's. */
static const char *why_not(const json_t *machine, const Probe *probe) {
        const char *why = json_text(machine, "why");

        if (*why || !is_on(machine))
                return why;
        return probe->store.r < 0 ? probe->store.error.text : "";
}

/* ---- printing ---- */

static void add_probes(json_t *machines, const Probe *probes) {
        json_t *machine;
        size_t i;

        json_array_foreach(machines, i, machine) {
                int units = fleet_units(&probes[i]);

                (void)json_object_set_new(machine, "store", json_string(store_word(&probes[i].store)));
                (void)json_object_set_new(machine, "units", units < 0 ? json_null() : json_integer(units));
                (void)json_object_set_new(machine, "why", json_string(why_not(machine, &probes[i])));
        }
}

static int print_machines(Status *status, const json_t *answer) {
        json_t *machines = json_object_get(answer, "machines"), *machine;
        MachineGroup *group = status->group;
        Probe *probes = calloc(json_array_size(machines) + 1, sizeof(*probes));
        bool all_work = true;
        size_t i;

        if (!probes)
                return CLI_FAILED;
        if (go_to_switch(answer) < 0)
                cli_complain(group->program, "status: cannot enter the machines' network, so the stores were not "
                                             "checked: %s",
                             strerror(errno));
        else
                json_array_foreach(machines, i, machine) if (is_on(machine)) probe_machine(group, machine, &probes[i]);
        await_probes(group, probes, json_array_size(machines));
        add_probes(machines, probes);
        if (status->json)
                (void)cli_print_json_new(json_pack("{s:O}", "machines", machines), JSON_INDENT(2));
        else
                (void)listing_print(&(Listing){.columns = columns, .no_legend = status->no_legend}, machines);
        for (i = 0; i < json_array_size(machines); i++) {
                all_work = all_work && str_equals(store_word(&probes[i].store), "healthy") && fleet_units(&probes[i]) >= 0;
                json_request_deinit(&probes[i].store);
                json_request_deinit(&probes[i].fleet);
        }
        free(probes);
        return status->check && !all_work ? CLI_FAILED : CLI_OK;
}

static int print_host(const Status *status) {
        json_auto_t *daemons = daemons_look();
        _cleanup_table_ Table table;
        const char *name;
        json_t *daemon;

        daemons_trim(daemons);
        table_init(&table, 3);
        (void)(table_add(&table, "DAEMON") < 0 || table_add(&table, "STATE") < 0 || table_add(&table, "WHY") < 0);
        json_object_foreach(daemons, name, daemon)
                (void)(table_add(&table, name) < 0 ||
                       table_add(&table, json_is_true(json_object_get(daemon, "up")) ? "up" : "down") < 0 ||
                       table_add(&table, json_text(daemon, "why")) < 0);
        if (status->json)
                (void)cli_print_json_new(json_pack("{s:[], s:O}", "machines", "host", daemons), JSON_INDENT(2));
        else
                table_print(&table, TABLE_SPACES, !status->no_legend);
        if (!status->json && !status->no_legend)
                printf("\nNo local machines; this is the state of this host's services. \"faering local up\" creates local "
                       "machines.\n%s", cluster_is_absent() ? "This " NO_CLUSTER_WORDS ".\n" : "");
        return status->check ? CLI_FAILED : CLI_OK;
}

int machine_verb_status(void *userdata, VerbCall *call) {
        MachineGroup *group = userdata;
        _cleanup_free_ char *output = NULL;
        _cleanup_json_request_ JsonRequest machines = {0};
        Status status = {.group = group};
        bool all = false;
        const Option options[] = {
                MACHINE_DIRECTORY_OPTION(group),
                {"output", 'o', OPTION_STRING, "table|json", NULL, "output format: table or json", &output, NULL},
                {"check", 0, OPTION_SWITCH, NULL, NULL, "exit with 1 unless all machines are on and work", &status.check, NULL},
                {"all", 'a', OPTION_SWITCH, NULL, NULL, NULL, &all, NULL}, /* of "faering status": nothing is left out here */
                VERB_LEGEND_OPTION(status.no_legend),
                {0},
        };
        int code, r;

        if (!verb_read(call, options))
                return call->exit_code;
        status.json = output && str_equals(output, "json");
        if (output && !status.json && !str_equals(output, "table"))
                return cli_refuse(group->program, "status: --output must be table or json");
        code = machine_open(group, false);
        if (code != 0)
                return code;
        r = machine_ask(group, "GET", "machines", (Slice){NULL, 0}, &machines);
        if (machine_is_nobody_there(r) || (r == -EACCES && geteuid() != 0))
                return print_host(&status);
        if (r < 0)
                return cli_fail(group->program, "status: cannot reach faering-machines: %s",
                                machines.error.text);
        return print_machines(&status, machines.json);
}
