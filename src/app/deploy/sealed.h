#pragma once
/*
 * A JSON object that an application keeps in a bundle of its own, because it may have secrets. Its bundle is called
 * "_KIND.APP"; no application's name begins with an underscore, so that is not the bundle of a service. Functions return a
 * negative errno or a code of client/fleet, with `error`.
 */
#include "app/deploy/app.h"
#include "client/fleet/client.h"

typedef struct SealedKind {
        const char *name; /* a plural, such as "variables". The bundle's only file is NAME.json */
        int format;       /* the highest that this release knows */
} SealedKind;

/* Adds the NAME@VERSION of each record of that kind. */
int sealed_list(FleetClient *fleet, SealedKind kind, const char *application, StringList *bundles, Error *error);

/* Reads NAME@VERSION into an object, which the caller releases. -ESTALE: it is not there. -ENOTSUP: it is too new. */
int sealed_read(FleetClient *fleet, SealedKind kind, const char *bundle, json_t **ret, Error *error);

/* Gives the record its "format", and stores it beside the others. *ret is its NAME@VERSION, which the caller frees. */
int sealed_write(FleetClient *fleet, SealedKind kind, const char *application, json_t *record, char **ret,
                 Error *error);

/* Removes all records of that kind but `kept`, which is NAME@VERSION or "". */
int sealed_remove_all(FleetClient *fleet, SealedKind kind, const char *application, const char *kept, Error *error);

/* Removes those that are no keys of `needed`, for as long as the command has the lock. 0 or UI_FAILED. */
int sealed_prune(App *app, SealedKind kind, const json_t *needed);
