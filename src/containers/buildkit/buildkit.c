/* Connections, and which method is done where. */
#include "containers/buildkit/buildkit.h"

#include "base/version.h"
#include "containers/build/mounts.h"
#include "containers/buildkit/cache-calls.h"
#include "containers/buildkit/internal.h"
#include "containers/image/manifest.h"
#include "net/grpc/frame.h"

#define CONTROL "/moby.buildkit.v1.Control/"
#define GATEWAY "/moby.buildkit.v1.frontend.LLBBridge/"

/* ---- methods that are answered at once ---- */

/* moby.buildkit.v1.types.WorkerRecord */
static void write_worker(const Engine *engine, Buffer *to, unsigned field) {
        _cleanup_buffer_ Buffer worker = BUFFER_INIT, platform = BUFFER_INIT;

        proto_add_text(&platform, 1, manifest_architecture());
        proto_add_text(&platform, 2, "linux");
        proto_add_text(&worker, 1, engine->id);
        if (engine->network)
                proto_add_pair(&worker, 2, "org.mobyproject.buildkit.worker.moby.host-gateway-ip",
                               container_network_gateway(engine->network));
        proto_add_bytes(&worker, 3, buffer_slice(&platform));
        proto_add_bytes(to, field, buffer_slice(&worker));
}

static void list_workers(BuildkitClient *client, GrpcCall *call, Slice message) {
        _cleanup_buffer_ Buffer answer = BUFFER_INIT;

        (void)message;
        write_worker(client->buildkit->engine, &answer, 1);
        grpc_answer(call, buffer_slice(&answer));
}

static void info(BuildkitClient *client, GrpcCall *call, Slice message) {
        _cleanup_buffer_ Buffer answer = BUFFER_INIT, version = BUFFER_INIT;

        (void)client;
        (void)message;
        proto_add_text(&version, 1, "faering");
        proto_add_text(&version, 2, FAERING_VERSION);
        proto_add_bytes(&answer, 1, buffer_slice(&version));
        grpc_answer(call, buffer_slice(&answer));
}

/* What the frontend may ask for: an image of a Dockerfile, and to name it. */
static void ping(BuildkitClient *client, GrpcCall *call, Slice message) {
        static const char *const abilities[] = {"solve.base", "return", "returnmap", "proto.refarray"};
        _cleanup_buffer_ Buffer answer = BUFFER_INIT;

        (void)message;
        for (size_t i = 0; i < ARRAY_SIZE(abilities); i++) {
                _cleanup_buffer_ Buffer ability = BUFFER_INIT;

                proto_add_text(&ability, 1, abilities[i]);
                proto_add_number(&ability, 2, true);
                proto_add_bytes(&answer, 1, buffer_slice(&ability));
        }
        write_worker(client->buildkit->engine, &answer, 3);
        grpc_answer(call, buffer_slice(&answer));
}

static void nothing(BuildkitClient *client, GrpcCall *call, Slice message) {
        (void)client;
        (void)message;
        grpc_answer(call, (Slice){"", 0});
}

static void disk_usage(BuildkitClient *client, GrpcCall *call, Slice message) {
        buildkit_disk_usage(client->buildkit->engine, call, message);
}

static void prune(BuildkitClient *client, GrpcCall *call, Slice message) {
        buildkit_prune(client->buildkit->engine, call, message);
}

enum { SMALL_MESSAGE_MAX = 64 * 1024 };

typedef struct Method {
        const char *path;
        void (*handle)(BuildkitClient *client, GrpcCall *call, Slice message);
        bool large; /* its message can hold build arguments or a whole build definition */
} Method;

static const Method methods[] = {
        {CONTROL "DiskUsage", disk_usage, false},
        {CONTROL "Info", info, false},
        {CONTROL "ListWorkers", list_workers, false},
        {CONTROL "Prune", prune, false},
        {CONTROL "Solve", buildkit_solve, true},
        {CONTROL "Status", buildkit_status, false},
        {GATEWAY "Ping", ping, false},
        {GATEWAY "Return", buildkit_frontend_return, true},
        {GATEWAY "Solve", buildkit_frontend_solve, true},
        {GATEWAY "Warn", nothing, true},
};

/* ---- calls ---- */

/* All methods take one message. Those that answer later put their own events in place of these. */
static void on_message(GrpcCall *call, Slice message) {
        for (size_t i = 0; i < ARRAY_SIZE(methods); i++)
                if (str_equals(call->path, methods[i].path)) {
                        methods[i].handle(call->userdata, call, message);
                        return;
                }
}

static void on_call_closed(GrpcCall *call, GrpcStatus status, const char *text) {
        (void)call;
        (void)status;
        (void)text;
}

static void on_called(void *userdata, GrpcCall *call) {
        static const GrpcCallEvents events = {.message = on_message, .closed = on_call_closed};
        bool known = false;

        call->events = &events;
        call->userdata = userdata;
        call->message_max = SMALL_MESSAGE_MAX;
        for (size_t i = 0; i < ARRAY_SIZE(methods); i++) {
                if (!str_equals(call->path, methods[i].path))
                        continue;
                known = true;
                if (methods[i].large)
                        call->message_max = GRPC_MESSAGE_MAX;
        }
        if (!known) {
                _cleanup_free_ char *text = str_printf("not supported by this engine: %.200s", call->path);

                grpc_finish(call, GRPC_UNIMPLEMENTED, text ?: "", (Slice){NULL, 0});
        }
}

/* ---- clients ---- */

static void client_free(BuildkitClient *client) {
        free(client->session);
        free(client->key);
        free(client);
}

static void on_client_closed(void *userdata) {
        BuildkitClient *client = userdata;

        list_foreach (&client->buildkit->jobs, node) {
                BuildkitJob *job = container_of(node, BuildkitJob, link);

                if (job->owner == client)
                        buildkit_job_abandon(job);
        }
        list_unlink(&client->link);
        client->buildkit->n_clients--;
        client_free(client);
}

bool buildkit_has_room(const Buildkit *buildkit) {
        return buildkit->n_clients < BUILDKIT_CLIENTS_MAX && !buildkit->engine->stopping;
}

void buildkit_serve(Buildkit *buildkit, Stream *stream, Slice early, const char *session, const char *key) {
        static const GrpcConnectionEvents serves = {.called = on_called, .closed = on_client_closed},
                                          calls = {.closed = on_client_closed};
        BuildkitClient *client = calloc(1, sizeof(*client));

        if (client && session) {
                client->session = strdup(session);
                client->key = strdup(key[0] ? key : session);
        }
        if (!client || (session && (!client->session || !client->key))) {
                if (client)
                        client_free(client);
                grpc_drop(stream);
                return;
        }
        client->buildkit = buildkit;
        list_append(&buildkit->clients, &client->link);
        buildkit->n_clients++;
        if (grpc_connection_new(stream, early, session, session ? &calls : &serves, client, &client->connection) < 0) {
                list_unlink(&client->link);
                buildkit->n_clients--;
                client_free(client);
                return;
        }
        list_foreach (&buildkit->jobs, node)
                if (session)
                        buildkit_job_continue(container_of(node, BuildkitJob, link));
}

void buildkit_init(Buildkit *buildkit, Engine *engine) {
        *buildkit = (Buildkit){.engine = engine};
        list_init(&buildkit->clients);
        list_init(&buildkit->jobs);
        build_mounts_sweep(engine->settings->run_dir);
}

void buildkit_close(Buildkit *buildkit) {
        list_foreach (&buildkit->clients, node)
                grpc_connection_close(container_of(node, BuildkitClient, link)->connection);
}
