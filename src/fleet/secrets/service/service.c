/* The queue of jobs, what each gets in its thread, and how a worker asks the voters; see service.h. */
#include <errno.h>
#include <libgen.h>

#include "base/secret.h"
#include "fleet/secrets/service/internal.h"
#include "net/worker.h"
#include "store/client/http-storeclient.h"

enum {
        THREADS = 2, /* of the four that the whole daemon has */
        PAUSE_MSEC_MIN = 125,
        PAUSE_DOUBLINGS = 7,
        CONNECT_SEC = 2,
        ANSWER_SEC = 15,
};

CLEANUP_DEFINE(TlsContext, tls_context_free)

SecretJob *secret_job_free(SecretJob *job) {
        string_list_deinit(&job->words);
        secret_deinit(&job->in);
        secret_deinit(&job->out);
        json_decref(job->json);
        json_decref(job->addresses);
        free(job);
        return NULL;
}

Usec secret_service_pause(unsigned failures) {
        return PAUSE_MSEC_MIN * USEC_PER_MSEC << min_of(failures, (unsigned)PAUSE_DOUBLINGS);
}

/* ---- in a thread ---- */

static int open_store(const SecretServiceConfig *config, TlsContext **ret_tls, StoreLink *store, Error *error) {
        int r = tls_flags_client_context(config->store_tls, config->store_tls_names, config->servers,
                                         config->server_count, ret_tls, error);

        if (r < 0)
                return r;
        r = store_link_open_urls(store, config->servers, config->server_count, *ret_tls, error);
        if (r < 0 || !flag_is_given(config->user))
                return r;
        return http_storeclient_set_user(store->client, config->user, config->password);
}

static void run_job(uv_work_t *work) {
        SecretJob *job = container_of(work, SecretJob, work);
        const SecretServiceConfig *config = job->config;
        _cleanup_(tls_context_freep) TlsContext *tls = NULL;
        _cleanup_secret_store_ SecretStore secrets = {
                .state_dir = config->state_dir,
                .ca_file = flag_is_given(config->api_tls->ca_file) ? config->api_tls->ca_file : NULL,
                .prefix = config->prefix,
                .stop = &job->service->closed};

        job->r = open_store(config, &tls, &secrets.store, &job->error) ?: job->run(&secrets, job);
        job->has_timed_out = secrets.has_timed_out;
        if (job->r == -ENOMEM)
                (void)error_set(&job->error, job->r, "out of memory");
}

int secret_service_call(SecretStore *secrets, TlsContext *tls, const HttpCallSpec *spec, HttpAnswer *ret,
                        Error *error) {
        HttpClient *http =
                http_client_new(&secrets->store.loop, &(HttpClientConfig){.tls = tls, .server_name = VOTER_HOST});
        int r;

        if (!http)
                return -ENOMEM;
        r = http_client_wait(&secrets->store.loop, http, spec, ret, error);
        http_client_close(http);
        (void)uv_run(&secrets->store.loop, UV_RUN_NOWAIT);
        return r;
}

/* -EREMOTEIO: the voter has refused. */
static int ask_voter(SecretStore *secrets, TlsContext *tls, const char *address, const char *what, Buffer *to,
                     Error *error) {
        _cleanup_free_ char *target = str_printf(SECRET_SERVICE_ROUTE "%s", what);
        _cleanup_http_answer_ HttpAnswer answer = {0};
        json_auto_t *refusal = NULL;
        Url url;
        const HttpCallSpec spec = {.url = &url,
                                   .target = target,
                                   .connect_timeout = CONNECT_SEC * USEC_PER_SEC,
                                   .head_timeout = ANSWER_SEC * USEC_PER_SEC,
                                   .idle_timeout = ANSWER_SEC * USEC_PER_SEC};
        int r = target ? url_parse(address, 0, &url, error) : -ENOMEM;

        if (r < 0)
                return r;
        url.scheme = URL_HTTPS; /* a daemon with certificates also takes TLS where it serves logs without */
        r = secret_service_call(secrets, tls, &spec, &answer, error);
        if (r < 0)
                return error_prefix(error, -EHOSTUNREACH, "the voter at %s does not respond", url.host);
        if (answer.status == 200)
                return buffer_append(to, answer.body, answer.length);
        refusal = json_loads(answer.body, 0, NULL);
        return error_set(error, -EREMOTEIO, "%s",
                         json_string_value(json_object_get(json_object_get(refusal, "error"), "message"))
                                 ?: "a voter refuses the request");
}

static int ask_voters(SecretStore *secrets, const SecretJob *job, const char *what, Buffer *to, Error *error) {
        const TlsFlags *own = job->config->api_tls;
        const TlsSettings settings = {.cert_file = own->cert_file, .key_file = own->key_file, .ca_file = own->ca_file};
        _cleanup_(tls_context_freep) TlsContext *tls = NULL;
        _cleanup_string_list_ StringList voters = {0};
        int r = secret_store_list_voters(secrets, &voters, error) ?: tls_context_new(&settings, &tls, error);

        if (r < 0)
                return r;
        r = error_set(error, -EHOSTUNREACH, "no voter that has the key of the sealed files is running");
        for (size_t i = 0; r < 0 && i < voters.length && !*secrets->stop; i++) {
                const char *address = json_string_value(json_object_get(job->addresses, voters.items[i]));
                Error why = ERROR_NONE;
                const int answer = address ? ask_voter(secrets, tls, address, what, to, &why) : r;

                if (address && (answer >= 0 || r != -EREMOTEIO)) /* a refusal says more than another voter's silence */
                        r = error_set(error, answer, "%s", why.text);
        }
        return r;
}

