#pragma once
/* What the files that list a service's uses share. */
#include "app/deploy-key/internal.h"

/* The service whose uses are being listed. */
typedef struct UseListing {
        const Version *version;
        const Service *service;
        const json_t *containers; /* of the whole version */
        const json_t *container, *body, *host;
        bool is_granted;
        Uses *uses;
} UseListing;

/* It has no `uses` yet. */
UseListing uses_listing_of(KeyVersion version, const Service *service);

/* The service that has the container "APP.SERVICE.N", which ":MODE" may follow. NULL: the version has none. */
const Service *uses_find_service(const Version *version, const char *container);

/* What uses_add() needs besides the phrase. Each pointer may be NULL. */
typedef struct UseFinding {
        UseFlags flags;
        const char *key, *entry, *network;
        const json_t *detail; /* it belongs to the identity, and is not shown */
        const char *published;
} UseFinding;

void uses_add(const UseListing *listing, UseFinding finding, const char *format, ...) _printf_(3, 4);

/* Adds each member of the object whose name is not among the words `own`. */
void uses_add_fields(const UseListing *listing, const json_t *object, const char *own);
void uses_add_labels(const UseListing *listing, const json_t *labels, const char *key);
void uses_add_sharing(const UseListing *listing, const char *key, const char *container);

/* uses-mounts.c */
void uses_add_mounts(const UseListing *listing);
bool uses_is_of_project(const UseListing *listing, const char *source);
bool uses_is_own_volume(const UseListing *listing, const char *name);

/* uses-networks.c */
void uses_add_networks(const UseListing *listing);
void uses_add_ports(const UseListing *listing);
