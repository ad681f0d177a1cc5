/* up: makes machines or powers them on, and waits until their services answer. */
#include <errno.h>
#include <signal.h>

#include "base/json.h"
#include "cli/local/daemon.h"
#include "cli/local/local.h"
#include "local/disk.h"
#include "os/file.h"
#include "os/user-file.h"

enum { MACHINES_DEFAULT = 3, READY_SEC = 15, READY_LOOK_MSEC = 50 };

typedef struct Up {
        MachineGroup *group;
        char *cloud_config, *programs;
        StringList forwards;
        StringList names;
        size_t count;                 /* all are asked for, by number; 0: by name */
        bool made[PLAN_MACHINES_MAX]; /* by this call, by place in names */
        bool powered[PLAN_MACHINES_MAX];
        Buffer user_data;
        int starter; /* -1: the daemon was there before */
        uv_signal_t signals[2];
} Up;

static void up_deinit(Up *up) {
        free(up->cloud_config);
        free(up->programs);
        string_list_deinit(&up->forwards);
        string_list_deinit(&up->names);
        buffer_deinit(&up->user_data);
        for (size_t i = 0; i < ARRAY_SIZE(up->signals); i++)
                if (up->signals[i].loop)
                        uv_close((uv_handle_t *)&up->signals[i], NULL);
        (void)uv_run(&up->group->loop, UV_RUN_NOWAIT);
}

/* ---- which machines ---- */

static int add_numbered(Up *up, uint64_t count) {
        up->count = count;
        for (unsigned i = 1; i <= count; i++) {
                char name[PLAN_NAME_MAX];

                plan_name(i, name);
                if (string_list_add(&up->names, name) < 0)
                        return CLI_FAILED;
        }
        return 0;
}

static int choose(Up *up, const StringList *arguments) {
        const char *program = up->group->program;
        uint64_t count = MACHINES_DEFAULT;
        Error error = ERROR_NONE;
        unsigned number;

        if (arguments->length == 0)
                return add_numbered(up, count);
        if (arguments->length == 1 && str_parse_u64(slice_from(arguments->items[0]), UINT32_MAX, &count) >= 0) {
                if (count >= 1 && count <= PLAN_MACHINES_MAX)
                        return add_numbered(up, count);
                return cli_refuse(program, "up: the number of machines must be 1 to %d", PLAN_MACHINES_MAX);
        }
        for (size_t i = 0; i < arguments->length; i++) {
                if (plan_parse_name(arguments->items[i], &number, &error) < 0)
                        return cli_refuse(program, "up: %s", error.text);
                if (!string_list_contains(&up->names, arguments->items[i]) &&
                    string_list_add(&up->names, arguments->items[i]) < 0)
                        return CLI_FAILED;
        }
        return 0;
}

/* ---- the cloud-config ---- */

/* The example is for three machines; its list of members becomes that of all. */
static int fit_members(Up *up) {
        _cleanup_buffer_ Buffer three = BUFFER_INIT, all = BUFFER_INIT, fitted = BUFFER_INIT;
        const char *text = buffer_string(&up->user_data), *found;

        if (plan_initial_cluster(MACHINES_DEFAULT, &three) < 0 || plan_initial_cluster((unsigned)up->count, &all) < 0 ||
            !text || !buffer_string(&three))
                return -ENOMEM;
        found = strstr(text, buffer_string(&three));
        if (!found || up->count == 0 || up->count == MACHINES_DEFAULT)
                return 0;
        if (buffer_append(&fitted, text, (size_t)(found - text)) < 0 ||
            buffer_append(&fitted, buffer_data(&all), buffer_length(&all)) < 0 ||
            buffer_append_string(&fitted, found + buffer_length(&three)) < 0)
                return -ENOMEM;
        buffer_clear(&up->user_data);
        return buffer_append(&up->user_data, buffer_data(&fitted), buffer_length(&fitted));
}

