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

static void look(Sealing *sealing, Usec pause);

int sealing_put_logins(Sealing *sealing, Slice logins, Error *error) {
        _cleanup_free_ char *path = str_printf("%s/" FILES_LOGINS_NAME, sealing->config.files_dir);

        if (!path)
                return -ENOMEM;
        if (logins.length <= strlen("{}"))
                return file_remove_tree(path, error);
        return unpack_prepare(sealing->config.files_dir, error) ?: file_replace(path, 0600, logins, false, error);
}

/* ---- in a thread. Both return -ENOENT if there is nothing to follow ---- */

/* job->flag: it may have secrets. */
static int look_as_worker(Vault *vault, SealingJob *job) {
        _cleanup_store_reply_ StoreReply reply = {0};
        const int r = job->flag ? vault_get(vault, VAULT_LOGINS, false, &reply, &job->error) : -ENOENT;

        if (r < 0)
                return r == -ENOENT && job->flag ? 0 : r;
        return sealing_fetch(vault, job, SEALING_LOGINS, &job->out, &job->error);
}

/* job->flag: it has waited long enough for others to finish a replacement. -EINPROGRESS: it waits on. */
static int look_as_voter(Vault *vault, SealingJob *job) {
        Error *error = &job->error;
        int r = vault_learn_keys(vault, error), has_added;

        if (r < 0 && r != -ENOKEY)
                return r;
        has_added = vault_settle_keys(vault, KEYS_EXISTING, error);
        if (has_added < 0)
                return has_added;
        r = vault_allow_voter(vault, job->config->machine, error)
                    ?: vault_read_logins(vault, true, &job->out, error) ?: vault_sweep_permissions(vault, error);
        if (r < 0 || vault->ring.count == 1)
                return r;
        return has_added || job->flag ? vault_finish_replacing(vault, error) : -EINPROGRESS;
}

/* ---- watching ---- */

static void notice(Sealing *sealing) {
        sealing->failures = 0;
        if (sealing->look)
                sealing->looks_again |= sealing->look->due == 0;
        else
                look(sealing, 0);
        sealing_hurry(sealing);
}

static void on_begun(void *userdata, uint64_t index) {
        (void)index;
        notice(((SealingWatch *)userdata)->sealing);
}

static void on_events(void *userdata, const StoreReply *events, size_t count) {
        (void)events;
        (void)count;
        notice(((SealingWatch *)userdata)->sealing);
}

/* The end of the next look starts it again. */
static void on_ended(void *userdata, const StoreReply *reply) {
        SealingWatch *watch = userdata;

        (void)reply;
        watch->call = NULL;
        if (!watch->sealing->look)
                look(watch->sealing, USEC_PER_SEC);
}

static void on_certificates_changed(uv_fs_event_t *handle, const char *name, int events, int status) {
        (void)events;
        (void)status;
        if (!name || str_ends_with(name, ".pem"))
                notice(handle->data);
}

static void follow(Sealing *sealing) {
        static const StoreStreamEvents events = {.begun = on_begun, .events = on_events, .ended = on_ended};
        static const char *const keys[] = {VAULT_SHARED, WORKERS_KEY};
        const char *ca_file = sealing->config.api_tls->ca_file;
        const bool is_voter = !sealing->config.is_worker;
        _cleanup_free_ char *folder = is_voter && flag_is_given(ca_file) ? strdup(ca_file) : NULL;

        for (size_t i = 0; i < (is_voter ? ARRAY_SIZE(keys) : 1); i++) {
                const StoreRequest request = {.verb = STORE_WATCH, .key = keys[i], .recursive = true};
                SealingWatch *watch = &sealing->watches[i];

                watch->sealing = sealing;
                if (!watch->call)
                        (void)storeclient_stream(sealing->client, &request, &events, watch, &watch->call);
        }
        if (folder && !uv_is_active((uv_handle_t *)&sealing->certificates))
                (void)uv_fs_event_start(&sealing->certificates, on_certificates_changed, dirname(folder), 0);
}

void sealing_unfollow(Sealing *sealing) {
        for (size_t i = 0; i < ARRAY_SIZE(sealing->watches); i++)
                sealing->watches[i].call = store_call_cancel(sealing->watches[i].call);
        (void)uv_fs_event_stop(&sealing->certificates);
}

/* ---- looking ---- */

static void on_looked(SealingJob *job) {
        Sealing *sealing = job->sealing;
        int r = job->r;

        sealing->look = NULL;
        if (r >= 0 || r == -EINPROGRESS || r == -ENOENT || buffer_length(&job->out) > 0)
                r = sealing_put_logins(sealing, buffer_slice(&job->out), &job->error) ?: r;
        if (r == -ENOENT)
                sealing_unfollow(sealing);
        else
                follow(sealing);
        if (r < 0 && r != -ENOENT && r != -EINPROGRESS && sealing->failures == PATIENT_LOOKS)
                log_warning("cannot follow the cluster's sealed files and log-ins: %s", job->error.text);
        if (sealing->looks_again)
                look(sealing, 0);
        else if (r < 0 && r != -ENOENT && (r != -ENOKEY || sealing->failures < PATIENT_LOOKS))
                look(sealing, sealing_pause(++sealing->failures)); /* only a new CA or key can cure -ENOKEY */
        if (sealing->is_starting)
                sealing->config.wake(sealing->config.userdata);
        sealing->is_starting = false;
}

static void look(Sealing *sealing, Usec pause) {
        const RegistryMachine *self = registry_machine(sealing->registry, sealing->config.machine);
        const bool is_worker = sealing->config.is_worker;

        sealing->looks_again = false;
        sealing->look = calloc(1, sizeof(*sealing->look));
        if (!sealing->look)
                return;
        sealing->look->run = is_worker ? look_as_worker : look_as_voter;
        sealing->look->done = on_looked;
        sealing->look->pause = pause;
        sealing->look->flag = is_worker ? self && self->secrets_allowed : sealing->failures >= PATIENT_LOOKS;
        sealing_submit(sealing, sealing->look);
}

/* After a restore no machine has a permission, but the disk has the keys. */
static bool may_be_in_use(const Sealing *sealing) {
        _cleanup_free_ char *keys = str_printf("%s/" VAULT_KEY_FILE, sealing->config.state_dir);

        map_foreach (registry_machines(sealing->registry), entry)
                if (((const RegistryMachine *)entry->value)->secrets_allowed)
                        return true;
        return !keys || access(keys, F_OK) == 0;
}

void sealing_registry_changed(Sealing *sealing, StoreClient *client, RegistryChange change, const char *subject) {
        const RegistryMachine *self = registry_machine(sealing->registry, sealing->config.machine);
        const bool is_allowed = self && self->secrets_allowed, has_changed = is_allowed != sealing->was_allowed;
        const RegistryMachine *other = change == REGISTRY_MACHINE ? registry_machine(sealing->registry, subject) : NULL;

        if (sealing->closed)
                return;
        sealing->was_allowed = is_allowed;
        if (has_changed && sealing->config.is_worker && sealing->look) { /* its result would be out of date */
                sealing->look->done = NULL;
                sealing->look = NULL;
        }
        if (change == REGISTRY_LOADED) {
                sealing->is_starting |= !sealing->client && is_allowed;
                sealing->client = client;
        }
        if (has_changed || (change == REGISTRY_LOADED && may_be_in_use(sealing)) ||
            (other && other->secrets_allowed && !sealing->config.is_worker && !sealing->watches[0].call))
                notice(sealing);
}

bool sealing_is_starting(const Sealing *sealing) {
        return sealing->is_starting && sealing->look;
}
