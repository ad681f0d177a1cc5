#pragma once
/*
 * The units that have Network=, Publish= or Redirect=, with their instances on all machines, as the mirror shows them. An event
 * costs only the work for its own unit. Pure.
 */
#include "fleet/registry/network.h"

/* For so long after a unit has been stopped for its next run, visitors wait for it instead of getting an error. */
#define DIRECTORY_RETURN (60 * USEC_PER_SEC)

/* New connections go to the fittest instances of a name. */
typedef enum Fitness {
        FITNESS_NONE,     /* it may talk, but gets none */
        FITNESS_DOUBTFUL, /* its machine is away, perhaps only because the store was */
        FITNESS_RUNNING,
        FITNESS_AILING, /* it is healthy by its state, but its machine has an illness that harms it */
        FITNESS_HEALTHY,
} Fitness;

/* What Endpoint= says of a service. */
typedef enum EndpointMode {
        ENDPOINT_PLAIN,  /* nothing: its names have lasting addresses, and it connects from its container's */
        ENDPOINT_NAMED,  /* while it has one instance, it also connects from the address of its name */
        ENDPOINT_DIRECT, /* its names have the addresses of its containers */
} EndpointMode;

/* A unit's file, as far as it matters here. */
typedef struct DirectoryText {
        char hash[UNIT_HASH_HEX_SIZE];
        UnitNetworking networking;
        char *owner; /* its application, or else its template or its name */
        bool global, is_of_application, is_stand_in, has_volumes;
        EndpointMode endpoint;
} DirectoryText;

typedef struct DirectoryInstance {
        char *machine;
        DirectoryText text; /* that runs there */
        uint32_t address;   /* as that machine says; 0: it has none */
        uint64_t index;     /* of its state */
        Fitness fitness;    /* by its state */
        bool is_leaving;    /* as its state says */
        bool is_closed;     /* a port that it publishes has accepted no connection yet */
        bool stateless;     /* its state went together with all others of its machine */
        Usec doubted;       /* since when it is stateless or its machine is away; 0: it is not */
} DirectoryInstance;

typedef struct DirectoryUnit {
        char *name;
        DirectoryText wanted; /* zeroed if the unit is gone, or has none of the keys any more */
        DirectoryInstance *instances;
        size_t n_instances, capacity;
        /* fleet is replacing, restarting or moving it, and its next run accepts no visitors yet. The time is USEC_INFINITY until
         * the last run has ended. 0: it is not awaited. */
        Usec awaited_until;
} DirectoryUnit;

/* Zero it, and set the first three. */
typedef struct Directory {
        const Registry *registry;
        const char *machine; /* whose view it is; may be NULL */
        Usec grace;          /* for which an instance is doubtful, before it is taken for dead */
        Map units;           /* name → DirectoryUnit */
        Usec next;           /* when a doubt or a wait for a unit ends; 0: there is none */
        bool stale;          /* an event could not be taken over */
} Directory;

void directory_deinit(Directory *directory);

/* Takes an event of the registry over. Returns whether it may have changed a document or a route. */
bool directory_update(Directory *directory, RegistryChange change, const char *subject);

/* Call it before what follows. It begins and ends doubts, and the waits for units. -ENOMEM. */
int directory_settle(Directory *directory, Usec now);

/* Whether the store wants the unit on that machine. */
bool directory_is_placed(const Directory *directory, const char *unit, const char *machine);

Fitness directory_fitness(const Directory *directory, const DirectoryUnit *unit, const DirectoryInstance *instance);

/* Whether an instance other than that of `unit` on `machine` takes connections for one of these names. */
bool directory_has_substitute(const Directory *directory, const char *unit, const char *machine,
                              const UnitNetworking *networking);

/* Looks a published name up in the keys of a unit. */
const UnitPublished *networking_find_published(const UnitNetworking *networking, const UnitPublished *like);

/* Refuses a file that publishes a name of another owner. -EEXIST with `error`, -ENOMEM. */
int directory_admit(const Directory *directory, const UnitFile *file, const char *name, Error *error);
