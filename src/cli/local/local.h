#pragma once
/* What the verbs for local machines share: the daemon of a directory, and calls to it and to the machines. */
#include "cli/table.h"
#include "cli/verb.h"
#include "local/machines.h"
#include "net/json-call.h"
#include "net/json-request.h"

/* Exit codes beside those that all verbs share. */
enum {
        MACHINE_EXIT_NOT_FOUND = 127,    /* exec: no such command */
        MACHINE_EXIT_NOT_EXECUTED = 126, /* exec: the command cannot be executed */
        MACHINE_EXIT_INTERRUPTED = 130,
};

extern const Verb machine_verbs[];

/* NULL: no verb of local machines. */
const Verb *machine_verb_find(const char *name);

/* "faering local". */
int local_group_main(const char *program, int argc, char **argv);

/* Runs the verb argv[0]. */
int machine_verb_main(const char *program, const Verb *verb, int argc, char **argv);

typedef struct MachineGroup {
        const char *program;
        const Verb *verb;
        uv_loop_t loop;
        HttpClient *http;
        char *directory;
        Url control;
        bool interrupted; /* ends machine_await() */
} MachineGroup;

/* Of a group whose loop was initialized. */
void machine_group_deinit(MachineGroup *group);

#define MACHINE_DIRECTORY_OPTION(group)                                                                                \
        {                                                                                                              \
                "dir", 0, OPTION_STRING, "DIR", "FAERING_LOCAL_DIR",                                                   \
                        "directory of the machines (default: " MACHINES_DIRECTORY_DEFAULT ")", &(group)->directory, NULL      \
        }

/* After the options are parsed. 0, or the exit code after saying why. `change`: it will change something, which takes
 * root. */
int machine_open(MachineGroup *group, bool change);

/* Begins a call to the daemon, which answers when it has done it. */
void machine_call(MachineGroup *group, const char *method, const char *target, Slice body, JsonRequest *call);

/* The same to anyone, with a limit of time. */
void machine_call_url(MachineGroup *group, const Url *url, const char *target, Usec timeout, JsonRequest *call);

/* Until all calls are done, or group->interrupted. */
void machine_await(MachineGroup *group, const JsonRequest *calls, size_t count);

/* One call, waited for. Gives call->r. */
int machine_ask(MachineGroup *group, const char *method, const char *target, Slice body, JsonRequest *call);

/* Whether the answer (of machine_ask()) means that no daemon has this directory. */
bool machine_is_nobody_there(int r);

/* Whether the daemon of local machines runs for that directory, which may be NULL. */
bool machine_daemon_runs(const char *directory);

/* The machine of that name in an answer to GET machines, or NULL. */
json_t *machine_in(const json_t *answer, const char *name);

/* Whether the services of a machine that is up answer; `pid`: its first process. Otherwise `why` says what is missing. */
bool machine_is_ready(MachineGroup *group, pid_t pid, Buffer *why);

VerbRun machine_verb_down;
VerbRun machine_verb_exec;
VerbRun machine_verb_status;
VerbRun machine_verb_up;
