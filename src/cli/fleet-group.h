#pragma once
/* What all commands that talk to fleet share: the endpoint, their options, and requests that are waited for. */
#include "base/json-write.h"
#include "cli/verb.h"
#include "client/fleet/units.h"

/* How machines are reached; for the system's ssh. */
typedef struct FleetSsh {
        char *tunnel;      /* HOST[:PORT] through which all goes, or NULL */
        char *user;        /* NULL: core */
        char *known_hosts; /* NULL: ssh's own */
        char *timeout;     /* seconds, perhaps with a fraction; NULL: 10 */
        bool strict;       /* ask before an unknown host's key is taken */
} FleetSsh;

typedef struct FleetGroup {
        const char *program;
        const Verb *verbs;
        const char *about;           /* for the help; NULL: a command without verbs */
        bool knows_volumes;          /* the daemon was asked, and does */
        bool knows_keys;             /* likewise of the keys of applications */
        bool old;                    /* speaks as fleetctl */
        const struct DeployKey *key; /* whose command it runs; NULL: it has full access */
        struct Ticket *ticket;       /* that the gate has taken for that command; may be NULL */
        FleetClient client;
        Error error;         /* of the client's last failure */
        Ui ui;               /* puts the machines' names into its complaints */
        StringList services; /* and the names of these, in a command on an application */
        FleetSsh ssh;
        char *tunnel_folder; /* of an open tunnel, or NULL */
        pid_t tunnel_closer; /* the process that closes it if this one is killed; 0: none */
} FleetGroup;

/* For another group that talks to fleet's API. Its verbs get the FleetGroup, too. */
int fleet_group_main_of(const Verb *verbs, const char *about, const char *program, int argc, char **argv);

/* For a command without verbs, such as "faering events". `verbs` has one row. */
int fleet_command_main(const Verb *verbs, const char *program, int argc, char **argv);

/* Prints "faering help connecting": the options that all those groups and commands take. */
void fleet_print_connecting_help(void);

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
#define fleet_complain_either(group, old_text, own_text, ...)                                                          \
        ((group)->old ? fleet_complain(group, old_text, ##__VA_ARGS__) : fleet_complain(group, own_text, ##__VA_ARGS__))

/* The same if only the beginning is fleetctl's own, such as "Error creating units: ". */
#define fleet_complain_after(group, old_beginning, text, ...)                                                          \
        fleet_complain_either(group, old_beginning text, text, ##__VA_ARGS__)

/* For the result of a function of client/fleet that got group->error. 0, or the exit code after saying why. */
int fleet_check(FleetGroup *group, int r);

/* fleet_client_send() and its common cases. 0, or the exit code after saying why. */
int fleet_send(FleetGroup *group, const FleetRequest *request, JsonAnswer *ret);
int fleet_request(FleetGroup *group, const char *method, const char *target, const char *body, JsonAnswer *ret);
int fleet_request_own(FleetGroup *group, const char *method, const char *target, const char *body, const char *key,
                      JsonAnswer *ret);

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
