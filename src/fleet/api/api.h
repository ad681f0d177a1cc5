#pragma once
/*
 * fleet's API v1 (also under /v1-alpha), as fleet 1.0 answers it, and what is new under /faering/v1. Reads come from the
 * registry's mirror, writes go to the store and are answered when it has taken them.
 */
#include "base/list.h"
#include "fleet/agent/agent.h"
#include "fleet/agent/local/local-copier.h"
#include "fleet/registry/registry.h"
#include "fleet/schedule/schedule.h"
#include "net/http-client.h"
#include "net/http-server.h"
#include "units/supervisor/supervisor.h"

/* Entries of one page, as fleet's token_limit. */
#define FLEET_PAGE_LIMIT 100
/* of those that ask for longer pages */
#define FLEET_PAGE_LIMIT_MAX 10000

/* Bytes of a unit file's text. */
#define FLEET_UNIT_MAX ((size_t)1 << 20)

typedef struct FleetApi {
        Registry *registry;
        const char *machine;        /* this one's ID */
        const char *state_dir;      /* for files of a moment */
        Supervisor *supervisor;     /* whose logs are read; may be NULL until it is there */
        Agent *agent;               /* knows this machine's disks and containers; may be NULL */
        StoreClient *store;         /* for keys outside of the mirror */
        List tunnels;               /* see tunnel.h; list_init() it */
        const Networking *networking; /* may be NULL */
        LocalCopier *copier;
        const bool *engine_hangs;         /* the container engine does so at this moment; may be NULL */
        SecretService *sealing;           /* may be NULL */
        struct Entrance *entrance;  /* may be NULL */
        HttpClient *http;           /* to other machines' daemons */
        Picture *(*picture)(void *userdata); /* for explanations; NULL without memory */
        bool (*registered)(void *userdata);  /* this machine is in the registry */
        bool (*troubled)(void *userdata);    /* the store has not taken this machine's last renewals */
        void (*metrics)(void *userdata, Buffer *text); /* appends what the engine knows of itself */
        char *(*volume_files)(void *userdata, const char *name); /* where they would be on this machine; a heap string or NULL */
        const char *(*volumes_folder)(void *userdata); /* of the container engine; may be NULL */
        void *userdata;
        bool measuring;             /* a worker thread adds up the sizes of volumes */
        unsigned looks;             /* threads that try ports */
        List waiting_looks;         /* requests that wait for such a thread; list_init() it */
        bool events_asked;          /* a client has read the events, so a new one counts as a change */
        uint64_t changes;           /* counts them, from 1: see fleet_api_changed() */
        List waiters;               /* clients that wait for the next; list_init() it */
        size_t n_waiters;
        uint64_t stopping[64];      /* units that an old client has stopped, and not looked at since: see old-clients.c */
        size_t next_stopping;
} FleetApi;

/* The `listener_data` of an address where other machines' daemons ask: only what reads this machine's logs, states and usage is
 * served there, by TLS also what its systemd says of a unit file, and nothing is passed on. */
extern const char fleet_api_reading_only[];

/* Something is different in the registry, or what is said of `subject`, a unit or machine (NULL: all): tells those that wait for it. */
void fleet_api_changed(FleetApi *api, const char *subject);

/* HttpServerOps.handle; `userdata` is the FleetApi. */
void fleet_api_handle(void *userdata, HttpRequest *request);
