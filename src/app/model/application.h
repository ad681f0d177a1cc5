#pragma once
/* An application as the cluster has it, and what follows for a switch to another version. Pure. */
#include "app/model/head.h"
#include "app/model/instance.h"

/* Zeroed but for its name, it is a new application. Owns all but that. */
typedef struct Application {
        const char *name;
        Head head;
        Version *current;     /* the version that was last deployed with success, or NULL */
        Version *pending;     /* that of a change that has not ended well, or NULL */
        Version **superseded; /* earlier pending ones, whose units may still be there */
        size_t n_superseded, superseded_capacity;
        Instances instances;
} Application;

void application_deinit(Application *app);

/* Adds a reference of its own. -ENOMEM. */
int application_add_superseded(Application *app, Version *version);

/* The pending version, or else the current one. */
static inline Version *application_latest(const Application *app) {
        return app->pending ?: app->current;
}

static inline unsigned application_replicas(const Application *app, const Service *service) {
        return app_options_replicas(&app->head.options, service);
}

/* During a change, a unit can be of either version. NULL: it is of neither. */
const Service *application_service(const Application *app, const char *name);

/* Never NULL, like instances_find(). */
const Instance *application_instance(const Application *app, const char *service, unsigned number);

/* Its verdict, by the kind of its service. */
UnitVerdict application_verdict(const Application *app, const Instance *instance);

/* Whether the volume is named after the application. Such a one outlasts its service, and also a removal. */
bool application_names_volume(const Application *app, const char *volume);

/* Whether the service's units must go before those of the version come, so that it is not replaced one by one. */
bool application_is_in_the_way(const Application *app, const Version *version, const char *service);

/* Why an instance of the service waits for data on a machine that is away, or NULL. Borrowed until the next look. */
const char *application_why_away(const Application *app, const Version *version, const char *service);

/* Sets the reason for each service that could not start, because it needs such a machine itself or through another. -ENOMEM. */
int application_find_blocked(const Application *app, const Version *version, Pairs *blocked);

/* Whether the new instance starts before the old one stops, or else why not. */
typedef enum Order {
        ORDER_STARTS_FIRST,
        ORDER_WRITES_DATA,
        ORDER_GLOBAL,
        ORDER_APART, /* and the additional instance would have to be on the machine of its group */
        ORDER_IN_THE_WAY,
        ORDER_ON_BRIDGES,
        ORDER_SHARES_NAMESPACE,
        ORDER_FIXED_PORT,
        ORDER_FILE_SAYS_SO,
        /* For the rest, "order: start-first" in the file would change it. */
        ORDER_SEVERAL,
        ORDER_UNPUBLISHED,
        ORDER_UNCHECKED,
        ORDER_FROM_BEFORE, /* the application is older than the default */
} Order;

Order application_order(const Application *app, const Version *version, const Service *service);
