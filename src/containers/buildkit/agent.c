#include "containers/buildkit/agent.h"

#include <errno.h>

#include "base/protobuf.h"

struct Agent {
        uv_pipe_t listener;
        const Buildkit *buildkit;
        const char *session;
        char *id;
        List connections;
        size_t n_connections;
        bool closed; /* the listener is, too */
};

typedef struct AgentConnection {
        Agent *agent;
        Stream stream;  /* of the command */
        GrpcCall *call; /* to the agent; NULL: it is over */
        bool closed;    /* the stream */
        ListNode link;
} AgentConnection;

static void settle(Agent *agent) {
        if (!agent->closed || agent->n_connections > 0)
                return;
        free(agent->id);
        free(agent);
}

static void connection_settle(AgentConnection *one) {
        Agent *agent = one->agent;

        if (one->call || !one->closed)
                return;
        list_unlink(&one->link);
        agent->n_connections--;
        free(one);
        settle(agent);
}

/* ---- from the agent ---- */

static void on_message(GrpcCall *call, Slice message) {
        AgentConnection *one = call->userdata;
        ProtoField field;

        while (proto_next(&message, &field) > 0)
                if (field.number == 1 && field.is_bytes &&
                    stream_write(&one->stream, field.bytes.data, field.bytes.length) < 0)
                        stream_close(&one->stream);
}

static void on_call_closed(GrpcCall *call, GrpcStatus status, const char *text) {
        AgentConnection *one = call->userdata;

        (void)status;
        (void)text;
        one->call = NULL;
        stream_close(&one->stream);
        connection_settle(one);
}

/* ---- from the command ---- */

static void on_input(Stream *stream, const char *bytes, size_t length) {
        AgentConnection *one = stream->owner;
        _cleanup_buffer_ Buffer message = BUFFER_INIT;

        proto_add_bytes(&message, 1, (Slice){bytes, length});
        if (one->call && grpc_send(one->call, buffer_slice(&message)) < 0)
                stream_close(stream);
}

static void on_input_end(Stream *stream) {
        AgentConnection *one = stream->owner;

        if (one->call)
                grpc_end(one->call);
        else
                stream_close(stream);
}

static void on_failed(Stream *stream, int r) {
        (void)r;
        stream_close(stream);
}

static void on_closed(Stream *stream) {
        AgentConnection *one = stream->owner;

        one->closed = true;
        if (one->call)
                grpc_cancel(one->call);
        else
                connection_settle(one);
}

static void on_connection(uv_stream_t *listener, int status) {
        static const StreamEvents stream_events = {
                .input = on_input, .input_end = on_input_end, .failed = on_failed, .closed = on_closed};
        static const GrpcCallEvents call_events = {.message = on_message, .closed = on_call_closed};
        static char name[] = "buildkit.ssh.id";
        Agent *agent = listener->data;
        char *items[] = {name, agent->id, NULL};
        const StringList headers = {.items = items, .length = 2};
        GrpcConnection *client = buildkit_find_session(agent->buildkit, agent->session);
        AgentConnection *one = status < 0 ? NULL : calloc(1, sizeof(*one));

        if (!one)
                return;
        if (stream_init(&one->stream, listener->loop, true, &stream_events, one) < 0) {
                free(one);
                return;
        }
        one->agent = agent;
        list_append(&agent->connections, &one->link);
        agent->n_connections++;
        if (uv_accept(listener, &one->stream.uv.stream) >= 0 && client && agent->n_connections <= AGENT_CONNECTIONS_MAX)
                one->call = grpc_call(client, "/moby.sshforward.v1.SSH/ForwardAgent", &headers, &call_events, one);
        if (!one->call || stream_start_reading(&one->stream) < 0)
                stream_close(&one->stream);
}

/* ---- the socket ---- */

static void on_listener_closed(uv_handle_t *handle) {
        Agent *agent = handle->data;

        agent->closed = true;
        settle(agent);
}

int agent_open(const Buildkit *buildkit, const char *session, const char *id, const char *path, Agent **ret,
               Error *error) {
        Agent *agent = calloc(1, sizeof(*agent));
        int r;

        if (!agent)
                return -ENOMEM;
        agent->buildkit = buildkit;
        agent->session = session;
        agent->id = strdup(id);
        list_init(&agent->connections);
        if (!agent->id || uv_pipe_init(buildkit->engine->loop, &agent->listener, 0) < 0) {
                free(agent->id);
                free(agent);
                return -ENOMEM;
        }
        agent->listener.data = agent;
        r = uv_pipe_bind(&agent->listener, path);
        if (r >= 0)
                r = uv_listen((uv_stream_t *)&agent->listener, AGENT_CONNECTIONS_MAX, on_connection);
        if (r < 0) {
                (void)agent_close(agent);
                return error_set_errno(error, r, "cannot make a socket for the SSH agent at %s", path);
        }
        *ret = agent;
        return 0;
}

Agent *agent_close(Agent *agent) {
        if (!agent)
                return NULL;
        list_foreach (&agent->connections, node)
                stream_close(&container_of(node, AgentConnection, link)->stream);
        uv_close((uv_handle_t *)&agent->listener, on_listener_closed);
        return NULL;
}
