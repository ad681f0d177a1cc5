#pragma once
/*
 * Sealed files in the daemon. Work on the vault (fleet/secrets/store.h) waits for the store and handles megabytes, so it
 * runs as jobs in worker threads. Once the cluster has sealed something, the daemon also follows the store: a voter keeps
 * the keys on its disk, and every machine that may have secrets gives the log-ins for registries to its container engine.
 */
#include "daemon/tls-flags.h"
#include "fleet/registry/registry.h"
#include "fleet/secrets/store.h"
#include "net/http-wait.h"

/* Where voters serve workers: a bundle's NAME@VERSION follows, SEALING_LOGINS or SEALING_ENTRANCE. */
#define SEALING_ROUTE "/faering/v1/sealed/"
#define SEALING_LOGINS "logins"
#define SEALING_ENTRANCE "entrance"

typedef struct Sealing Sealing;

/* All is borrowed, and never changes: threads read it. */
typedef struct SealingConfig {
        const char *machine; /* this one's ID */
        const char *state_dir, *files_dir, *prefix;
        const Url *servers;
        size_t server_count;
        const char *user, *password; /* of the store; may be NULL */
        const TlsFlags *store_tls, *api_tls;
        const TlsFlagNames *store_tls_names;
        bool is_worker;
        void (*wake)(void *userdata); /* sealing_is_starting() has changed */
        void *userdata;
} SealingConfig;

typedef struct SealingJob SealingJob;

struct SealingJob {
        int (*run)(Vault *vault, SealingJob *job); /* in a thread; fills `error` if it fails */
        void (*done)(SealingJob *job);             /* on the loop. Set it to NULL to cancel the job */
        void *userdata;                            /* never for `run` */
        Usec pause;                                /* before it runs, unless the keys or permissions change earlier */

        /* For `run` and `done` to use as they like. They are freed with the job. */
        StringList words;
        Buffer in, out;
        json_t *json;
        bool flag;

        int r;
        Error error;

        const SealingConfig *config;
        json_t *addresses; /* on a worker: machine ID → where it is asked */
        Sealing *sealing;
        ListNode link;
        Usec due;
        uv_work_t work;
};

/* NULL without memory. */
Sealing *sealing_new(uv_loop_t *loop, Registry *registry, const SealingConfig *config);

/* Cancels all jobs. Free it once the loop has ended. Both take NULL. */
void sealing_close(Sealing *sealing);
Sealing *sealing_free(Sealing *sealing);

const SealingConfig *sealing_config(const Sealing *sealing);

/* On a voter: whether all machines could get what is sealed now. -ENOKEY with `error`. */
int sealing_check_sharing(const Sealing *sealing, Error *error);

/* Takes a job from calloc(), and frees it after `done`, which is never called from within. */
void sealing_submit(Sealing *sealing, SealingJob *job);
SealingJob *sealing_job_free(SealingJob *job);
CLEANUP_DEFINE(SealingJob, sealing_job_free)

/* The pause before the next attempt at something that has failed so many times in a row. */
Usec sealing_pause(unsigned failures);

/* For `run`: appends a packed bundle, the log-ins or the entrance's records. A worker asks the voters for them. */
int sealing_fetch(Vault *vault, const SealingJob *job, const char *what, Buffer *to, Error *error);

/* For `run`: one request on the vault's loop. `tls` may be NULL; otherwise the server must be a voter. */
int sealing_call(Vault *vault, TlsContext *tls, const HttpCallSpec *spec, HttpAnswer *ret, Error *error);

/* ---- sealing-follow.c ---- */

/* `client` is borrowed until sealing_close(). */
void sealing_registry_changed(Sealing *sealing, StoreClient *client, RegistryChange change, const char *subject);

/* The log-ins may still be on their way, so units should not pull images yet. */
bool sealing_is_starting(const Sealing *sealing);

/* Hands the log-ins to the container engine; an empty text means that there are none. */
int sealing_put_logins(Sealing *sealing, Slice logins, Error *error);
