#pragma once
/*
 * A new version that is made from a stored one, without the project's folder: some services get other bundles. Functions
 * return 0, or the exit code after they have said why.
 */
#include "cli/app/change.h"

/* Zeroed is empty. */
typedef struct Revision {
        Version *base;
        Version *version; /* it has no number yet */
        json_t *bundles;  /* service → the entries of its new bundle, if the cluster does not have that yet */
} Revision;

void revision_deinit(Revision *revision);

int revision_begin(App *app, Version *base, Revision *revision);

/* A service's bundle, taken apart. Zeroed is empty. */
typedef struct OpenBundle {
        json_t *container; /* container.json */
        json_t *files;     /* the other entries */
} OpenBundle;

void open_bundle_deinit(OpenBundle *bundle);

int revision_open_bundle(App *app, const Service *service, OpenBundle *bundle);

/* Gives one of its services that bundle. Nothing is stored before the user has agreed. */
int revision_set_bundle(App *app, Revision *revision, Service *service, const OpenBundle *bundle);

/* Once the services have their bundles. */
int revision_write_units(App *app, Revision *revision);

/* Adds the services that differ from the current version's, and those that they depend on. */
int revision_list_concerned(App *app, const Revision *revision, StringList *services);

/* Stores the new bundles. *ret is the version to switch to, as from app_choose_version(). */
int revision_seal(App *app, Revision *revision, Version **ret);
