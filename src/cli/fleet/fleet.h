#pragma once
/* What the verbs of `faering fleet` (and fleetctl) share: the endpoint, requests that are waited for, units by name. */
#include "base/json-write.h"
#include "cli/table.h"
#include "cli/verb.h"
#include "fleetclient/units.h"

/* How machines are reached; for the system's ssh. */
typedef struct FleetSsh {
        char *tunnel;        /* HOST[:PORT] through which all goes, or NULL */
        char *user;          /* NULL: core */
        char *known_hosts;   /* NULL: ssh's own */
        char *timeout;       /* seconds, perhaps with a fraction; NULL: 10 */
        bool strict;         /* ask before an unknown host's key is taken */
} FleetSsh;

typedef struct FleetGroup {
        const char *program;
        const Verb *verbs;
        const char *about;    /* for the help; NULL: a command without verbs */
        bool knows_volumes;   /* the daemon was asked, and does */
        bool knows_keys;      /* likewise of the keys of applications */
        bool old;             /* speaks as fleetctl */
        FleetClient client;
        Error error;          /* of the client's last failure */
        Ui ui;                /* puts the machines' names into its complaints */
        FleetSsh ssh;
        char *tunnel_folder;  /* of an open tunnel, or NULL */
        pid_t tunnel_closer;  /* the process that closes it if this one is killed; 0: none */
} FleetGroup;

extern const Verb fleet_verbs[];

int fleet_group_main(const char *program, int argc, char **argv);

/* For another group that talks to fleet's API. Its verbs get the FleetGroup, too. */
int fleet_group_main_of(const Verb *verbs, const char *about, const char *program, int argc, char **argv);

/* For a command without verbs, such as "faering events". `verbs` has one row. */
int fleet_command_main(const Verb *verbs, const char *program, int argc, char **argv);

/* For a command that asks fleet among others, and has none of its options. 0 or the exit code. */
int fleet_group_init(FleetGroup *group, const char *program);
void fleet_group_deinit(FleetGroup *group);

static inline const Ui *fleet_ui(const FleetGroup *group) {
        return &group->ui;
}

/* The text on stderr: as fleetctl without the program's name. */
#define fleet_complain(group, ...) ui_complain(fleet_ui(group), __VA_ARGS__)

/* These also give the exit code of a failure, or of a mistake in usage. */
#define fleet_fail(group, ...) ui_fail(fleet_ui(group), __VA_ARGS__)
#define fleet_refuse(group, ...) (fleet_complain(group, __VA_ARGS__), CLI_USAGE)