int secret_service_fetch(SecretStore *secrets, const SecretJob *job, const char *what, Buffer *to, Error *error) {
        if (job->config->is_worker)
                return ask_voters(secrets, job, what, to, error);
        if (str_equals(what, SECRET_SERVICE_LOGINS))
                return secret_store_read_logins(secrets, false, to, error);
        if (str_equals(what, SECRET_SERVICE_ENTRANCE))
                return secret_store_share_entrance(secrets, to, error);
        return secret_store_read_bundle(secrets, what, to, error);
}

/* ---- on the loop ---- */

static void start_due_jobs(SecretService *service);

static void on_job_done(uv_work_t *work, int status) {
        _cleanup_(secret_job_freep) SecretJob *job = container_of(work, SecretJob, work);
        SecretService *service = job->service;

        (void)status;
        service->n_running--;
        if (service->closed) { /* its owner has not heard of its end, and may still cancel it */
                list_append(&service->waiting, &take_ptr(job)->link);
                return;
        }
        if (job->done)
                job->done(job);
        start_due_jobs(service);
}

static json_t *list_addresses(const Registry *registry) {
        json_t *addresses = json_object();

        map_foreach (registry_machines(registry), entry) {
                const RegistryMachine *machine = entry->value;

                if (machine->present && machine->secrets_allowed && flag_is_given(machine->record.logs))
                        (void)json_object_set_new(addresses, machine->id, json_string(machine->record.logs));
        }
        return addresses;
}

static void on_timer(uv_timer_t *timer) {
        start_due_jobs(timer->data);
}

static void start_due_jobs(SecretService *service) {
        const Usec now = clock_monotonic();
        Usec next = USEC_INFINITY;

        list_foreach (&service->waiting, node) {
                SecretJob *job = container_of(node, SecretJob, link);

                if (service->n_running == THREADS) /* the end of one of them leads here again */
                        return;
                if (job->done && job->due > now) {
                        next = min_of(next, job->due);
                        continue;
                }
                list_unlink(node);
                if (!job->done) {
                        secret_job_free(job);
                        continue;
                }
                job->due = 0;
                job->addresses = service->config.is_worker ? list_addresses(service->registry) : NULL;
                service->n_running++;
                (void)uv_queue_work(service->loop, &job->work, run_job, on_job_done);
        }
        if (next != USEC_INFINITY)
                (void)uv_timer_start(&service->timer, on_timer, (next - now) / USEC_PER_MSEC + 1, 0);
}

void secret_service_submit(SecretService *service, SecretJob *job) {
        job->service = service;
        job->config = &service->config;
        job->due = clock_monotonic() + job->pause;
        list_init(&job->link);
        list_append(&service->waiting, &job->link);
        if (!service->closed)
                start_due_jobs(service);
}

void secret_service_hurry(SecretService *service) {
        list_foreach (&service->waiting, node)
                container_of(node, SecretJob, link)->due = 0;
        start_due_jobs(service);
}

SecretService *secret_service_new(uv_loop_t *loop, Registry *registry, const SecretServiceConfig *config) {
        SecretService *service = calloc(1, sizeof(*service));

        if (!service)
                return NULL;
        service->config = *config;
        service->registry = registry;
        service->loop = loop;
        list_init(&service->waiting);
        (void)uv_timer_init(loop, &service->timer);
        (void)uv_fs_event_init(loop, &service->certificates);
        service->timer.data = service->certificates.data = service;
        return service;
}

const SecretServiceConfig *secret_service_config(const SecretService *service) {
        return &service->config;
}

int secret_service_check_sharing(const SecretService *service, Error *error) {
        const char *ca_file = service->config.api_tls->ca_file;
        _cleanup_free_ char *folder = flag_is_given(ca_file) ? strdup(ca_file) : NULL;
        _cleanup_free_ char *key = folder ? str_printf("%s/" SECRET_STORE_AUTHORITY_KEY, dirname(folder)) : NULL;
        size_t machines = 0;

        map_foreach (registry_machines(service->registry), entry)
                machines += ((const RegistryMachine *)entry->value)->listed;
        if (machines <= 1 || (key && access(key, R_OK) == 0))
                return 0;
        if (key)
                return error_set(error, -ENOKEY,
                                 "the machines share secrets by the key of their CA, and this one lacks %s", key);
        return error_set(error, -ENOKEY,
                         "this cluster has no certificates, so its machines cannot share secrets: "
                         "run \"faering cluster secure\" first");
}

void secret_service_close(SecretService *service) {
        if (!service)
                return;
        service->closed = true;
        secret_service_unfollow(service);
        uv_close((uv_handle_t *)&service->timer, NULL);
        uv_close((uv_handle_t *)&service->certificates, NULL);
}

SecretService *secret_service_free(SecretService *service) {
        if (!service)
                return NULL;
        list_foreach (&service->waiting, node)
                secret_job_free(container_of(node, SecretJob, link));
        free(service);
        return NULL;
}
