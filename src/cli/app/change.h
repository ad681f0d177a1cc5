#pragma once
/*
 * What "faering deploy" and the verbs of "faering app" share on top of app/deploy: the plan that they print, and the
 * rollout that they watch. Functions return 0, or the exit code after they have said why.
 */
#include "app/deploy/app.h"
#include "app/deploy/checkout.h"
#include "app/deploy/writers.h"
#include "app/rollout/rollout.h"
#include "cli/fleet-group.h"

/* From now on, the group's complaints call services by their names. */
static inline App app_of_group(FleetGroup *group, const char *name) {
        group->client.services = &group->services;
        return (App){
                .fleet = &group->client, .ui = &group->ui, .name = name, .key = group->key, .ticket = group->ticket};
}

static inline int app_open_in(App *app, FleetGroup *group, const char *name, bool changes) {
        *app = app_of_group(group, name);
        return app_open(app, changes);
}

/* The group that an App of these two functions belongs to. */
static inline FleetGroup *app_group(const App *app) {
        return container_of(app->fleet, FleetGroup, client);
}

/* ---- drive.c ---- */

typedef struct AppChange {
        RolloutRequest request;
        const json_t *work; /* AppDraft.work, for its uploads; may be NULL */
        bool yes;           /* to questions about volumes */
        bool is_resumed;    /* another command has begun it */
        bool keeps_grant;   /* it does not change what deploy keys may do */
        unsigned restores;  /* the earlier version that the request's was made from, for a rollback; or 0 */

        /* What came of it. */
        RolloutStep result; /* the last step, without its actions */
        Error failure;
} AppChange;

/* Whether a service has failed with it. Otherwise it has worked, or has not got that far. */
static inline bool app_change_has_failed(const AppChange *change) {
        return change->result.outcome == ROLLOUT_UNDONE || change->result.outcome == ROLLOUT_FAILED;
}

#define APP_WAIT_OPTION(change)                                                                                        \
        {"wait",                                                                                                       \
         0,                                                                                                            \
         OPTION_CALL,                                                                                                  \
         "TIME",                                                                                                       \
         NULL,                                                                                                         \
         "how long to wait for a service to become healthy (default with data: 3min)",                                 \
         &(change).request.wait,                                                                                       \
         app_read_wait}
#define APP_NO_ROLLBACK_OPTION(change)                                                                                 \
        {"no-rollback",                                                                                                \
         0,                                                                                                            \
         OPTION_SWITCH,                                                                                                \
         NULL,                                                                                                         \
         NULL,                                                                                                         \
         "do not roll back if a service fails",                                                                        \
         &(change).request.no_rollback,                                                                                \
         NULL}

int app_read_wait(void *target, const char *text, Error *error);

/* Runs the rollout to its end. 0 means only that: `result` says how it has ended. */
int app_drive(App *app, AppChange *change);

/* ---- cut-requests.c ---- */

/* Warns of each instance that was stopped with open requests, within so much time before now. */
void app_warn_of_cut_requests(const App *app, Usec duration);

/* ---- preview.c ---- */

/* Only says what that would do. The request names its services. */
int app_preview(App *app, const RolloutRequest *request);

/* ---- switch.c ---- */

/* The current or the pending version if it has the same services, or else `drafted` with the next number. Borrowed. NULL
 * without memory. */
Version *app_choose_version(App *app, Version *drafted, const char *folder, const Commit *commit);

/* Makes the request's version the current one, or goes back to that if it fails. */
int app_switch(App *app, AppChange *change);

/* ---- published.c ---- */

/* Sets `routes`, and fails if another owner has one of the version's names. */
int app_check_published(App *app, const Version *version);

/* Print the plan's lines about the version's names, and the options that would replace labels for Traefik. */
void app_describe_published(const App *app, const Version *version);
void app_suggest_published(const App *app, const AppDraft *draft);

/* Lets the entrance ask about its CA, if the version has a new name. */
int app_ask_terms(App *app, const Version *version, bool yes);

/* A row for each name, with "url", "service", "port", "certificate" and "problem". The caller releases them. */
json_t *app_list_published(const App *app, const Version *version);

/* A name as lists have it: "https://shop.example.org", or ":2222". NULL without memory. */
json_t *app_address_of(const char *name);

/* ---- own-proxy.c ---- */

/* Visits the current version's names that lead to a proxy of its own. `entrance` is what entrance_read() has returned. */
void app_warn_of_own_proxies(App *app, const json_t *entrance);

/* ---- reach.c ---- */

/* Tries the tunnel and the ways of the current version's names. Adds the names to `unserved` if no entrance runs. */
int app_warn_of_obstacles(App *app, StringList *unserved);

/* Only tries the tunnel, which may be why the version has failed. */
void app_warn_of_tunnel(App *app, const Version *version);

/* ---- plan.c ---- */

