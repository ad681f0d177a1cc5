/*
 * Joins a client's connection with the socket of a container engine. Whoever has the engine is root there, so a daemon lets
 * in only its own socket, voters and client certificates with full access.
 */
#include "fleet/api/engine-tunnel.h"

#include <errno.h>
#include <sys/socket.h>
#include <sys/un.h>
#include <unistd.h>

#include "fleet/api/handlers.h"
#include "fleet/api/tunnel.h"

static int connect_to(const char *path) {
        _cleanup_close_ int fd = socket(AF_UNIX, SOCK_STREAM | SOCK_NONBLOCK | SOCK_CLOEXEC, 0);
        struct sockaddr_un address = {.sun_family = AF_UNIX};

        (void)snprintf(address.sun_path, sizeof(address.sun_path), "%s", path);
        return fd < 0 || connect(fd, (struct sockaddr *)&address, sizeof(address)) < 0 ? -errno : take_fd(fd);
}

void fleet_engine_tunnel_handle(FleetApi *api, HttpRequest *request, const char *path) {
        Error error;
        int fd;

        (void)path;
        if (!fleet_tunnel_is_trusted(request)) {
                fleet_fail(request, 403, "only voters and contexts with full access may use another machine's engine");
                return;
        }
        if (!fleet_tunnel_is_for_here(api, request))
                return;
        fd = connect_to("/run/faering/containers.sock");
        if (fd == -ENOENT)
                fd = connect_to("/run/docker.sock");
        if (fd >= 0) {
                fleet_tunnel_here(api, request, fd);
                return;
        }
        (void)error_set_errno(&error, fd, "the container engine of machine %s does not answer", api->machine);
        fleet_fail(request, 502, error.text);
}
