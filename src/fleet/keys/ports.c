/* Each container gets an HTTP server with limits of its own, so that its flood waits in the kernel and harms no other. */
#include "fleet/keys/ports.h"

#include <errno.h>
#include <sys/resource.h>
#include <unistd.h>

#include "base/app-keys.h"
#include "base/pass-files.h"
#include "fleet/unit/app-names.h"

enum { CONNECTIONS_MAX = 64, FILES_OF_PORT = 3 * CONNECTIONS_MAX };

typedef struct Port {
        ListNode link;
        KeyPorts *all;
        uv_poll_t poll;
        int engine;       /* the connection that brings the socket, and ends with the container */
        HttpServer *http; /* NULL: the socket has not come yet */
        char application[APP_NAME_MAX + 2];
} Port;

static void on_request(void *userdata, HttpRequest *request) {
        Port *port = userdata;

        key_forwarder_handle(&port->all->forwarder, port->application, request);
}

static bool may_wait(_unused_ HttpRequest *request) {
        return true;
}

static void on_closed(uv_handle_t *handle) {
        free(handle->data);
}

static void port_close(Port *port) {
        if (port->http)
                http_server_close(port->http, NULL, NULL);
        list_unlink(&port->link);
        port->all->forwarder.members.users--;
        uv_close((uv_handle_t *)&port->poll, on_closed);
        (void)close(port->engine);
}

static int port_serve(Port *port) {
        static const HttpServerOps ops = {.handle = on_request, .may_wait = may_wait};
        HttpServerLimits limits = http_server_limits_default;
        _cleanup_close_ int listener = -1;
        size_t n_files = 0;

        if (pass_files_receive(port->engine, port->application, APP_NAME_MAX + 1, &listener, 1, &n_files) <= 0 ||
            n_files == 0 || app_name_check(port->application, NULL) < 0)
                return -EBADMSG;
        limits.connections = CONNECTIONS_MAX;
        limits.queues_connections = true;
        port->http = http_server_new(port->poll.loop, &ops, port, &limits);
        (void)key_members_wake(&port->all->forwarder.members);
        return port->http ? http_server_listen_fd(port->http, take_fd(listener), false, NULL, NULL) : -ENOMEM;
}

/* After a failure, the engine comes again. */
static void on_readable(uv_poll_t *poll, int status, _unused_ int events) {
        Port *port = poll->data;

        if (status < 0 || port->http || port_serve(port) < 0)
                port_close(port);
}

/* The containers' connections must not take the descriptors that fleet needs for itself. */
static void allow_more_files(KeyPorts *ports) {
        const size_t count = ports->forwarder.members.users;
        struct rlimit limit;

        if (count <= ports->most || getrlimit(RLIMIT_NOFILE, &limit) < 0)
                return;
        ports->most = count;
        limit.rlim_cur = min_of(limit.rlim_cur + FILES_OF_PORT, limit.rlim_max);
        (void)setrlimit(RLIMIT_NOFILE, &limit);
}

static void on_engine(uv_poll_t *poll, _unused_ int status, _unused_ int events) {
        KeyPorts *ports = poll->data;
        _cleanup_close_ int fd = accept4(ports->fd, NULL, NULL, SOCK_CLOEXEC | SOCK_NONBLOCK);
        Port *port = calloc(1, sizeof(*port));

        if (fd < 0 || !port || uv_poll_init(poll->loop, &port->poll, fd) < 0) {
                free(port);
                return;
        }
        port->all = ports;
        port->engine = take_fd(fd);
        port->poll.data = port;
        list_init(&port->link);
        list_append(&ports->ports, &port->link);
        ports->forwarder.members.users++;
        allow_more_files(ports);
        (void)uv_poll_start(&port->poll, UV_READABLE, on_readable);
}

int key_ports_open(KeyPorts *ports, uv_loop_t *loop, StoreClient *store, const Url *own, TlsContext *tls,
                   Error *error) {
        _cleanup_close_ int fd = -1;
        int r = http_server_open_unix(&(Url){.scheme = URL_UNIX, .host = APP_KEYS_SOCKET}, 0600, &fd, error);

        if (r < 0)
                return r;
        list_init(&ports->ports);
        list_init(&ports->forwarder.requests);
        ports->forwarder.members.store = store;
        ports->forwarder.members.tick = key_forwarder_tick;
        r = key_members_init(&ports->forwarder.members, loop, own, tls) ?: uv_poll_init(loop, &ports->poll, fd);
        if (r < 0)
                return error_set_errno(error, r, "cannot serve " APP_KEYS_SOCKET);
        ports->fd = take_fd(fd);
        ports->poll.data = ports;
        return uv_poll_start(&ports->poll, UV_READABLE, on_engine);
}

void key_ports_close(KeyPorts *ports) {
        if (!ports->poll.data)
                return;
        list_foreach (&ports->ports, node)
                port_close(container_of(node, Port, link));
        key_members_close(&ports->forwarder.members);
        uv_close((uv_handle_t *)&ports->poll, NULL);
        (void)close(ports->fd);
        (void)unlink(APP_KEYS_SOCKET);
}
