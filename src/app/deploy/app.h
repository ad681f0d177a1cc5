#pragma once
/*
 * An application as the cluster has it: its records, its lock and its units. docs/formats/applications.md describes the
 * records. Unless a comment says otherwise, functions return 0, or UI_FAILED after they have told the Ui why.
 */
#include "app/deploy/ticket.h"
#include "app/draft/draft.h"
#include "app/model/application.h"
#include "app/model/deploy-key.h"
#include "app/report/notes.h"
#include "client/docker/client.h"
#include "client/fleet/units.h"

/* See paths.h. The others are those of AppKnown. */
typedef struct AppPaths {
        json_t *reports; /* a machine's ID → its findings; NULL: none was asked */
        Pairs data, shares;
        StringList empty, missing;
        bool has_old_machine;
} AppPaths;

/* Zeroed but for the first four, it is ready. Owns all others. */
typedef struct App {
        FleetClient *fleet;
        const Ui *ui;
        const char *name;
        const DeployKey *key; /* that the command runs for; NULL: it has full access */
        Application state;
        json_int_t index; /* of the head in the store; 0: there is none yet */
        json_t *foreign;  /* name → true, for other units whose names begin alike; NULL before the first look */
        uint64_t changes;
        Lease lock, writers_lock;
        Ticket *ticket; /* borrowed: the place that the gate has taken for this command; may be NULL */

        /* For the plan: */
        Notes *notes;          /* NULL: no person reads it, so nothing is held back */
        const AppDraft *draft; /* borrowed; NULL unless the command is a deploy */
        AppPaths paths;
        Pairs homes;                    /* new volume → the ID of the machine that has its data */
        Pairs planned;                  /* unit → the ID of the machine that the plan has named */
        json_t *places;                 /* the plan's rows for the machines of global units; may be NULL */
        Pairs pins;                     /* those of them that must get just that machine, if they have none */
        StringList crowded;             /* the services that have no room for an additional instance */
        Pairs image_holders;            /* as in RolloutRequest; app_supply_version() sets it */
        json_t *routes;                 /* all that the cluster publishes; NULL before the plan */
        json_t *on_bridge, *off_bridge; /* of AppKnown; NULL before neighbours.h has read them */
        json_t *foreign_names; /* "NETWORK NAME" → another application that has the name there; NULL likewise */
        bool is_named;         /* --name has given the name, and not the project */
        bool lacks_key;        /* the cluster has none for secrets yet, and a dry run makes none */
        bool lacks_bundles;    /* a comparison has said that it could not read them */
} App;

void app_deinit(App *app);
#define _cleanup_app_ _cleanup_(app_deinit)

/* These add a note to the plan. The last two are for one that is new. */
#define app_note(app, note, ...) notes_add((app)->notes, (app)->ui, note, __VA_ARGS__)
#define app_advise(app, ...) app_note(app, NOTE(.kind = NOTE_ADVICE), __VA_ARGS__)
#define app_warn(app, ...) app_note(app, NOTE(.kind = NOTE_WARNING), __VA_ARGS__)

/* Shows the notes that were held back. The question, if there is one, must follow directly. */
static inline void app_end_plan(const App *app) {
        notes_show_all(app->notes, app->ui);
}

/* Says that, and returns UI_FAILED. */
int app_out_of_memory(const App *app);

/* fleet_client_call() and fleet_client_send(), which here tell the Ui of a failure. */
int app_request(const App *app, const char *method, const json_t *body, JsonAnswer *ret, const char *format, ...)
        _printf_(5, 6);
int app_send(const App *app, const FleetRequest *request, JsonAnswer *ret);

/* Tells the Ui that this answer is a refusal, and returns UI_FAILED. */
int app_fail_refused(const App *app, const JsonAnswer *answer);

/* ---- records.c ---- */

/* All heads, also those of removed applications. Zeroed is empty. */
typedef struct Heads {
        StringList names;
        Head *items;
} Heads;

void heads_deinit(Heads *heads);
#define _cleanup_heads_ _cleanup_(heads_deinit)

/* Errors come with `error`. */
int app_load_heads(FleetClient *fleet, Heads *heads, Error *error);

/* Fills the zeroed `head` with that of one application, likewise. -ENOENT: it has none. */
int app_load_head(FleetClient *fleet, const char *name, Head *head, Error *error);

/* A version of the application `name`, likewise. -ENOENT: the store lacks it. */
int app_load_version(FleetClient *fleet, const char *name, unsigned number, Version **ret, Error *error);

/* Adds the version's services to those that the client collects. app_load_version() does that, too. */
void app_collect_services(FleetClient *fleet, const char *name, const Version *version);

int app_read_heads(const App *app, Heads *heads);

/* Reads the head, its two versions and the units. With `must_exist`, an unknown application is an error. */
int app_read(App *app, bool must_exist);

/* After app_read(), for a command that also takes the name of a future application: warns if that looks mistyped. */
void app_warn_of_near_name(const App *app);

/* Takes the lock if `changes`, and reads an application that must exist. */
int app_open(App *app, bool changes);

/* The caller releases the version. If the store lacks it, the first sets NULL, and the second fails. */
int app_find_version(App *app, unsigned number, Version **ret);
int app_read_version(App *app, unsigned number, Version **ret);
int app_write_version(App *app, const Version *version);
int app_write_head(App *app);

