/* Hands the socket to fleet, and again whenever fleet has restarted. Meanwhile connections wait in the kernel. */
#include "containers/network/store-port.h"

#include <errno.h>
#include <fcntl.h>
#include <unistd.h>

#include "base/app-keys.h"
#include "base/pass-files.h"
#include "base/str.h"
#include "os/link.h"
#include "os/unix-socket.h"

enum { LOOK_MSEC = 250 };

struct StorePort {
        uv_timer_t timer;
        int network_namespace, listener;
        int fleet; /* fleet serves the listener for as long as this connection lasts */
        char application[];
};

static int listen_inside(void *userdata, Error *error) {
        _cleanup_close_ int fd = socket(AF_INET, SOCK_STREAM | SOCK_CLOEXEC | SOCK_NONBLOCK, 0);
        StorePort *port = userdata;
        struct sockaddr_in address;

        (void)uv_ip4_addr(APP_KEYS_ADDRESS, APP_KEYS_PORT, &address);
        if (fd < 0 || setsockopt(fd, SOL_SOCKET, SO_REUSEADDR, &(int){1}, sizeof(int)) < 0 ||
            bind(fd, (const struct sockaddr *)&address, sizeof(address)) < 0 || listen(fd, SOMAXCONN) < 0)
                return error_set_errno(error, -errno, "cannot listen at " APP_KEYS_URL " in the container");
        port->listener = take_fd(fd);
        return 0;
}

static void hand_over(uv_timer_t *timer) {
        StorePort *port = timer->data;
        _cleanup_close_ int fleet = -1;
        char byte;

        if (port->listener < 0 && net_namespace_run(port->network_namespace, listen_inside, port, NULL) < 0)
                return;
        if (port->fleet >= 0 && read(port->fleet, &byte, 1) < 0 && errno == EAGAIN)
                return;
        cleanup_close(&port->fleet);
        port->fleet = -1;
        fleet = unix_socket_connect(APP_KEYS_SOCKET);
        if (fleet >= 0 && pass_files_send(fleet, port->application, strlen(port->application), &port->listener, 1) > 0)
                port->fleet = take_fd(fleet);
}

int store_port_new(uv_loop_t *loop, const char *network_namespace, const char *application, StorePort **ret,
                   Error *error) {
        _cleanup_free_ StorePort *port = calloc(1, sizeof(*port) + strlen(application) + 1);
        _cleanup_close_ int inside = open(network_namespace, O_RDONLY | O_CLOEXEC);
        int r;

        if (inside < 0)
                return error_set_errno(error, -errno, "cannot open %s", network_namespace);
        if (!port)
                return -ENOMEM;
        port->listener = port->fleet = -1;
        r = net_namespace_run(inside, listen_inside, port, error);
        if (r < 0 && r != -EADDRINUSE) /* after a restart of the engine, fleet may still have the earlier socket */
                return r;
        port->network_namespace = take_fd(inside);
        memcpy(port->application, application, strlen(application) + 1);
        (void)uv_timer_init(loop, &port->timer);
        port->timer.data = port;
        (void)uv_timer_start(&port->timer, hand_over, 0, LOOK_MSEC);
        *ret = take_ptr(port);
        return 0;
}

static void on_closed(uv_handle_t *handle) {
        free(handle->data);
}

StorePort *store_port_free(StorePort *port) {
        if (!port)
                return NULL;
        cleanup_close(&port->fleet);
        cleanup_close(&port->listener);
        cleanup_close(&port->network_namespace);
        uv_close((uv_handle_t *)&port->timer, on_closed);
        return NULL;
}
