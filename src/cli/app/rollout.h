#pragma once
/*
 * What "faering deploy" and the verbs of "faering app" share on top of app/deploy: the plan that they print, and the
 * rollout that they watch. Functions return 0, or the exit code after they have said why.
 */
#include "app/deploy/app.h"
#include "cli/fleet-group.h"

static inline App app_of_group(FleetGroup *group, const char *name) {
        return (App){.fleet = &group->client, .ui = &group->ui, .name = name};
}

static inline int app_open_in(App *app, FleetGroup *group, const char *name, bool changes) {
        *app = app_of_group(group, name);
        return app_open(app, changes);
}

/* The group that an App of these two functions belongs to. */
static inline FleetGroup *app_group(const App *app) {
        return container_of(app->fleet, FleetGroup, client);
}

/* ---- apply.c ---- */

typedef struct AppChange {
        const json_t *version;
        const json_t *earlier; /* the version that the units have; may be NULL */
        const StringList
                *only;      /* the services to look at; NULL: all, and the units that the version lacks are removed */
        const json_t *work; /* AppDraft.work, for its uploads; may be NULL */
        const StringList *restarts; /* the services whose instances are restarted; may be NULL */
        bool is_undo;               /* fleet is not asked to undo a replacement that fails */
        bool yes;                   /* to questions about volumes */

        /* What came of it. */
        size_t touched; /* units */
        bool has_failed; /* something that was changed does not work. Neither flag is set if the cluster stopped answering */
        bool is_applied; /* all that was changed works, even if the exit code reports a service that was broken before */
} AppChange;

/* Brings the units in line with the version, in the order of their dependencies, and waits until they work. */
int app_apply(App *app, AppChange *change);

/* Only says what app_apply() would do. */
int app_preview(App *app, AppChange *change);

/* ---- switch.c ---- */

/* Makes the version the current one, or goes back to that if it fails. The caller may set `only`, `work` and `yes` of `change`. */
int app_switch(App *app, json_t *version, AppChange *change);

/* Whether the version was current once, and is still kept. */
bool app_keeps_version(const App *app, json_int_t number);

/* ---- published.c ---- */

/* Sets `routes`, and fails if another owner has one of the version's names. */
int app_check_published(App *app, const json_t *version);

/* Print the plan's lines about the version's names, and the options that would replace labels for Traefik. */
void app_describe_published(const App *app, const json_t *version);
void app_suggest_published(const AppDraft *draft);

/* Lets the entrance ask about its CA, if the version has a new name. */
int app_ask_terms(App *app, const json_t *version, bool yes);

/* A row for each name, with "url", "service", "port", "certificate" and "problem". The caller releases them. */
json_t *app_list_published(const App *app, const json_t *version);

/* ---- plan.c ---- */

/* Fails if the cluster cannot run the version. *ret_differs: any unit would change. */
int app_check_plan(App *app, const json_t *version, bool *ret_differs);

/*
 * Prints what a switch to the version would do, and fails if the cluster cannot run it. `bundles` has the entries of the
 * bundles that are not stored yet, by service; it may be NULL. *ret_changes: there is anything to confirm.
 */
int app_show_plan(App *app, const json_t *version, const json_t *bundles, bool *ret_changes);

/* Appends the phrases of app_diff() for one service. `files` are the entries of the second bundle; NULL: it is stored. */
int app_compare(App *app, const json_t *from, const json_t *to, const json_t *files, json_t *phrases);

/* ---- copies.c ---- */

/* Whether the switch to the version changes the service's settings for copies; whether it is the first to ask for copies. */
bool app_copies_change(const App *app, const json_t *version, const char *service);
bool app_copies_begin(const App *app, const json_t *version);

/* Prints the plan's line about the copies of the version's data, if it has data. */
void app_describe_copies(const App *app, const json_t *version);

/* Copies the data of the services that the switch to the version replaces or removes; all data if it runs a job. */
int app_copy_before(App *app, const json_t *version);
/* Only says whose data that would copy. */
int app_preview_copy(App *app, const json_t *version);
#define APP_NO_COPY_OPTION(no_copy)                                                                                    \
        {"no-copy", 0, OPTION_SWITCH, NULL, NULL, "do not copy the data before services are replaced", &(no_copy), NULL}

/* Waits some seconds for the first copy of each group, and says where it is or why there is none. */
void app_report_first_copy(App *app);

/* ---- control.c ---- */

/* Adds the services that those in the list depend on, directly or not. */
int app_add_dependencies(const App *app, const json_t *version, StringList *services);