/* Where the example is: in the build tree, or installed. */
static int read_example(Buffer *to) {
        static const char *const places[] = {"/../../data/examples/cluster.yml",
                                             "/../share/faering/examples/cluster.yml"};
        _cleanup_free_ char *own = file_program_folder();

        if (!own)
                return -ENOENT;
        for (size_t i = 0; i < ARRAY_SIZE(places); i++) {
                _cleanup_free_ char *path = str_printf("%s%s", own, places[i]);

                if (path && file_read(path, DISK_USER_DATA_MAX, to, NULL) >= 0)
                        return 0;
        }
        return -ENOENT;
}

static int read_cloud_config(Up *up) {
        Error error = ERROR_NONE;
        int r;

        if (up->cloud_config) {
                r = user_file_read(up->cloud_config, DISK_USER_DATA_MAX, &up->user_data, &error);
        } else {
                r = read_example(&up->user_data);
                if (r >= 0)
                        r = fit_members(up);
                if (r < 0)
                        (void)error_set_errno(&error, r,
                                              "cannot read the default cloud-config data/examples/cluster.yml; "
                                              "--cloud-config selects another file");
        }
        if (r >= 0)
                return 0;
        return cli_fail(up->group->program, "up: %s", error.text);
}

/* ---- the daemon ---- */

/* Fills `machines` with what is there. */
static int reach_daemon(Up *up, JsonRequest *machines) {
        MachineGroup *group = up->group;
        Error error = ERROR_NONE;
        int r = machine_ask(group, "GET", "machines", (Slice){NULL, 0}, machines);

        if (machine_is_nobody_there(r)) {
                json_request_deinit(machines);
                r = machine_daemon_start(group->directory, up->programs, &up->starter, &error);
                if (r < 0)
                        return cli_fail(group->program, "up: %s", error.text);
                r = machine_ask(group, "GET", "machines", (Slice){NULL, 0}, machines);
        }
        if (r >= 0)
                return 0;
        return cli_fail(group->program, "up: cannot reach faering-machines: %s", machines->error.text);
}

static void say_what_is_missing(const Up *up, const json_t *answer) {
        json_t *missing = json_object_get(answer, "missingPrograms"), *name;
        size_t i;

        json_array_foreach(missing, i, name)
                cli_complain(up->group->program, "note: %s is not installed; the machines will lack it",
                             json_string_value(name) ?: "");
}

/* ---- making ---- */

static int make_one(Up *up, size_t i, const json_t *machines) {
        _cleanup_free_ char *make = str_printf("machines/%s", up->names.items[i]),
                            *on = str_printf("machines/%s/on", up->names.items[i]);
        const json_t *known = machine_in(machines, up->names.items[i]);
        _cleanup_json_request_ JsonRequest made = {0}, powered = {0};
        Slice user_data = buffer_slice(&up->user_data);

        if (!make || !on)
                return CLI_FAILED;
        if (known && !up->cloud_config)
                user_data = (Slice){NULL, 0};
        if (machine_ask(up->group, "POST", make, user_data, &made) < 0)
                return cli_fail(up->group->program, "up: %s", made.error.text);
        up->made[i] = !known;
        up->powered[i] = str_equals(json_text(made.json, "power"), "off");
        if (machine_ask(up->group, "POST", on, (Slice){NULL, 0}, &powered) >= 0)
                return 0;
        return cli_fail(up->group->program, "up: %s", powered.error.text);
}

static int add_forwards(Up *up) {
        for (size_t i = 0; i < up->forwards.length; i++) {
                _cleanup_free_ char *target = str_printf("forwards?spec=%s", up->forwards.items[i]);
                _cleanup_json_request_ JsonRequest call = {0};

                if (!target || machine_ask(up->group, "POST", target, (Slice){NULL, 0}, &call) < 0)
                        return cli_fail(up->group->program, "up: %s", call.error.text);
        }
        return 0;
}

