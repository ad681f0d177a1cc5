/* down: removes everything, or powers named machines off. */
#include <errno.h>
#include <poll.h>
#include <sys/syscall.h>

#include "cli/local/local.h"

enum { DOWN_WAIT_MSEC = 90000 };

/* ---- all ---- */

/* Until the daemon has ended. */
static int wait_for_end(const MachineGroup *group, pid_t pid, int pidfd) {
        struct pollfd poll_fd = {.fd = pidfd, .events = POLLIN};
        int n;

        do
                n = poll(&poll_fd, 1, DOWN_WAIT_MSEC);
        while (n < 0 && errno == EINTR);
        if (n > 0)
                return CLI_OK;
        return cli_fail(group->program,
                        "down: faering-machines (PID %d) did not exit within %d s; see %s/machines.log", pid,
                        DOWN_WAIT_MSEC / 1000, group->directory);
}

/* One that was killed: its machines died with it, but files and control groups are left. */
static int clear(const MachineGroup *group, bool keep_disks) {
        Error error = ERROR_NONE;
        int r = machines_clear(group->directory, keep_disks, &error);

        if (r < 0)
                return cli_fail(group->program, "down: %s", error.text);
        if (r == 0)
                printf("no local machines\n");
        return CLI_OK;
}

static int down_all(MachineGroup *group, bool keep_disks) {
        _cleanup_json_request_ JsonRequest machines = {0}, down = {0};
        _cleanup_close_ int pidfd = -1;
        pid_t pid;
        int r = machine_ask(group, "GET", "machines", (Slice){NULL, 0}, &machines);

        if (machine_is_nobody_there(r))
                return clear(group, keep_disks);
        if (r < 0)
                return cli_fail(group->program, "down: cannot reach faering-machines: %s", machines.error.text);
        pid = (pid_t)json_integer_value(json_object_get(machines.json, "pid"));
        pidfd = (int)syscall(SYS_pidfd_open, pid, 0);
        if (pidfd < 0)
                return cli_fail(group->program, "down: cannot wait for faering-machines (PID %d): "
                                                "%s", pid, strerror(errno));
        if (machine_ask(group, "POST", keep_disks ? "down?keepDisks=1" : "down", (Slice){NULL, 0}, &down) < 0)
                return cli_fail(group->program, "down: %s", down.error.text);
        return wait_for_end(group, pid, pidfd);
}

/* ---- some ---- */

static int down_named(MachineGroup *group, const StringList *names, bool plug) {
        JsonRequest calls[PLAN_MACHINES_MAX] = {{0}};
        int code = CLI_OK;

        for (size_t i = 0; i < names->length; i++) {
                _cleanup_free_ char *target = str_printf("machines/%s/off%s", names->items[i], plug ? "?plug=1" : "");

                machine_call(group, "POST", target ?: "", (Slice){NULL, 0}, &calls[i]);
        }
        machine_await(group, calls, names->length);
        for (size_t i = 0; i < names->length; i++) {
                if (calls[i].r < 0) {
                        cli_complain(group->program, "down: %s: %s", names->items[i],
                                     machine_is_nobody_there(calls[i].r)
                                             ? "there are no local machines; \"faering local up\" creates them"
                                             : calls[i].error.text);
                        code = CLI_FAILED;
                }
                json_request_deinit(&calls[i]);
        }
        return code;
}

static int check_names(const MachineGroup *group, const StringList *names) {
        Error error = ERROR_NONE;
        unsigned number;

        if (names->length > PLAN_MACHINES_MAX)
                return cli_refuse(group->program, "down: too many machines named (limit: %d)", PLAN_MACHINES_MAX);
        for (size_t i = 0; i < names->length; i++)
                if (plan_parse_name(names->items[i], &number, &error) < 0)
                        return cli_refuse(group->program, "down: %s", error.text);
        return 0;
}

int machine_verb_down(void *userdata, VerbCall *call) {
        MachineGroup *group = userdata;
        bool plug = false, keep_disks = false;
        const Option options[] = {
                MACHINE_DIRECTORY_OPTION(group),
                {"plug", 0, OPTION_SWITCH, NULL, NULL, "cut the power of the named machines instead of shutting them "
                                                       "down",
                 &plug, NULL},
                {"keep-disks", 0, OPTION_SWITCH, NULL, NULL, "power off all machines, but keep their disks for the "
                                                             "next \"up\"",
                 &keep_disks, NULL},
                {0},
        };
        int code;

        if (!verb_read(call, options))
                return call->exit_code;
        if (plug && call->arguments.length == 0)
                return cli_refuse(group->program,
                                  "down: --plug needs machine names; without names, all machines are removed");
        if (keep_disks && call->arguments.length > 0)
                return cli_refuse(group->program,
                                  "down: --keep-disks cannot be combined with machine names: named machines always keep "
                                  "their disks");
        code = check_names(group, &call->arguments);
        if (code == 0)
                code = machine_open(group, true);
        if (code != 0)
                return code;
        return call->arguments.length > 0 ? down_named(group, &call->arguments, plug) : down_all(group, keep_disks);
}
