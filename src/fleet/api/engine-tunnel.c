/*
 * Joins a client's connection with the socket of a container engine. Whoever has the engine is root there, so a daemon lets
 * in only its own socket, voters and client certificates with full access.
 */
#include "fleet/api/engine-tunnel.h"

#include <errno.h>
#include <unistd.h>

#include "fleet/api/handlers.h"
#include "fleet/api/tunnel.h"
#include "fleet/registry/illness.h"
#include "os/unix-socket.h"

/* Such an engine still accepts connections, and each command would wait for it without end. */
static bool engine_hangs(const FleetApi *api) {
        const Illness *illness = registry_illness(registry_machine(api->registry, api->machine));

        return api->engine_hangs && *api->engine_hangs && illness->ill & ILLNESS_BIT(ILLNESS_ENGINE_SILENT);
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
        fd = engine_hangs(api) ? -ETIMEDOUT : unix_socket_connect("/run/faering/containers.sock");
        if (fd == -ENOENT)
                fd = unix_socket_connect("/run/docker.sock");
        if (fd >= 0) {
                fleet_tunnel_here(api, request, fd);
                return;
        }
        (void)error_set_errno(&error, fd, "the container engine of machine %s does not answer", api->machine);
        fleet_fail(request, 502, error.text);
}
