/*
 * Keeps this machine in step with the cluster's keys and log-ins. Each change that may matter leads to one look at the
 * store. Nothing is watched before the cluster's first use of sealing, of which the mirror tells by a machine's permission.
 */
#include <errno.h>
#include <libgen.h>

#include "base/files-paths.h"
#include "base/log.h"
#include "fleet/secrets/service/internal.h"
#include "fleet/secrets/unpack.h"
#include "net/worker.h"
#include "os/file.h"

/* Another voter may be at work on a replacement of the key. This one joins in after so many looks. */
enum { PATIENT_LOOKS = 3 };

static void look(SecretService *service, Usec pause);

int secret_service_put_logins(SecretService *service, Slice logins, Error *error) {
        _cleanup_free_ char *path = str_printf("%s/" FILES_LOGINS_NAME, service->config.files_dir);

        if (!path)
                return -ENOMEM;
        if (logins.length <= strlen("{}"))
                return file_remove_tree(path, error);
        return unpack_prepare(service->config.files_dir, error) ?: file_replace(path, 0600, logins, false, error);
}

/* ---- in a thread. Both return -ENOENT if there is nothing to follow ---- */

/* job->flag: it may have secrets. */
static int look_as_worker(SecretStore *secrets, SecretJob *job) {
        _cleanup_store_reply_ StoreReply reply = {0};
        const int r = job->flag ? secret_store_get(secrets, SECRET_STORE_LOGINS, false, &reply, &job->error) : -ENOENT;

        if (r < 0)
                return r == -ENOENT && job->flag ? 0 : r;
        return secret_service_fetch(secrets, job, SECRET_SERVICE_LOGINS, &job->out, &job->error);
}

/* job->flag: it has waited long enough for others to finish a replacement. -EINPROGRESS: it waits on. */
static int look_as_voter(SecretStore *secrets, SecretJob *job) {
        Error *error = &job->error;
        int r = secret_store_learn_keys(secrets, error), has_added;

        if (r < 0 && r != -ENOKEY)
                return r;
        has_added = secret_store_settle_keys(secrets, KEYS_EXISTING, error);
        if (has_added < 0)
                return has_added;
        r = secret_store_allow_voter(secrets, job->config->machine, error)
                    ?: secret_store_read_logins(secrets, true, &job->out, error) ?: secret_store_sweep_permissions(secrets, error);
        if (r < 0 || secrets->ring.count == 1)
                return r;
        return has_added || job->flag ? secret_store_finish_replacing(secrets, error) : -EINPROGRESS;
}

/* ---- watching ---- */

static void notice(SecretService *service) {
        service->failures = 0;
        if (service->look)
                service->looks_again |= service->look->due == 0;
        else
                look(service, 0);
        secret_service_hurry(service);
}

static void on_begun(void *userdata, uint64_t index) {
        (void)index;
        notice(((SecretWatch *)userdata)->service);
}

static void on_events(void *userdata, const StoreReply *events, size_t count) {
        (void)events;
        (void)count;
        notice(((SecretWatch *)userdata)->service);
}

/* The end of the next look starts it again. */
static void on_ended(void *userdata, const StoreReply *reply) {
        SecretWatch *watch = userdata;

        (void)reply;
        watch->call = NULL;
        if (!watch->service->look)
                look(watch->service, USEC_PER_SEC);
}

static void on_certificates_changed(uv_fs_event_t *handle, const char *name, int events, int status) {
        (void)events;
        (void)status;
        if (!name || str_ends_with(name, ".pem"))
                notice(handle->data);
}

