#include "containers/server.h"

#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <sys/file.h>
#include <unistd.h>

#include "base/log.h"
#include "containers/api/keep.h"
#include "containers/image/image-serve.h"
#include "containers/peers/image-replication.h"
#include "net/own-address.h"
#include "os/file.h"
#include "store/client/worker-check.h"

struct ContainersServer {
        uv_loop_t *loop;
        const ContainersSettings *settings;
        EngineSettings engine_settings;
        ImageStore *images;
        Engine *engine;
        Peers *peers;
        ImageReplication *replication;
        TlsContext *store_tls; /* NULL: the store is not at https */
        TlsContext *api_tls, *images_tls; /* NULL: no listener needs it */
        ContainersApi api;
        HttpServer *http, *serve; /* the API; images for other machines */
        WorkerCheck workers;      /* before `serve` */
        int lock;
        char runtime[128];
        bool closing;
};

static void on_note(const char *text) {
        log_warning("%s", text);
}

/* One engine for a state directory: two would fight for its containers. */
static int take_lock(ContainersServer *server, Error *error) {
        _cleanup_free_ char *path = str_printf("%s/lock", server->settings->state_dir);
        int r = path ? file_make_folder(server->settings->state_dir, 0711, error) : -ENOMEM;

        if (r < 0)
                return r;
        server->lock = open(path, O_RDONLY | O_CREAT | O_CLOEXEC, 0600); /* the disk may have gone read-only */
        if (server->lock < 0)
                return error_set_errno(error, -errno, "cannot open %s", path);
        if (flock(server->lock, LOCK_EX | LOCK_NB) < 0)
                return error_set(error, -EBUSY,
                                 "another faering-containers uses %s: give this one a --state-dir of its own",
                                 server->settings->state_dir);
        return 0;
}

static int open_images(ContainersServer *server, Error *error) {
        _cleanup_free_ char *path = str_printf("%s/images", server->settings->state_dir);

        return path ? image_store_open(server->loop, path, &server->images, error) : -ENOMEM;
}

/* Clients of the engine before are there at once: what ends meanwhile, they hear. */
static int open_api(ContainersServer *server, int kept) {
        server->api = (ContainersApi){
                .engine = server->engine,
                .images = {.engine = server->engine,
                           .store = server->images,
                           .certificates = server->engine_settings.certificates}};
        list_init(&server->api.waits);
        buildkit_init(&server->api.buildkit, server->engine);
        server->http = http_server_new(server->loop, &containers_api_ops, &server->api, &containers_api_limits);
        if (server->http && kept >= 0)
                api_clients_take(&server->api, server->http, kept);
        return server->http ? 0 : -ENOMEM;
}

static int open_engine(ContainersServer *server, int kept, Error *error) {
        const ContainersSettings *settings = server->settings;
        int r;

        server->engine_settings = (EngineSettings){
                .state_dir = settings->state_dir,
                .run_dir = settings->run_dir,
                .runtime = settings->runtime,
                .shim = settings->shim,
                .bridge_address = settings->bridge_address,
                .store_at_gateway = settings->store_at_gateway,
                .no_network = settings->no_network,
                .mtu = settings->mtu,
                .defaults = settings->defaults,
                .certificates = {settings->tls.ca_file, settings->tls.cert_file, settings->tls.key_file},
                .note = on_note,
        };
        r = container_engine_new(server->loop, &server->engine_settings, server->images, &server->engine, error);
        if (r >= 0)
                r = open_api(server, kept);
        if (r < 0)
                return r;
        while (!engine_is_settled(server->engine))
                (void)uv_run(server->loop, UV_RUN_ONCE);
        engine_end_recovery(server->engine);
        (void)snprintf(server->runtime, sizeof(server->runtime), "%s %s", server->engine->runtime_name,
                       server->engine->runtime_version);
        return 0;
}

int containers_server_new(uv_loop_t *loop, const ContainersSettings *settings, int kept, ContainersServer **ret, Error *error) {
        ContainersServer *server = calloc(1, sizeof(*server));
        int r;

        if (!server)
                return error_set_errno(error, -ENOMEM, "cannot begin");
        server->loop = loop;
        server->settings = settings;
        server->lock = -1;
        *ret = server;
        r = take_lock(server, error);
        if (r >= 0)
                r = open_images(server, error);
        return r < 0 ? r : open_engine(server, kept, error);
}

/* Other machines would reach themselves at a wildcard. */
static const char *images_url(const ContainersSettings *settings, char room[static URL_TEXT_MAX]) {
        Url url = settings->serve_url;

        if (settings->n_store == 0 || !url_is_wildcard(&url))
                return settings->serve_images;
        own_address_fill(&url);
        url_format(&url, room);
        log_info("other machines fetch images from %s; --serve-images can name another address", room);
        return room;
}

static int open_peers(ContainersServer *server, Error *error) {
        const ContainersSettings *settings = server->settings;
        char room[URL_TEXT_MAX];
        const PeersOptions options = {
                .servers = settings->store_urls,
                .server_count = settings->n_store,
                .tls = server->store_tls,
                .machine = settings->machine_id,
                .url = settings->serve_images[0] && settings->machine_id[0] ? images_url(settings, room) : NULL,
        };
        const int r = settings->n_store > 0 ? image_peers_new(server->loop, &options, &server->peers, error) : 0;

        if (r < 0 || !server->peers)
                return r;
        server->replication = image_replication_new(server->loop, &(ImageReplicationOptions){
                .images = server->images,
                .peers = server->peers,
                .certificates = server->engine_settings.certificates,
                .machine = options.url ? options.machine : NULL,
                .note = on_note,
        });
        return server->replication ? 0 : error_set_errno(error, -ENOMEM, "cannot look after the images of applications");
}

