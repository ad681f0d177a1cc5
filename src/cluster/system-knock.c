/* Finds out who reaches whom, with connections that carry no request: knocking, listening for knocks, and a bare TLS handshake. */
#include <errno.h>
#include <openssl/err.h>
#include <openssl/ssl.h>
#include <poll.h>

#include "cluster/system-internal.h"
#include "net/address.h"

enum { BACKLOG = 128 };

CLEANUP_DEFINE(SSL_CTX, SSL_CTX_free)
CLEANUP_DEFINE(SSL, SSL_free)

/* Returns a socket whose connection is under way, or a negative errno. */
static int begin_connection(const char *from, const char *address, uint16_t port) {
        struct sockaddr_storage own, target;
        _cleanup_close_ int fd = -1;

        if (address_parse(address, port, &target) < 0 || (from && address_parse(from, 0, &own) < 0))
                return -EINVAL;
        fd = socket(target.ss_family, SOCK_STREAM | SOCK_NONBLOCK | SOCK_CLOEXEC, 0);
        if (fd < 0)
                return -errno;
        if (from && own.ss_family == target.ss_family && bind(fd, (struct sockaddr *)&own, sizeof(own)) < 0)
                return -errno;
        if (connect(fd, (struct sockaddr *)&target, sizeof(target)) < 0 && errno != EINPROGRESS)
                return -errno;
        return take_fd(fd);
}

static bool is_connected(int fd) {
        int failure = 0;
        socklen_t length = sizeof(failure);

        return getsockopt(fd, SOL_SOCKET, SO_ERROR, &failure, &length) == 0 && failure == 0;
}

/* Whether something has happened at one of the sockets before `end`. */
static bool wait_until(struct pollfd *sockets, size_t count, Usec end) {
        for (Usec now = clock_monotonic(); now < end; now = clock_monotonic()) {
                int r = poll(sockets, count, (int)((end - now) / USEC_PER_MSEC));

                if (r >= 0 || errno != EINTR)
                        return r > 0;
        }
        return false;
}

void system_knock(System *system, const char *from, Knock *knocks, size_t count) {
        _cleanup_free_ struct pollfd *sockets = calloc(count + 1, sizeof(*sockets));
        Usec end = clock_monotonic() + SYSTEM_CONNECT_TIMEOUT;
        size_t waiting = 0;

        (void)system;
        for (size_t i = 0; i < count; i++)
                knocks[i].is_open = false;
        if (!sockets)
                return;
        for (size_t i = 0; i < count; i++) {
                sockets[i] = (struct pollfd){.fd = begin_connection(from, knocks[i].address, knocks[i].port),
                                             .events = POLLOUT};
                waiting += sockets[i].fd >= 0; /* poll() skips the others */
        }
        while (waiting > 0 && wait_until(sockets, count, end))
                for (size_t i = 0; i < count; i++) {
                        if (!sockets[i].revents)
                                continue;
                        knocks[i].is_open = is_connected(sockets[i].fd);
                        (void)close(take_fd(sockets[i].fd));
                        waiting--;
                }
        for (size_t i = 0; i < count; i++)
                cleanup_close(&sockets[i].fd);
}

/* Returns the socket, or a negative errno. */
static int listen_at(const char *address, uint16_t port) {
        struct sockaddr_storage own;
        _cleanup_close_ int fd = -1;
        const int yes = 1, no = 0;

        if (address_parse(address, port, &own) < 0)
                return -EINVAL;
        fd = socket(own.ss_family, SOCK_STREAM | SOCK_NONBLOCK | SOCK_CLOEXEC, 0);
        if (fd < 0 || setsockopt(fd, SOL_SOCKET, SO_REUSEADDR, &yes, sizeof(yes)) < 0)
                return -errno;
        if (own.ss_family == AF_INET6 && setsockopt(fd, IPPROTO_IPV6, IPV6_V6ONLY, &no, sizeof(no)) < 0)
                return -errno;
        if (bind(fd, (struct sockaddr *)&own, sizeof(own)) < 0 || listen(fd, BACKLOG) < 0)
                return -errno;
        return take_fd(fd);
}

int system_listen(System *system, const char *address, uint16_t port) {
        int fd;

        if (system->listener_count == SYSTEM_LISTENERS_MAX)
                return -EMFILE;
        fd = listen_at(address ?: "::", port);
        if (!address && (fd == -EAFNOSUPPORT || fd == -EADDRNOTAVAIL))
                fd = listen_at("0.0.0.0", port);
        if (fd < 0)
                return fd;
        system->listeners[system->listener_count++] = fd;
        return 0;
}

/* Takes no more than can have been waiting, so that a flood does not hold the caller. */
static int hear_knocks_at(int listener, StringList *addresses) {
        for (size_t i = 0; i <= BACKLOG; i++) {
                struct sockaddr_storage caller = {0};
                socklen_t length = sizeof(caller);
                _cleanup_close_ int fd = accept4(listener, (struct sockaddr *)&caller, &length, SOCK_CLOEXEC);
                char text[MACHINE_ADDRESS_MAX];

                if (fd < 0 && errno == EAGAIN)
                        break;
                if (fd < 0 || system_format_address(&caller, text) < 0 || string_list_contains(addresses, text))
                        continue;
                if (string_list_add(addresses, text) < 0)
                        return -ENOMEM;
        }
        return 0;
}

int system_hear_knocks(System *system, StringList *addresses) {
        for (size_t i = 0; i < system->listener_count; i++) {
                int r = hear_knocks_at(system->listeners[i], addresses);

                if (r < 0)
                        return r;
        }
        return 0;
}

void system_stop_listening(System *system) {
        while (system->listener_count > 0)
                (void)close(system->listeners[--system->listener_count]);
}

static bool shake_hands(SSL *connection, int fd, Usec end) {
        struct pollfd socket = {.fd = fd, .events = POLLOUT};

        if (!wait_until(&socket, 1, end) || !is_connected(fd))
                return false;
        for (int r = SSL_connect(connection); r != 1; r = SSL_connect(connection)) {
                int reason = SSL_get_error(connection, r);

                socket.events = reason == SSL_ERROR_WANT_READ ? POLLIN : POLLOUT;
                if ((reason != SSL_ERROR_WANT_READ && reason != SSL_ERROR_WANT_WRITE) || !wait_until(&socket, 1, end))
                        return false;
        }
        return true;
}

/* The port demands a client's certificate, and this side may have none. But with TLS 1.3 the server has proved that it has its
 * key before it looks at the client. */
bool system_runs_with_key(System *system, const char *address, const char *key_digest) {
        _cleanup_close_ int fd = begin_connection(NULL, address, FLEET_PORT);
        _cleanup_(SSL_CTX_freep) SSL_CTX *context = fd >= 0 ? SSL_CTX_new(TLS_client_method()) : NULL;
        _cleanup_(SSL_freep) SSL *connection = context ? SSL_new(context) : NULL;
        char shown[TLS_KEY_DIGEST_MAX];
        bool same;

        (void)system;
        ERR_clear_error();
        same = connection && SSL_set_fd(connection, fd) == 1 &&
               shake_hands(connection, fd, clock_monotonic() + SYSTEM_CONNECT_TIMEOUT) &&
               SSL_get0_peer_certificate(connection) && tls_key_digest(SSL_get0_peer_certificate(connection), shown) &&
               str_equals(shown, key_digest);
        ERR_clear_error();
        return same;
}