/* Zeroed but for the first three, it is ready. */
typedef struct AppPlan {
        const Version *version;   /* to switch to */
        const json_t *bundles;    /* service → the entries of a bundle that is not stored yet; may be NULL */
        const json_t *work;       /* that of a deploy's draft; may be NULL */
        const Checkout *checkout; /* that it comes from; may be NULL */
        const Version *restored;  /* the earlier version to which a rollback goes; NULL for other changes */
        Usec wait;                /* --wait; 0: not given */
        bool lacks_builds;        /* a dry run has left out builds, so those images may differ */
        bool has_changes;         /* there is anything to confirm */
        StringList left_out;      /* the services that do not change, and cannot start while a machine is away */
        StringList changed;       /* the services that are new, or differ */
        StringList moving;        /* those with an instance that gets another machine */
        StringList searching;     /* those that go to whichever machine has their data */
        StringList staying;       /* the files that were deleted at the source */
        json_t *volumes;          /* fleet's; NULL: they do not matter */
        WriterRemarks sharing;
} AppPlan;

void app_plan_deinit(AppPlan *plan);
#define _cleanup_app_plan_ _cleanup_(app_plan_deinit)

/* On a terminal, notes wait from now on until app_end_plan(). */
void app_begin_plan(App *app);

/* Fails if the cluster cannot run the version. */
int app_check_plan(App *app, AppPlan *plan);

/* The same, and prints what a switch to the version would do. It begins the plan, and the caller ends it. */
int app_show_plan(App *app, AppPlan *plan);

/* Appends the phrases of app_diff() for one service. `files` are the entries of the second bundle; NULL: it is stored. */
int app_compare(App *app, const Service *from, const Service *to, const json_t *files, json_t *phrases);

/* ---- blocked.c ---- */

/*
 * Fails if the switch to the version needs a machine that is away. To continue an unfinished change, it first waits for that
 * machine, for `wait` or with 0 the usual time. `left_out` gets the unchanged services that need one.
 */
int app_check_blocked(App *app, const Version *version, Usec wait, StringList *left_out);

/* ---- remarks.c ---- */

void app_print_remarks(App *app, const AppPlan *plan);

/* One of them: which new instances begin with empty data. */
void app_describe_new_instances(const App *app, const AppPlan *plan);

/* Appends the first few names, and the number of the others. */
void app_list_some(const StringList *names, Buffer *to);

/* ---- undoing.c ---- */

/* Warns of each newer deploy whose work the plan takes back. */
int app_warn_of_undoing(App *app, const AppPlan *plan);

/* ---- losses.c ---- */

void app_describe_losses(const App *app, const AppPlan *plan);

/* ---- placement.c ---- */

/* These also hold for a plan that changes nothing. */
void app_describe_globals(const App *app, const AppPlan *plan);
void app_describe_waiting_keys(const App *app, const AppDraft *draft);

/* ---- copies.c ---- */

/* Whether the switch to the version changes that setting of the service; whether it is the first to ask for copies. */
bool app_copies_change(const App *app, const Version *version, const Service *service, CopyKey key);
bool app_copies_begin(const App *app, const Version *version);

/* Prints the plan's lines about the copies of the version's data, if it has data. */
void app_describe_copies(const App *app, const Version *version);

/* Whether a change also copies data that has no schedule for copies. */
typedef enum AppCopyScope { APP_COPY_SCHEDULED, APP_COPY_ALL } AppCopyScope;

/* Copies the data of the services that the switch to the version replaces or removes; all data if it runs a job. It sets
 * the ID of each copy for a volume of its group. */
int app_copy_before(App *app, const Version *version, AppCopyScope scope, Pairs *copies);
/* Only says whose data that would copy. */
int app_preview_copy(App *app, const Version *version, AppCopyScope scope);
#define APP_NO_COPY_OPTION(no_copy)                                                                                    \
        {"no-copy", 0, OPTION_SWITCH, NULL, NULL, "do not copy the data before services are replaced", &(no_copy), NULL}

/* Waits some seconds for the first copy of each group, and says where it is or why there is none. */
void app_report_first_copy(App *app);

/* ---- recovery.c ---- */

/* These fail if a service is to recover by itself, and the fence would not hold. The second needs the plan's volumes. */
int app_check_fences(App *app, const AppPlan *plan);
int app_check_guarded_data(App *app, const AppPlan *plan);

/* Prints the price of recovery by itself, or that it ends. */
void app_describe_recovery(const App *app, const AppPlan *plan);

/* ---- mirrors.c ---- */

/* Refuses a mirror for which no two machines are fit, or whose size cannot work. */
int app_check_mirrors(App *app, const AppPlan *plan);
void app_describe_mirrors(const App *app, const AppPlan *plan);

/* Whether a service asks for one before or after the change to that version. */
bool app_has_mirrors(const App *app, const Version *version);

/* Whether fleet says that it makes, grows or ends one. An earlier command may have asked for that. */
bool app_mirrors_are_changing(const App *app);

/* Until fleet has made, grown or ended them, and the services work again. */
int app_await_mirrors(App *app);

/* ---- control.c ---- */

/* Adds the services that those in the list depend on, directly or not. An optional one is left out while its machine is away. */
int app_add_dependencies(const App *app, const Version *version, StringList *services);

/* Fails if one of the services needs data on a machine that is away. */
int app_check_present(const App *app, const Version *version, const StringList *services);

/* ---- env.c ---- */

/* After the application's removal: removes its variables, or says that they stay. */
int app_leave_variables(App *app, bool removes);

/* ---- keys.c ---- */

/* Removes all deploy keys of the application. */
int app_disallow_all(App *app);

/* ---- remove.c ---- */

/* Asks, and removes the application. */
int app_remove(App *app, bool yes);