/* ---- listening ---- */

/* A client of the API is root on this machine, which a worker must not become. */
static int make_tls(const ContainersSettings *settings, bool for_api, TlsContext **ret, Error *error) {
        const bool verifies = !for_api || containers_verifies_clients(settings);
        const TlsSettings tls = {
                .cert_file = settings->tls.cert_file,
                .key_file = settings->tls.key_file,
                .ca_file = verifies ? settings->tls.ca_file : NULL,
                .ca_option = containers_tls_names.ca,
                .need_client_cert = verifies,
                .refuse_workers = for_api,
                .note = tls_log_note,
        };

        return tls_context_new(&tls, ret, error);
}

static void on_refused(void *userdata, const char *peer, const char *why, size_t more) {
        (void)userdata;
        log_warning("a client at %s was refused: %s%s", peer, why, more ? " (and others)" : "");
}

/* What other machines may read: images and figures. */
static void on_reading(void *userdata, HttpRequest *request) {
        ContainersServer *server = userdata;

        if (slice_equals(http_request_path(request), slice_from("/metrics")) && http_request_method(request) == HTTP_METHOD_GET)
                containers_api_ops.handle(&server->api, request);
        else if (http_request_client(request) == CLIENT_READ_ONLY) /* images may hold secrets */
                http_respond_text(request, 403, CLIENT_READ_ONLY_TEXT "\n");
        else
                image_serve_handle(server->images, request);
}

static void on_other_machine(void *userdata, HttpRequest *request) {
        ContainersServer *server = userdata;

        if (server->peers)
                worker_check_handle(&server->workers, request);
        else
                on_reading(server, request);
}

static const HttpServerOps serve_ops = {.handle = on_other_machine, .refused = on_refused};

static int serve_images(ContainersServer *server, Error *error) {
        int r = 0;

        if (!server->settings->serve_images[0])
                return 0;
        if (server->peers)
                server->workers = (WorkerCheck){
                        .client = peers_store(server->peers), .pass = on_reading, .refuse = http_respond_text, .userdata = server};
        server->serve = http_server_new(server->loop, &serve_ops, server, NULL);
        if (!server->serve)
                return error_set_errno(error, -ENOMEM, "cannot serve images");
        if (server->settings->serve_url.scheme == URL_HTTPS)
                r = make_tls(server->settings, false, &server->images_tls, error);
        if (r < 0)
                return r;
        http_server_set_tls(server->serve, server->images_tls);
        http_server_admit_read_only(server->serve);
        r = http_server_listen(server->serve, &server->settings->serve_url, 0, NULL, NULL, error);
        if (r != -EADDRNOTAVAIL)
                return r;
        log_warning("this machine does not have the address of --serve-images %s: other machines can fetch images once it does",
                    server->settings->serve_images);
        *error = ERROR_NONE;
        return http_server_listen_ahead(server->serve, &server->settings->serve_url, NULL, error);
}

static int listen_all(ContainersServer *server, ApiSockets *sockets, Error *error) {
        const ContainersSettings *settings = server->settings;
        int r = urls_have_https(settings->listen_urls, settings->n_listen) ? make_tls(settings, true, &server->api_tls, error) : 0;

        if (r < 0)
                return r;
        http_server_set_tls(server->http, server->api_tls);
        return api_sockets_serve(sockets, settings, server->http, error);
}

int containers_server_start(ContainersServer *server, ApiSockets *sockets, Error *error) {
        const ContainersSettings *settings = server->settings;
        int r = tls_flags_client_context(&settings->store_tls, &containers_store_tls_names, settings->store_urls, settings->n_store,
                                         &server->store_tls, error);

        if (r >= 0)
                r = open_peers(server, error);
        if (r < 0)
                return r;
        server->api.images.peers = server->api.buildkit.peers = server->peers;
        r = listen_all(server, sockets, error);
        return r < 0 ? r : serve_images(server, error);
}

const char *containers_server_runtime(const ContainersServer *server) {
        return server->runtime;
}

/* A container that was created, or that runs, is not reported as a failure. */
static void answer_saved(Engine *engine) {
        map_foreach (&engine->by_id, entry) {
                Container *container = entry->value;

                if (container->state == CONTAINER_CREATED || container_is_running(container))
                        container_save_finish(container);
        }
}

int containers_server_stop(ContainersServer *server) {
        int kept = -1;

        if (server->closing)
                return kept;
        server->closing = true;
        if (server->engine)
                answer_saved(server->engine);
        if (server->http) {
                buildkit_close(&server->api.buildkit);
                kept = api_clients_keep(&server->api);
        }
        if (server->http)
                http_server_close(server->http, NULL, NULL);
        if (server->serve)
                http_server_close(server->serve, NULL, NULL);
        server->replication = image_replication_free(server->replication);
        server->peers = peers_free(server->peers);
        if (server->engine)
                engine_close(server->engine);
        return max_of(kept, -1);
}

ContainersServer *containers_server_free(ContainersServer *server) {
        int kept;

        if (!server)
                return NULL;
        kept = containers_server_stop(server);
        if (kept >= 0)
                (void)close(kept);
        (void)uv_run(server->loop, UV_RUN_DEFAULT);
        container_engine_free(server->engine);
        image_store_free(server->images);
        if (server->lock >= 0)
                (void)close(server->lock);
        (void)tls_context_free(server->store_tls);
        (void)tls_context_free(server->api_tls);
        (void)tls_context_free(server->images_tls);
        free(server);
        return NULL;
}
