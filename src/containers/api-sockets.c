/* Opens the API's sockets, or takes them over, and leaves them to the next engine. */
#include "containers/api-sockets.h"

#include <assert.h>
#include <errno.h>
#include <fcntl.h>
#include <linux/sockios.h>
#include <sys/ioctl.h>
#include <sys/stat.h>
#include <sys/un.h>
#include <unistd.h>

#include "base/log.h"
#include "daemon/group-socket.h"
#include "daemon/service-manager.h"

#define OWN_NAME "faering-api" /* of the sockets that the engine has made */

enum {
        SOCKET_MODE = 0660,
        OPEN_SOCKET_FILE = SIOCPROTOPRIVATE, /* SIOCUNIXFILE of linux/un.h, which clashes with sys/un.h */
};

static bool is_own(const ActivatedSocket *socket) {
        return str_equals(socket->name, OWN_NAME);
}

static const char *path_of(const ActivatedSocket *socket) {
        return socket->address.ss_family == AF_UNIX ? ((const struct sockaddr_un *)&socket->address)->sun_path : "";
}

/* Someone may have removed the file, or put another program's socket in its place. */
static bool has_its_file(const ActivatedSocket *socket) {
        _cleanup_close_ int file = ioctl(socket->fd, OPEN_SOCKET_FILE);
        struct stat bound, found;

        if (lstat(path_of(socket), &found) < 0 || !S_ISSOCK(found.st_mode))
                return false;
        if (file < 0 || fstat(file, &bound) < 0)
                return true; /* the kernel tells only those with CAP_NET_ADMIN */
        return bound.st_dev == found.st_dev && bound.st_ino == found.st_ino;
}

static const Url *find_url(const ContainersSettings *settings, const ActivatedSocket *socket) {
        for (size_t i = 0; i < settings->n_listen; i++)
                if (activated_is_at(socket, &settings->listen_urls[i]))
                        return &settings->listen_urls[i];
        return NULL;
}

static bool is_held(const Activation *held, const Url *url) {
        for (size_t i = 0; i < held->count; i++)
                if (activated_is_at(&held->items[i], url))
                        return true;
        return false;
}

int api_sockets_init(ApiSockets *sockets, Error *error) {
        int r = activation_take(&sockets->held, error);

        if (r < 0)
                activation_deinit(&sockets->held);
        return r;
}

/* Closes the previous engine's sockets that the settings no longer name, or that clients cannot reach. */
static void drop_outdated(Activation *held, const ContainersSettings *settings) {
        size_t count = 0;

        for (size_t i = 0; i < held->count; i++) {
                const ActivatedSocket *socket = &held->items[i];
                const bool reachable = is_own(socket) && has_its_file(socket);

                if (!is_own(socket) || (reachable && find_url(settings, socket))) {
                        held->items[count++] = *socket;
                        continue;
                }
                if (reachable)
                        (void)unlink(path_of(socket));
                (void)close(socket->fd);
        }
        held->count = count;
}

static int make_own(Activation *held, const Url *url, Error *error) {
        int fd, r;

        if (held->count == ACTIVATION_MAX)
                return error_set(error, -E2BIG, "cannot listen on %s: the engine has %d sockets already", url->host,
                                 ACTIVATION_MAX);
        r = http_server_open_unix(url, SOCKET_MODE, &fd, error);
        if (r < 0)
                return r;
        return activated_look(fd, slice_from(OWN_NAME), &held->items[held->count++], error);
}

static int listen_by_tcp(const ContainersSettings *settings, const Url *url, HttpServer *http, Error *error) {
        char text[URL_TEXT_MAX];
        int r = http_server_listen(http, url, 0, NULL, NULL, error);

        if (r < 0 || url_is_loopback(url) || (url->scheme == URL_HTTPS && containers_verifies_clients(settings)))
                return r;
        url_format(url, text);
        log_warning("whoever reaches %s is root on this machine: --tlsverify lets only clients with a certificate in",
                    text);
        return 0;
}

/* A socket of a socket unit takes the place of the URL that it is at, and is one more otherwise. */
static int serve_held(const ActivatedSocket *socket, const Url *url, HttpServer *http, Error *error) {
        const int fd = fcntl(socket->fd, F_DUPFD_CLOEXEC, ACTIVATION_FIRST_FD);
        Error unshared = ERROR_NONE;
        char at[160];
        int r;

        if (fd < 0)
                return error_set_errno(error, -errno, "cannot serve the socket \"%s\"", socket->name);
        r = http_server_listen_fd(http, fd, url && url->scheme == URL_HTTPS, NULL, error);
        if (r < 0)
                return r;
        if (!is_own(socket)) {
                activated_describe(socket, at, sizeof(at));
                log_info("serving the API on the socket \"%s\" of the service manager, at %s", socket->name, at);
                return 0;
        }
        service_manager_store(OWN_NAME, socket->fd);
        /* As dockerd does. A machine without that group has chosen to leave containers to root. */
        r = group_socket_share_with(path_of(socket), "docker", &unshared);
        if (r < 0 && r != -ENOENT)
                log_warning("%s", unshared.text);
        return 0;
}

int api_sockets_serve(ApiSockets *sockets, const ContainersSettings *settings, HttpServer *http, Error *error) {
        Activation *held = &sockets->held;
        int r;

        service_manager_drop(OWN_NAME);
        drop_outdated(held, settings);
        for (size_t i = 0; i < settings->n_listen; i++) {
                const Url *url = &settings->listen_urls[i];

                if (is_held(held, url))
                        continue;
                r = url->scheme == URL_UNIX ? make_own(held, url, error) : listen_by_tcp(settings, url, http, error);
                if (r == -EADDRINUSE && url == settings->spare_url) { /* Docker may have been installed later */
                        log_info("another program listens at %s, and keeps that socket", url->host);
                        continue;
                }
                if (r < 0)
                        return r;
        }
        for (size_t i = 0; i < held->count; i++) {
                r = serve_held(&held->items[i], find_url(settings, &held->items[i]), http, error);
                if (r < 0)
                        return r;
        }
        return 0;
}

int api_sockets_hand_over(ApiSockets *sockets, int kept) {
        const char *names[ACTIVATION_MAX + 1];
        int fds[ACTIVATION_MAX + 1];
        size_t count = 0;

        assert(sockets->held.count <= ACTIVATION_MAX);
        for (; count < sockets->held.count; count++) {
                names[count] = sockets->held.items[count].name;
                fds[count] = sockets->held.items[count].fd;
        }
        if (kept >= 0) {
                names[count] = ACTIVATION_KEPT;
                fds[count++] = kept;
        }
        /* The next engine stores them again. An earlier version does not, and at its own reload a copy in the store would
         * look like another program that listens. */
        service_manager_drop(OWN_NAME);
        return activation_hand_over(fds, names, count);
}

void api_sockets_refuse(void) {
        service_manager_drop(OWN_NAME);
}

void api_sockets_close(ApiSockets *sockets, bool for_good) {
        for (size_t i = 0; for_good && i < sockets->held.count; i++)
                if (is_own(&sockets->held.items[i]) && has_its_file(&sockets->held.items[i]))
                        (void)unlink(path_of(&sockets->held.items[i]));
        if (for_good)
                api_sockets_refuse();
        activation_deinit(&sockets->held);
}
