/*
 * A fleet without its store loses its registration, so no other fleet passes a question on to it. It would also refuse a
 * direct question, because it cannot check the caller. So a connection to its port is the only sign that the machine runs.
 */
#include "monitoring/status/fleet-ports.h"

#include <errno.h>
#include <poll.h>

#include "base/json.h"
#include "cluster/rules/system.h"
#include "net/address.h"

/* The status has already waited seconds for each machine that is off. One that runs needs a single round trip. */
#define KNOCK_TIMEOUT (500 * USEC_PER_MSEC)

/* Returns a socket whose connection is under way, or a negative errno. */
static int begin_knock(const char *address) {
        struct sockaddr_storage target;
        _cleanup_close_ int fd = -1;

        if (address_parse(address, FLEET_PORT, &target) < 0)
                return -EINVAL;
        fd = socket(target.ss_family, SOCK_STREAM | SOCK_NONBLOCK | SOCK_CLOEXEC, 0);
        if (fd < 0)
                return -errno;
        if (connect(fd, (struct sockaddr *)&target, sizeof(target)) < 0 && errno != EINPROGRESS)
                return -errno;
        return take_fd(fd);
}

static bool is_connected_by(int fd, Usec end) {
        struct pollfd knock = {.fd = fd, .events = POLLOUT};
        int r;

        do {
                const Usec now = clock_monotonic();

                r = poll(&knock, 1, now < end ? (int)((end - now) / USEC_PER_MSEC) : 0);
        } while (r < 0 && errno == EINTR);
        return r > 0 && knock.revents == POLLOUT;
}

static bool has_silent_store(const json_t *machine) {
        return !json_flag(machine, "answers") && !str_equals(json_text(machine, "role"), "worker") &&
               str_equals(json_text(machine, "absence"), "silent");
}

int fleet_ports_knock(json_t *cluster) {
        json_t *machines = json_object_get(cluster, "machines"), *machine;
        _cleanup_free_ int *sockets = calloc(json_array_size(machines) + 1, sizeof(*sockets));
        const Usec end = clock_monotonic() + KNOCK_TIMEOUT;
        size_t i;
        int r = 0;

        if (!sockets)
                return -ENOMEM;
        json_array_foreach (machines, i, machine)
                sockets[i] = has_silent_store(machine) ? begin_knock(json_text(machine, "address")) : -1;
        json_array_foreach (machines, i, machine) {
                _cleanup_close_ int fd = sockets[i];

                if (fd >= 0 && is_connected_by(fd, end) && json_object_set(machine, "fleetListens", json_true()) < 0)
                        r = -ENOMEM;
        }
        return r;
}
