#pragma once
/*
 * Holds the deploy or rollback of a deploy key against the last deploy with full access; app/deploy-key decides. Functions return 0,
 * or UI_FAILED after they have said why.
 */
#include "app/deploy-key/refusals.h"
#include "app/deploy/app.h"
#include "app/deploy/project.h"

/* Zeroed is empty. */
typedef struct Confinement {
        Version *granted;       /* NULL: no deploy with full access has succeeded */
        json_t *containers;     /* service → its container.json in that version */
        json_t *running;        /* the same for the current version */
        StringList images;      /* for ImageWishes.confined */
        const StringList *only; /* borrowed: the services that the deploy concerns. NULL or empty: all */
        KeyRefusals refusals;   /* all checks add to them, so that the key hears of them at once */
        bool may_gather;        /* the first look has found only known keys, and only paths in the archive */
} Confinement;

void confinement_deinit(Confinement *confinement);
#define _cleanup_confinement_ _cleanup_(confinement_deinit)

/* After app_read(). It notes the granted version in the head, without writing that. */
int confinement_read(App *app, Confinement *confinement);

/*
 * The first look at a project, before the machines are asked about it. It only adds to the refusals, and the deploy must not go on
 * if there are any. It also gives new volumes names that nobody else can have.
 */
int confinement_check_project(App *app, Confinement *confinement, Project *project);

/*
 * For a deploy that is refused already: adds what the last look would refuse. The draft is spoilt then. It adds to `staying`
 * the services that the deploy would leave as they are. *ret_is_finished is false if the draft has another mistake.
 */
int confinement_look_ahead(App *app, Confinement *confinement, Project *project, StringList *staying,
                           bool *ret_is_finished);

/* Says the refusals, and fails if there are any. `project` is NULL if the version is a stored one. */
int confinement_tell(App *app, Confinement *confinement, const Version *version, const Project *project);

/* The last look before the plan. It ends with confinement_tell(). */
int confinement_check_version(App *app, Confinement *confinement, const Version *version, const Project *project);

/* Sets `why` if a key that deploys the application would amount to root, and leaves it alone otherwise. */
int app_find_root(App *app, Error *why);

/* For a plan: says so if the version would make a key amount to root. `bundles` has the entries that are not stored yet, or is NULL. */
void app_warn_of_root(App *app, const Version *version, const json_t *bundles);

/* After a deploy or a rollback with full access has succeeded: its version is now the granted one. */
int app_grant_current(App *app, bool is_resumed);

/*
 * For a switch with full access to a copy of `base`, whose file nobody has read. If that is a key's, this notes in the head,
 * without writing it, that the next version grants nothing, and returns true.
 */
bool app_keep_grant(App *app, const Version *base);
