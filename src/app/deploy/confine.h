#pragma once
/*
 * Holds the deploy or rollback of a deploy key against the last deploy with full access; app/deploy-key decides. Functions return 0,
 * or UI_FAILED after they have said why.
 */
#include "app/deploy/app.h"
#include "app/deploy/project.h"

/* Zeroed is empty. */
typedef struct Confinement {
        Version *granted;       /* NULL: no deploy with full access has succeeded */
        json_t *containers;     /* service → its container.json in that version */
        json_t *running;        /* the same for the current version */
        StringList images;      /* for ImageWishes.confined */
        const StringList *only; /* borrowed: the services that the deploy concerns. NULL or empty: all */
} Confinement;

void confinement_deinit(Confinement *confinement);
#define _cleanup_confinement_ _cleanup_(confinement_deinit)

/* After app_read(). It notes the granted version in the head, without writing that. */
int confinement_read(App *app, Confinement *confinement);

/* The first look at a project, before the machines are asked about it. It also gives new volumes names that nobody else can have. */
int confinement_check_project(App *app, const Confinement *confinement, Project *project);

/* The last look before the plan. `project` is NULL if the version is a stored one. */
int confinement_check_version(App *app, const Confinement *confinement, const Version *version, const Project *project);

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
