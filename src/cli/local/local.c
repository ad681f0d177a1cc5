#include "cli/local/local.h"

#include <errno.h>
#include <sys/socket.h>
#include <stdio.h>
#include <sys/un.h>

#include "base/json.h"
#include "cli/group.h"
#include "os/unix-socket.h"

const Verb machine_verbs[] = {
        {"up", "[N | MACHINE…]", "create N local machines (default: 3), or power on the named ones", machine_verb_up,
         "up 3", 0},
        {"down", "[MACHINE…]", "remove all local machines, or power off the named ones", machine_verb_down,
         "down m2", 0},
        {"status", "", "show the state of the local machines", machine_verb_status,
         "status", 0},
        {"exec", "MACHINE -- COMMAND…", "run a command in a local machine", machine_verb_exec,
         "exec m1 -- faering status", 0},
        {0},
};

static const char exit_help[] = "  0    success; for up: all machines are running, with all their services\n  1    "
                                "failure; the reason is on standard error or in the table\n  2    invalid command "
                                "line\n  130  up was interrupted; machines that it created were removed\n";
static const char exec_exit_help[] = "  exit status of the command; 128 + N if signal N killed it\n  1    the machine "
                                     "is off or cannot be entered\n  2    invalid command line\n  126  the command "
                                     "cannot be executed\n  127  command not found\n";

const Verb *machine_verb_find(const char *name) {
        return verb_find(machine_verbs, name, false);
}

int local_group_main(const char *program, int argc, char **argv) {
        int code;
        const Verb *verb = cli_find_verb(machine_verbs, program, "Test machines on this computer, made of namespaces.", argc, argv, &code);

        return verb ? machine_verb_main(program, verb, argc - 1, argv + 1) : code;
}

int machine_verb_main(const char *program, const Verb *verb, int argc, char **argv) {
        MachineGroup group = {.program = program, .verb = verb};
        VerbCall call = verb_call(verb, program, argc, argv);
        int code;

        if (uv_loop_init(&group.loop) < 0)
                return CLI_FAILED;
        code = verb->run(&group, &call);
        if (call.printed_help)
                printf("\nExit status:\n%s", str_equals(verb->name, "exec") ? exec_exit_help : exit_help);
        string_list_deinit(&call.arguments);
        machine_group_deinit(&group);
        return code;
}

void machine_group_deinit(MachineGroup *group) {
        if (group->http)
                http_client_close(group->http);
        (void)uv_run(&group->loop, UV_RUN_DEFAULT);
        (void)uv_loop_close(&group->loop);
        free(group->directory);
}

int machine_open(MachineGroup *group, bool change) {
        if (change && geteuid() != 0)
                return cli_fail(group->program,
                                "%s: needs root to create namespaces; run it with sudo",
                                group->verb->name);
        if (option_default(&group->directory, MACHINES_DIRECTORY_DEFAULT) < 0)
                return CLI_FAILED;
        group->control = (Url){.scheme = URL_UNIX};
        if (snprintf(group->control.host, sizeof(group->control.host), "%s/control.sock", group->directory) >=
            (int)sizeof(group->control.host))
                return cli_refuse(group->program, "the directory's path is too long: %s", group->directory);
        group->http = http_client_new(&group->loop, NULL);
        return group->http ? 0 : CLI_FAILED;
}

/* ---- calls ---- */

void machine_call(MachineGroup *group, const char *method, const char *target, Slice body, JsonRequest *call) {
        _cleanup_free_ char *path = str_printf("/faering/v1/%s", target);
        const HttpCallSpec spec = {.url = &group->control, .method = method, .target = path ?: "/", .body = body};

        json_request_begin(call, group->http, &spec);
}

void machine_call_url(MachineGroup *group, const Url *url, const char *target, Usec timeout, JsonRequest *call) {
        const HttpCallSpec spec = {.url = url,
                                   .target = target,
                                   .connect_timeout = timeout,
                                   .head_timeout = timeout,
                                   .idle_timeout = timeout};

        json_request_begin(call, group->http, &spec);
}

void machine_await(MachineGroup *group, const JsonRequest *calls, size_t count) {
        bool waiting = true;

        while (waiting && !group->interrupted) {
                waiting = false;
                for (size_t i = 0; i < count; i++)
                        waiting |= !calls[i].done;
                if (waiting)
                        (void)uv_run(&group->loop, UV_RUN_ONCE);
        }
}

int machine_ask(MachineGroup *group, const char *method, const char *target, Slice body, JsonRequest *call) {
        machine_call(group, method, target, body, call);
        return json_request_await(call, &group->loop);
}

bool machine_is_nobody_there(int r) {
        return r == -ENOENT || r == -ECONNREFUSED || r == -ENOTDIR;
}

json_t *machine_in(const json_t *answer, const char *name) {
        return json_find(json_object_get(answer, "machines"), "name", name);
}

bool machine_daemon_runs(const char *directory) {
        _cleanup_free_ char *path = str_printf("%s/control.sock", directory ?: MACHINES_DIRECTORY_DEFAULT);

        /* If the path is too long, "faering local status" says so. */
        return !path || strlen(path) >= sizeof(((struct sockaddr_un *)0)->sun_path) || unix_socket_listens(path);
}
