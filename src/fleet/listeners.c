#include "fleet/listeners.h"

#include <errno.h>
#include <sys/stat.h>
#include <sys/un.h>
#include <unistd.h>

#include "base/log.h"
#include "daemon/activation.h"
#include "daemon/group-socket.h"
#include "fleet/api/api.h"

#define NAME_API "faering-api"
#define NAME_LOGS "faering-logs"
#define NAME_ACTIVATED "activated"

#define SOCKET_USUAL "/run/faering/fleet.sock"
#define SOCKET_OF_FLEETCTL "/run/fleet.sock" /* where that of fleet 1.0 looks when it is told nothing */

enum { SOCKET_MODE = 0660 };

typedef struct Opened {
        bool api, logs;
} Opened;

static void *const logs_data = (void *)(uintptr_t)fleet_api_reading_only;

/* One of our own that is not in the settings any more. */
static void drop(ActivatedSocket *socket) {
        const struct sockaddr_un *file = (const struct sockaddr_un *)(const void *)&socket->address;

        if (socket->address.ss_family == AF_UNIX && file->sun_path[0])
                (void)unlink(file->sun_path);
        (void)close(take_fd(socket->fd));
}

static int take(HttpServer *http, const FleetSettings *settings, ActivatedSocket *socket, Opened *opened, Error *error) {
        bool is_logs = str_equals(socket->name, NAME_LOGS), own = is_logs || str_equals(socket->name, NAME_API);
        const Url *url = is_logs ? &settings->logs_url : &settings->listen_url;
        bool tls;
        int r;

        if (own && ((is_logs && !*settings->serve_logs) || !activated_is_at(socket, url))) {
                drop(socket);
                return 0;
        }
        /* who may read logs only may do so without TLS, see settings.c */
        tls = own ? url->scheme == URL_HTTPS : socket->address.ss_family != AF_UNIX;
        r = http_server_listen_fd(http, take_fd(socket->fd), tls, is_logs ? logs_data : NULL, error);
        if (r < 0)
                return error_prefix(error, r, "socket \"%s\" (the API requires TLS over TCP)", socket->name);
        if (!own)
                log_info("serving the API on socket \"%s\" from the service manager", socket->name);
        opened->api = opened->api || (own && !is_logs);
        opened->logs = opened->logs || is_logs;
        return 0;
}

static int take_inherited(HttpServer *http, const FleetSettings *settings, Opened *opened, Error *error) {
        Activation activation;
        int r = activation_take(&activation, error);

        for (size_t i = 0; r >= 0 && i < activation.count; i++)
                r = take(http, settings, &activation.items[i], opened, error);
        activation_deinit(&activation);
        return r;
}

static int listen_for_people(HttpServer *http, const Url *url, Error *error) {
        Error unshared = ERROR_NONE;
        int r = http_server_listen(http, url, SOCKET_MODE, NULL, NULL, error);

        if (r >= 0 && url->scheme == URL_UNIX && group_socket_share(url->host, &unshared) < 0)
                log_info("%s", unshared.text);
        return r;
}

static int listen_for_logs(HttpServer *http, const FleetSettings *settings, Error *error) {
        int r = http_server_listen(http, &settings->logs_url, 0, logs_data, NULL, error);

        /* "faering cluster" names the machine's own address: units must run even if that cannot be served */
        if (r >= 0 || !(settings->logs_by_default || str_equals(settings->logs_url.host, settings->machine.address)))
                return r;
        if (r == -EADDRINUSE) {
                log_warning("other machines cannot read the logs of this one: it cannot listen at port %u, because a program or an "
                            "outgoing connection has that port. It keeps trying; --serve-logs selects another address or none",
                            settings->logs_url.port);
                *error = ERROR_NONE;
                return LISTENERS_PORT_TAKEN;
        }
        if (r == -EADDRNOTAVAIL && http_server_listen_ahead(http, &settings->logs_url, logs_data, error) >= 0)
                (void)error_set(error, r, "it does not have the address %s at present", settings->logs_url.host);
        log_warning("other machines cannot read the logs of this one: %s; --serve-logs selects another address or none",
                    error->text);
        *error = ERROR_NONE;
        return 0;
}

static bool is_socket(const char *path) {
        struct stat status;

        return stat(path, &status) == 0 && S_ISSOCK(status.st_mode);
}

/* A link, so that there is one socket with one set of rights. It stays: what it leads to comes and goes. */
static void serve_old_clients(const Url *url) {
        int r;

        if (url->scheme != URL_UNIX || !str_equals(url->host, SOCKET_USUAL) || symlink(SOCKET_USUAL, SOCKET_OF_FLEETCTL) >= 0)
                return;
        r = errno;
        /* a socket there is ours, at the end of an earlier link, or one that the service manager has made, or somebody else's */
        if (r != EEXIST || !is_socket(SOCKET_OF_FLEETCTL))
                log_warning("fleetctl of fleet 1.0 needs --endpoint unix://" SOCKET_USUAL ": cannot create the link "
                            SOCKET_OF_FLEETCTL ": %s",
                            strerror(r));
}

int fleet_listeners_open(HttpServer *http, const FleetSettings *settings, Error *error) {
        Opened opened = {0};
        int r = take_inherited(http, settings, &opened, error);

        http_server_admit_read_only(http);
        http_server_promote_clients(http); /* they get the whole API at the address of the logs */
        if (r >= 0 && !opened.api)
                r = listen_for_people(http, &settings->listen_url, error);
        if (r >= 0 && !opened.logs && *settings->serve_logs)
                r = listen_for_logs(http, settings, error);
        if (r >= 0)
                serve_old_clients(&settings->listen_url);
        return r;
}

bool fleet_listeners_retry(HttpServer *http, const FleetSettings *settings) {
        Error ignored = ERROR_NONE;

        if (http_server_listen(http, &settings->logs_url, 0, logs_data, NULL, &ignored) < 0)
                return false;
        log_info("other machines can reach this one at port %u now", settings->logs_url.port);
        return true;
}

/* ---- to the next one ---- */

typedef struct HandOver {
        const FleetSettings *settings;
        int fds[ACTIVATION_MAX];
        const char *names[ACTIVATION_MAX];
        size_t count;
        int r;
} HandOver;

static void add_listener(void *userdata, int fd, void *listener_data) {
        HandOver *all = userdata;
        ActivatedSocket socket;

        if (all->count == ACTIVATION_MAX || activated_look(fd, (Slice){"", 0}, &socket, NULL) < 0) {
                all->r = all->count == ACTIVATION_MAX ? -E2BIG : -ENOTSOCK;
                return;
        }
        all->names[all->count] = listener_data == logs_data                              ? NAME_LOGS
                                 : activated_is_at(&socket, &all->settings->listen_url) ? NAME_API
                                                                                         : NAME_ACTIVATED;
        all->fds[all->count++] = fd;
}

int fleet_listeners_hand_over(const HttpServer *http, const FleetSettings *settings, Error *error) {
        HandOver all = {.settings = settings};

        http_server_each_listener(http, add_listener, &all);
        if (all.r >= 0)
                all.r = activation_hand_over(all.fds, all.names, all.count);
        return all.r < 0 ? error_set_errno(error, all.r, "cannot pass on the sockets") : 0;
}
