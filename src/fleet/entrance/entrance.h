#pragma once
/*
 * The entrance in the daemon (docs/formats/entrance.md). HAProxy runs as a global unit, and each machine's fleet writes
 * its configuration. The engine's leader also keeps that unit, and signs and orders certificates for all. Until something
 * is published, nothing here touches the store.
 */
#include "fleet/secrets/service/service.h"
#include "fleet/unit/port.h"
#include "units/supervisor/supervisor.h"

typedef struct Entrance Entrance;

/* All is borrowed. */
typedef struct EntranceConfig {
        uv_loop_t *loop;
        StoreClient *store;
        Registry *registry;
        SecretService *sealing;
        Supervisor *supervisor;
        const json_t *(*routes)(void *userdata);                /* NULL: they are not known yet */
        bool (*is_placed)(void *userdata, bool is_here);        /* as cluster_runs_global(), of the entrance's unit */
        bool (*is_reserved)(void *userdata, uint16_t port);     /* as cluster_reserves_port() */
        void (*wake)(void *userdata);                           /* call entrance_run() soon */
        void (*ports_changed)(void *userdata);                  /* entrance_find_port() may give another answer */
        bool (*has_majority)(void *userdata);                   /* the store takes this machine's renewals */
        bool (*is_ill)(void *userdata);                         /* another machine should hold the addresses */
        json_t *(*questions)(void *userdata);                   /* as networking_list_questions() */
        void (*finished)(void *userdata, const char *question); /* its instance has no requests here */
        void *userdata;
} EntranceConfig;

/* NULL without memory. */
Entrance *entrance_new(const EntranceConfig *config);

/* Ends all work, but HAProxy runs on. Free it after the registry and the sealing. Both take NULL. */
void entrance_close(Entrance *entrance);
Entrance *entrance_free(Entrance *entrance);

void entrance_routes_changed(Entrance *entrance);

/* Does what is due. It is cheap if nothing is. */
void entrance_run(Entrance *entrance, bool leads, Usec now);

/* Borrowed; may be NULL. */
const json_t *entrance_routes(const Entrance *entrance);

/* Borrowed. NULL unless this machine runs the entrance or leads. */
const json_t *entrance_state(const Entrance *entrance);

/* A published TCP port among the wanted ones at which this machine's HAProxy still listens, or 0. */
uint16_t entrance_find_port(const Entrance *entrance, const UnitPort *wanted);

/* Says what keeps the entrance from running on any machine, as far as this one can tell. */
int entrance_check(const Entrance *entrance, Error *error);

/* For a job's `run`: the state, which a worker gets from a voter. */
int entrance_fetch_state(SecretStore *secrets, SecretJob *job, json_t **ret);

/* For a job's `run`: an object with each machine's report, by its ID. */
int entrance_read_reports(SecretStore *secrets, json_t **ret, Error *error);
