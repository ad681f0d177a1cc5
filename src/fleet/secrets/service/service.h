#pragma once
/*
 * The secrets in the daemon. Work on them (fleet/secrets/store.h) waits for the store and handles megabytes, so it runs
 * as jobs in worker threads. Once the cluster has sealed something, the daemon also follows the store: a voter keeps the
 * keys on its disk, and every machine that may have secrets gives the log-ins for registries to its container engine.
 */
#include "daemon/tls-flags.h"
#include "fleet/registry/registry.h"
#include "fleet/secrets/store.h"
#include "net/http-wait.h"

/* Where voters serve workers: a bundle's NAME@VERSION follows, SECRET_SERVICE_LOGINS or SECRET_SERVICE_ENTRANCE. */
#define SECRET_SERVICE_ROUTE "/faering/v1/sealed/"
#define SECRET_SERVICE_LOGINS "logins"
#define SECRET_SERVICE_ENTRANCE "entrance"

typedef struct SecretService SecretService;

/* All is borrowed, and never changes: threads read it. */
typedef struct SecretServiceConfig {
        const char *machine; /* this one's ID */
        const char *state_dir, *files_dir, *prefix;
        const Url *servers;
        size_t server_count;
        const char *user, *password; /* of the store; may be NULL */
        const TlsFlags *store_tls, *api_tls;
        const TlsFlagNames *store_tls_names;
        bool is_worker;
        void (*wake)(void *userdata); /* secret_service_is_starting() has changed */
        void *userdata;
} SecretServiceConfig;

typedef struct SecretJob SecretJob;

struct SecretJob {
        int (*run)(SecretStore *secrets, SecretJob *job); /* in a thread; fills `error` if it fails */
        void (*done)(SecretJob *job);                     /* on the loop. Set it to NULL to cancel the job */
        void *userdata;                                   /* never for `run` */
        Usec pause; /* before it runs, unless the keys or permissions change earlier */

        /* For `run` and `done` to use as they like. They are freed with the job. */
        StringList words;
        Buffer in, out;
        json_t *json;
        bool flag;

        int r;
        Error error;
        bool has_timed_out; /* a write to the store has */

        const SecretServiceConfig *config;
        json_t *addresses; /* on a worker: machine ID → where it is asked */
        SecretService *service;
        ListNode link;
        Usec due;
        uv_work_t work;
};

/* NULL without memory. */
SecretService *secret_service_new(uv_loop_t *loop, Registry *registry, const SecretServiceConfig *config);

/* Cancels all jobs. Free it once the loop has ended. Both take NULL. */
void secret_service_close(SecretService *service);
SecretService *secret_service_free(SecretService *service);

const SecretServiceConfig *secret_service_config(const SecretService *service);

/* On a voter: whether all machines could get what is sealed now. -ENOKEY with `error`. */
int secret_service_check_sharing(const SecretService *service, Error *error);

/* Takes a job from calloc(), and frees it after `done`, which is never called from within. */
void secret_service_submit(SecretService *service, SecretJob *job);
SecretJob *secret_job_free(SecretJob *job);
CLEANUP_DEFINE(SecretJob, secret_job_free)

/* The pause before the next attempt at something that has failed so many times in a row. */
Usec secret_service_pause(unsigned failures);

/* For `run`: appends a packed bundle, the log-ins or the entrance's records. A worker asks the voters for them. */
int secret_service_fetch(SecretStore *secrets, const SecretJob *job, const char *what, Buffer *to, Error *error);

/* For `run`: one request on the secret store's loop. `tls` may be NULL; otherwise the server must be a voter. */
int secret_service_call(SecretStore *secrets, TlsContext *tls, const HttpCallSpec *spec, HttpAnswer *ret, Error *error);

/* ---- follow.c ---- */

/* `client` is borrowed until secret_service_close(). */
void secret_service_registry_changed(SecretService *service, StoreClient *client, RegistryChange change,
                                     const char *subject);

/* The log-ins may still be on their way, so units should not pull images yet. */
bool secret_service_is_starting(const SecretService *service);

/* Hands the log-ins to the container engine; an empty text means that there are none. */
int secret_service_put_logins(SecretService *service, Slice logins, Error *error);