/* How many instances a service has: what "scale" has set, or else what its version says. */
static inline unsigned app_replicas(const App *app, const Service *service) {
        return application_replicas(&app->state, service);
}

/* Says which services the version has, unless `service` is one of them. */
int app_check_service(const App *app, const Version *version, const char *service);

/* Notes "SERVICE=N" in the head, without writing that. */
int app_set_scale(App *app, const Version *version, const char *argument);

/* The entries of the bundle NAME@VERSION, which the caller releases. *ret is NULL if it cannot be read. */
int app_read_bundle(App *app, const char *bundle, json_t **ret);

/* ---- lock.c ---- */

/* Waits until the commands that came earlier have changed the application. The lock is renewed until app_unlock(). */
int app_lock(App *app);
void app_unlock(App *app);

/* Only waits until the command's ticket is the first, or has run out. Another command may still hold the lock. */
int app_await_front(App *app);

/* The lock of the whole cluster that a change holds from its last check for second writers until its head shows it. */
int app_lock_writers(App *app);
void app_unlock_writers(App *app);

/* Before each change: fails if the lock has run out, as it does while a laptop sleeps. */
int app_check_lock(App *app);

/* Fails if the command's deploy key has been removed meanwhile. app_lock() does that, too. */
int app_check_key(App *app);

/* "USER@HOST" or "key:NAME", which the caller frees. */
char *app_user(const App *app);

/* ---- units.c ---- */

/* Reads the units again. */
int app_look(App *app);

/* Waits until the cluster has changed since the last look, at most until the monotonic time `until` (0: some seconds), and looks. */
int app_wait(App *app, Usec until);

static inline const Instance *app_unit(const App *app, const char *unit) {
        return instances_find(&app->state.instances, unit);
}

/* Whether somebody has stopped the service, or its schedule. */
static inline bool app_is_stopped(const App *app, const Service *service) {
        const Instance *first =
                app_unit(app, app_unit_name(app->name, service->name, 1, *service->timer ? "timer" : "service").text);

        return first->exists && first->desired != UNIT_LAUNCHED;
}

/* Says that services may still run on a machine that is away. */
void app_warn_if_away(const App *app);

/* The ID of the machine where that instance is placed, or "". Borrowed until the next look. */
static inline const char *app_machine_of(const App *app, const char *service, unsigned number) {
        return application_instance(&app->state, service, number)->machine;
}

/* That instance if it is placed on the machine, as a global one may be on many. Otherwise NULL. */
const Instance *app_instance_on(const App *app, const char *service, unsigned number, const char *machine);

/* Adds the IDs of the machines where instances are placed, each once. -ENOMEM. */
int app_machines(const App *app, StringList *ids);

/* Appends the names of those machines, sorted and with commas; if there are many, their number. */
void app_name_machines(const StringList *ids, Buffer *to);

/* The text of a service's unit or timer, with the settings for copies. The caller frees it. */
int app_text_of(const App *app, const Version *version, const Service *service, bool is_timer, char **ret);

/* The options of a unit file as fleet's API takes them, which the caller releases. */
int app_parse_unit(const App *app, const char *text, json_t **ret);

/* Whether the instance exists with the text that the version gives it. */
int app_has_text(const App *app, const Version *version, const Service *service, const Instance *instance, bool *ret);

/* Sets the desired state. With a `text`, it also creates or replaces the unit. */
int app_put_unit(App *app, const char *unit, const char *text, UnitState desired);

/* ---- running.c ---- */

/* Asks the engines which containers run. It has null for a machine whose engine is out of reach, as all are for a read-only context. */
json_t *app_running_containers(const App *app);

/* The ports that the instance's container has got, borrowed from `running`. NULL: it does not run. */
json_t *app_running_ports(const App *app, const Instance *instance, const json_t *running);

/* application_verdict(), but fleet tells of a start a moment after the engine. `running` may be NULL. */
UnitVerdict app_judge_instance(const App *app, const Instance *instance, const json_t *running);

/* ---- forecast.c ---- */

/* Sets `planned` and `crowded`, and fails if a unit that changes could run nowhere. *ret_differs: any unit would change. */
int app_forecast(App *app, const Version *version, bool *ret_differs);

/* Adds the IDs of the machines that a global service would run on, or else runs on. -ENOMEM. */
int app_global_machines(const App *app, const char *service, StringList *ids);

/* The scheduler's rows for a start of these services, which the caller releases. It refuses no unit for want of a machine. */
int app_forecast_rows(App *app, const Version *version, const StringList *only, json_t **ret);

/* The ID of the machine that is planned for the volume's users, or else for any unit. NULL: none would run. Borrowed. */
const char *app_planned_home(const App *app, const Version *version, const char *volume);

/* ---- prune.c ---- */

/* Forgets the versions beyond the last ten, and removes what only those needed from the store and from all machines. */
int app_prune(App *app);

/* ---- one-offs.c ---- */

/* Fails if a container of "app run" runs a database server on the service's files. */
int app_check_left_servers(App *app, const Service *service);

/* Removes the units that a command "app run" has left behind because it was killed, once their containers have ended. */
int app_sweep_one_offs(App *app);

/* Removes one such unit with its container and its unnamed volumes. `engine` is that of its machine, or NULL. */
int app_remove_one_off(App *app, DockerClient *engine, const char *unit);