/* A complaint of a fault that fleetctl has a recorded text for. Only that name prints it: "faering" has its own words. */
#define fleet_complain_either(group, old_text, own_text, ...) \
        ((group)->old ? fleet_complain(group, old_text, ##__VA_ARGS__) : fleet_complain(group, own_text, ##__VA_ARGS__))

/* The same if only the beginning is fleetctl's own, such as "Error creating units: ". */
#define fleet_complain_after(group, old_beginning, text, ...) fleet_complain_either(group, old_beginning text, text, ##__VA_ARGS__)

/* For the result of a function of fleetclient that got group->error. 0, or the exit code after saying why. */
int fleet_check(FleetGroup *group, int r);

/* fleet_client_send() and its common cases. 0, or the exit code after saying why. */
int fleet_send(FleetGroup *group, const FleetRequest *request, JsonAnswer *ret);
int fleet_request(FleetGroup *group, const char *method, const char *target, const char *body, JsonAnswer *ret);
int fleet_request_own(FleetGroup *group, const char *method, const char *target, const char *body, const char *key, JsonAnswer *ret);

/* Says that the answer is a refusal, or is not one of fleet's API. The exit code. */
int fleet_complain_answer(FleetGroup *group, const JsonAnswer *answer);
int fleet_complain_foreign(FleetGroup *group, const JsonAnswer *answer);

/* All pages of a collection as one array, the caller's. 0 or the exit code. `resource` may have a query. */
int fleet_list(FleetGroup *group, const char *resource, const char *key, json_t **ret_array);

/* What a resource ("/faering/v1/rolls") says of a unit: the answer, also a 404; or as JSON, the caller's: *ret NULL when there is
 * nothing. 0 or the exit code. */
int fleet_ask_of(FleetGroup *group, const char *resource, const char *name, JsonAnswer *ret_answer);
int fleet_get_of(FleetGroup *group, const char *resource, const char *name, json_t **ret);

/* One unit: *ret_unit NULL when there is none. 0 or the exit code. */
int fleet_get_unit(FleetGroup *group, const char *name, json_t **ret_unit);
int fleet_set_desired(FleetGroup *group, const char *what, const char *name, const char *desired);
char *fleet_desired_body(const char *desired);

/* An answer as it came, on a line of its own. */
void fleet_print_answer(const JsonAnswer *answer);

/* Machine as "m1/1.2.3.4" or "12345678.../1.2.3.4", or its whole ID with `full`. `machines`: of fleet_list(). */
void fleet_format_machine(json_t *machines, const char *id, bool full, Buffer *text);

typedef struct FleetLook FleetLook; /* look.h */

/* Makes each unit known to the cluster that is not: from a file, a template in the cluster, or a template file. `verb`:
 * submit, load or start; `replace`: also those whose text differs. 0 or the exit code. `names` gets the units' names. */
int fleet_submit_units(FleetLook *look, const char *verb, bool replace, const StringList *arguments, StringList *names);

/* Makes the same checks for a start, but only appends the new units to `units`, with "name" and "options". */
int fleet_gather_units(FleetLook *look, const StringList *arguments, StringList *names, json_t *units);

/* The file, or its template's file, that an argument names. *ret_found false: there is none. 0 or the exit code. */
int fleet_read_local(FleetGroup *group, const char *argument, const char *name, UnitFile *file, bool *ret_found);

/* A whole file. 0 or -errno: -EISDIR for a folder. */
int fleet_read_file(const char *path, char **ret_text);

/* The text of that file, and its path. 0, or -errno: -ENOENT when there is none. */
int fleet_read_local_text(const char *argument, const char *name, char **ret_text, char **ret_source);

/* The unit's text as the API's options. */
void fleet_write_options(const UnitFile *file, JsonWriter *json);

/* As fleet_lint_before(), of one file. */
int fleet_lint_file(FleetGroup *group, const char *path);

/* Looks at the files that a verb is about to send: tells what is doubtful, and refuses what is wrong. `replace`: they are sent
 * also when the cluster has the unit. `starts`: the caller warns of data with fleet_warn_of_data(). 0 or the exit code. */
int fleet_lint_before(FleetLook *look, const StringList *arguments, bool replace, bool starts);

#define FLEET_LINT_OPTION(no_lint)                                                                                            \
        {"no-lint", 0, OPTION_SWITCH, NULL, NULL, "do not check the files for errors first", &(no_lint), NULL}

/* Whether the unit was made of that template. */
bool fleet_is_instance_of(const char *name, const char *template);

/* Adds "state" and "hostname" to machines of fleet's own list, which has neither. 0 or the exit code. */
int fleet_add_details(FleetGroup *group, json_t *machines);

/* Whether `wanted` is the beginning of its ID, or its name with or without the domain. */
bool fleet_machine_is(const json_t *machine, const char *wanted);

/* IDs of the machines that arguments name so, or by the address. 0 or the exit code. */
int fleet_find_machines(FleetGroup *group, const StringList *arguments, StringList *ids);

/* Asks /faering/v1/whatif/QUESTION about these machines. 0 or the exit code. */
int fleet_ask_whatif(FleetGroup *group, const char *question, const StringList *ids, JsonAnswer *ret);

/* The unit that an argument names. 0 with *ret_unit, or the exit code after "Unit NAME `complaint`". */
int fleet_show_unit(FleetGroup *group, const char *argument, const char *complaint, char **ret_name, json_t **ret_unit);

/* Those words alone. */
void fleet_complain_no_unit(const FleetGroup *group, const char *name, const char *complaint);

/* What waiting verbs share. */
typedef struct FleetWaiting {
        bool no_block;
        uint64_t attempts; /* of two seconds each; 0: no end */
        bool yes;          /* to a question about volumes */
} FleetWaiting;

#define FLEET_WAITING_OPTIONS(waiting)                                                                                        \
        {"no-block", 0, OPTION_SWITCH, NULL, NULL, "do not wait for the result", &(waiting).no_block, NULL},            \
                {"block-attempts", 0, OPTION_U64, "N", NULL, "wait at most N times two seconds (0: no limit)", &(waiting).attempts, NULL}

/* Waits until the unit has reached `desired`, and says where. `action`: for global units, "start". 0 or the exit code. */
int fleet_wait_state(FleetLook *look, const char *name, const char *desired, const char *action, const FleetWaiting *waiting);

/* The first half of a restart: asks for "loaded", and waits until the unit has stopped. 0 or the exit code. */
int fleet_stop_for_restart(FleetGroup *group, json_t *unit, const FleetWaiting *waiting);

/* Before a start: stops those of the units that are launched and do not run. *ret_stuck is set if that cannot help one.
 * With `dry`, they are only added to that list. 0 or the exit code. */
int fleet_revive_units(FleetLook *look, const StringList *names, const FleetWaiting *waiting, StringList *dry, bool *ret_stuck);

bool fleet_unit_is_oneshot(json_t *unit);

/* Waits until a started unit is active, and complains when it will not be. */
int fleet_wait_active(FleetLook *look, const char *name);

/* Looks once more at units that were just seen active: a simple service is so until its program is found to be missing, or to have
 * failed at once. 0 or the exit code, told. */
int fleet_check_settled(FleetLook *look, const StringList *names);

/* Waits until nothing of a global unit is active anywhere. */
int fleet_wait_stopped(FleetGroup *group, const char *name, const FleetWaiting *waiting);

/* Waits until no machine has the unit. */
int fleet_wait_unloaded(FleetLook *look, const char *name, const FleetWaiting *waiting);

/* Waits until the unit is neither in the registry nor on any machine. */
int fleet_wait_destroyed(FleetLook *look, const char *name, const FleetWaiting *waiting);

/* Opens the tunnel that --tunnel asks for, and leads the endpoint through it. 0 or the exit code. */
int fleet_tunnel_open(FleetGroup *group);
void fleet_tunnel_close(FleetGroup *group);

VerbRun fleet_verb_cat;
VerbRun fleet_verb_cordon;
VerbRun fleet_verb_destroy;
VerbRun fleet_verb_drain;
VerbRun fleet_verb_explain;
VerbRun fleet_verb_fd_forward;
VerbRun fleet_verb_journal;
VerbRun fleet_verb_lint;
VerbRun fleet_verb_list_machines;
VerbRun fleet_verb_list_unit_files;
VerbRun fleet_verb_list_units;
VerbRun fleet_verb_load;
VerbRun fleet_verb_plan;
VerbRun fleet_verb_rebalance;
VerbRun fleet_verb_restart;
VerbRun fleet_verb_ssh;
VerbRun fleet_verb_start;
VerbRun fleet_verb_status;
VerbRun fleet_verb_stop;
VerbRun fleet_verb_submit;
VerbRun fleet_verb_top;
VerbRun fleet_verb_uncordon;
VerbRun fleet_verb_unload;
VerbRun fleet_verb_update;
VerbRun fleet_verb_whatif;
VerbRun fleet_verb_verify;