/* ---- waiting ---- */

/* `waits`: for what, if its services do not answer; or "". */
static void print_outcome(const JsonRequest *call, const char *name, const char *waits) {
        const char *why = json_text(call->json, "why"), *power = json_text(call->json, "power");

        if (!*why)
                why = waits;

        if (call->r < 0)
                printf("%-4s %s\n", name, call->error.text);
        else if (str_equals(power, "on"))
                printf("%-4s %-12s up%s%s\n", name, json_text(call->json, "address"), *why ? ", but: " : "", why);
        else
                printf("%-4s %-12s %s: %s\n", name, json_text(call->json, "address"), power, why);
}

static void print_progress(const Up *up, const JsonRequest *calls) {
        size_t count = 0;

        for (size_t i = 0; i < up->names.length; i++)
                count += calls[i].done;
        printf("\r%zu of %zu machines are up", count, up->names.length);
        (void)fflush(stdout);
}

static bool all_done(const JsonRequest *calls, size_t count) {
        for (size_t i = 0; i < count; i++)
                if (!calls[i].done)
                        return false;
        return true;
}

static bool is_well(const JsonRequest *call) {
        return call->r >= 0 && str_equals(json_text(call->json, "power"), "on") && !*json_text(call->json, "why");
}

/* Until their services answer; those of a cluster need each other. Whoever is not ready in time says what it waits for. */
static void wait_until_ready(Up *up, const JsonRequest *calls, Buffer *waits) {
        Usec end = clock_monotonic() + READY_SEC * USEC_PER_SEC;
        bool all = false;

        while (!all && !up->group->interrupted) {
                all = true;
                for (size_t i = 0; i < up->names.length; i++) {
                        pid_t pid = (pid_t)json_integer_value(json_object_get(calls[i].json, "pid"));

                        all = (!is_well(&calls[i]) || machine_is_ready(up->group, pid, &waits[i])) && all;
                }
                if (all || clock_monotonic() >= end)
                        return;
                (void)uv_run(&up->group->loop, UV_RUN_NOWAIT); /* for the signals */
                (void)usleep(READY_LOOK_MSEC * 1000);
        }
}

static int wait_for_all(Up *up, JsonRequest *calls, Buffer *waits) {
        bool terminal = isatty(STDOUT_FILENO);
        MachineGroup *group = up->group;
        int code = CLI_OK;

        for (size_t i = 0; i < up->names.length; i++) {
                _cleanup_free_ char *target = str_printf("machines/%s?wait=up", up->names.items[i]);

                machine_call(group, "GET", target ?: "", (Slice){NULL, 0}, &calls[i]);
        }
        while (!all_done(calls, up->names.length) && !group->interrupted) {
                if (terminal)
                        print_progress(up, calls);
                (void)uv_run(&group->loop, UV_RUN_ONCE);
        }
        wait_until_ready(up, calls, waits);
        if (terminal)
                printf("\r\033[K");
        if (group->interrupted)
                return MACHINE_EXIT_INTERRUPTED;
        for (size_t i = 0; i < up->names.length; i++) {
                print_outcome(&calls[i], up->names.items[i], buffer_string(&waits[i]) ?: "");
                if (!is_well(&calls[i]))
                        code = CLI_FAILED;
        }
        return code;
}

static int make_all(Up *up, const json_t *machines) {
        JsonRequest calls[PLAN_MACHINES_MAX] = {{0}};
        Buffer waits[PLAN_MACHINES_MAX] = {{0}};
        int code = 0;

        for (size_t i = 0; code == 0 && i < up->names.length && !up->group->interrupted; i++) {
                code = make_one(up, i, machines);
                (void)uv_run(&up->group->loop, UV_RUN_NOWAIT); /* for the signals */
        }
        if (code == 0)
                code = add_forwards(up);
        if (code == 0)
                code = up->group->interrupted ? MACHINE_EXIT_INTERRUPTED : wait_for_all(up, calls, waits);
        for (size_t i = 0; i < up->names.length; i++) {
                json_request_deinit(&calls[i]);
                buffer_deinit(&waits[i]);
        }
        return code;
}

