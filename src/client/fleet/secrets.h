#pragma once
/* Secrets in fleet's API: bundles of files, log-ins at registries, and the entrance's keys (docs/formats/sealed-files.md). */
#include "client/fleet/client.h"

typedef struct FilesRequest {
        const char *method;
        const char *resource; /* below /faering/v1 */
        const char *name;     /* within the resource; may be NULL */
        const json_t *body;   /* may be NULL */
} FilesRequest;

/* Any refusal is a failure, 404 too. `ret` may be NULL. It raises the client's time limit, since such requests are slow. */
int fleet_client_send_secret(FleetClient *client, const FilesRequest *request, JsonAnswer *ret, Error *error);

/* Stores a bundle of one file. *ret is its NAME@VERSION, which the caller frees. */
int fleet_client_put_secret(FleetClient *client, const char *name, const char *path, Slice content, char **ret,
                            Error *error);

/* Removes NAME@VERSION. It is no failure if somebody has removed it already. */
int fleet_client_remove_secret(FleetClient *client, const char *bundle, Error *error);

/* Removes all versions of a bundle but `kept`, which is NAME@VERSION or "". A failure does not spare the other versions. */
int fleet_client_remove_secrets(FleetClient *client, const char *name, const char *kept, Error *error);