static void follow(SecretService *service) {
        static const StoreStreamEvents events = {.begun = on_begun, .events = on_events, .ended = on_ended};
        static const char *const keys[] = {SECRET_STORE_SHARED, WORKERS_KEY};
        const char *ca_file = service->config.api_tls->ca_file;
        const bool is_voter = !service->config.is_worker;
        _cleanup_free_ char *folder = is_voter && flag_is_given(ca_file) ? strdup(ca_file) : NULL;

        for (size_t i = 0; i < (is_voter ? ARRAY_SIZE(keys) : 1); i++) {
                const StoreRequest request = {.verb = STORE_WATCH, .key = keys[i], .recursive = true};
                SecretWatch *watch = &service->watches[i];

                watch->service = service;
                if (!watch->call)
                        (void)storeclient_stream(service->client, &request, &events, watch, &watch->call);
        }
        if (folder && !uv_is_active((uv_handle_t *)&service->certificates))
                (void)uv_fs_event_start(&service->certificates, on_certificates_changed, dirname(folder), 0);
}

void secret_service_unfollow(SecretService *service) {
        for (size_t i = 0; i < ARRAY_SIZE(service->watches); i++)
                service->watches[i].call = store_call_cancel(service->watches[i].call);
        (void)uv_fs_event_stop(&service->certificates);
}

/* ---- looking ---- */

static void on_looked(SecretJob *job) {
        SecretService *service = job->service;
        int r = job->r;

        service->look = NULL;
        if (r >= 0 || r == -EINPROGRESS || r == -ENOENT || buffer_length(&job->out) > 0)
                r = secret_service_put_logins(service, buffer_slice(&job->out), &job->error) ?: r;
        if (r == -ENOENT)
                secret_service_unfollow(service);
        else
                follow(service);
        if (r < 0 && r != -ENOENT && r != -EINPROGRESS && service->failures == PATIENT_LOOKS)
                log_warning("cannot follow the cluster's sealed files and log-ins: %s", job->error.text);
        if (service->looks_again)
                look(service, 0);
        else if (r < 0 && r != -ENOENT && (r != -ENOKEY || service->failures < PATIENT_LOOKS))
                look(service, secret_service_pause(++service->failures)); /* only a new CA or key can cure -ENOKEY */
        if (service->is_starting)
                service->config.wake(service->config.userdata);
        service->is_starting = false;
}

static void look(SecretService *service, Usec pause) {
        const RegistryMachine *self = registry_machine(service->registry, service->config.machine);
        const bool is_worker = service->config.is_worker;

        service->looks_again = false;
        service->look = calloc(1, sizeof(*service->look));
        if (!service->look)
                return;
        service->look->run = is_worker ? look_as_worker : look_as_voter;
        service->look->done = on_looked;
        service->look->pause = pause;
        service->look->flag = is_worker ? self && self->secrets_allowed : service->failures >= PATIENT_LOOKS;
        secret_service_submit(service, service->look);
}

/* After a restore no machine has a permission, but the disk has the keys. */
static bool may_be_in_use(const SecretService *service) {
        _cleanup_free_ char *keys = str_printf("%s/" SECRET_STORE_KEY_FILE, service->config.state_dir);

        map_foreach (registry_machines(service->registry), entry)
                if (((const RegistryMachine *)entry->value)->secrets_allowed)
                        return true;
        return !keys || access(keys, F_OK) == 0;
}

void secret_service_registry_changed(SecretService *service, StoreClient *client, RegistryChange change,
                                     const char *subject) {
        const RegistryMachine *self = registry_machine(service->registry, service->config.machine);
        const bool is_allowed = self && self->secrets_allowed, has_changed = is_allowed != service->was_allowed;
        const RegistryMachine *other = change == REGISTRY_MACHINE ? registry_machine(service->registry, subject) : NULL;

        if (service->closed)
                return;
        service->was_allowed = is_allowed;
        if (has_changed && service->config.is_worker && service->look) { /* its result would be out of date */
                service->look->done = NULL;
                service->look = NULL;
        }
        if (change == REGISTRY_LOADED) {
                service->is_starting |= !service->client && is_allowed;
                service->client = client;
        }
        if (has_changed || (change == REGISTRY_LOADED && may_be_in_use(service)) ||
            (other && other->secrets_allowed && !service->config.is_worker && !service->watches[0].call))
                notice(service);
}

bool secret_service_is_starting(const SecretService *service) {
        return service->is_starting && service->look;
}