/* ---- giving up ---- */

static void on_signal(uv_signal_t *signal, int number) {
        Up *up = signal->data;

        (void)number;
        up->group->interrupted = true;
}

static void watch_signals(Up *up) {
        static const int numbers[] = {SIGINT, SIGTERM};

        for (size_t i = 0; i < ARRAY_SIZE(numbers); i++) {
                (void)uv_signal_init(&up->group->loop, &up->signals[i]);
                up->signals[i].data = up;
                (void)uv_signal_start(&up->signals[i], on_signal, numbers[i]);
                uv_unref((uv_handle_t *)&up->signals[i]);
        }
}

/* What this call has made goes; what was there before is as it was. */
static void undo(Up *up) {
        for (size_t i = 0; i < up->names.length; i++) {
                _cleanup_free_ char *off = str_printf("machines/%s/off?plug=1", up->names.items[i]);
                _cleanup_free_ char *gone = str_printf("machines/%s", up->names.items[i]);
                _cleanup_json_request_ JsonRequest first = {0}, second = {0};

                if (off && up->powered[i])
                        (void)machine_ask(up->group, "POST", off, (Slice){NULL, 0}, &first);
                if (gone && up->made[i])
                        (void)machine_ask(up->group, "DELETE", gone, (Slice){NULL, 0}, &second);
        }
}

static void give_up(Up *up) {
        cli_complain(up->group->program, "up: interrupted; removing the new machines");
        if (up->starter < 0) {
                up->group->interrupted = false;
                undo(up);
                return;
        }
        machine_daemon_abandon(up->starter);
        up->starter = -1;
}

static int run(Up *up) {
        _cleanup_json_request_ JsonRequest machines = {0};
        int code = read_cloud_config(up);

        if (code == 0)
                code = reach_daemon(up, &machines);
        if (code != 0)
                return code;
        watch_signals(up);
        say_what_is_missing(up, machines.json);
        code = make_all(up, machines.json);
        if (code == MACHINE_EXIT_INTERRUPTED)
                give_up(up);
        if (up->starter >= 0)
                machine_daemon_release(up->starter);
        return code;
}

static int check_forwards(const Up *up) {
        for (size_t i = 0; i < up->forwards.length; i++) {
                Error error = ERROR_NONE;
                PlanForward plan;

                if (plan_parse_forward(up->forwards.items[i], &plan, &error) < 0)
                        return cli_refuse(up->group->program, "up: %s", error.text);
        }
        return 0;
}

int machine_verb_up(void *userdata, VerbCall *call) {
        MachineGroup *group = userdata;
        _cleanup_(up_deinit) Up up = {.group = group, .starter = -1};
        const Option options[] = {
                MACHINE_DIRECTORY_OPTION(group),
                {"cloud-config", 0, OPTION_STRING, "FILE", NULL,
                 "cloud-config for all machines (default: an example cluster)", &up.cloud_config, NULL},
                {"forward", 0, OPTION_LIST, "HOSTPORT:MACHINE:PORT", NULL, "forward a port of 127.0.0.1 to a machine",
                 &up.forwards, NULL},
                {"programs", 0, OPTION_STRING, "DIR", "FAERING_LOCAL_PROGRAMS",
                 "files to overlay on each machine's root (default: the programs next to this "
                 "one)", &up.programs, NULL},
                {0},
        };
        int code;

        if (!verb_read(call, options))
                return call->exit_code;
        code = choose(&up, &call->arguments);
        if (code == 0)
                code = check_forwards(&up);
        if (code == 0)
                code = machine_open(group, true);
        return code == 0 ? run(&up) : code;
}
