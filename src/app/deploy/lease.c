/*
 * The key runs out after 30 s. A child process renews it, because the command itself blocks while it asks the user or
 * reads files. That process also removes the key as soon as the command has ended, in whichever way.
 */
#include "app/deploy/lease.h"

#include <errno.h>
#include <fcntl.h>
#include <poll.h>
#include <signal.h>
#include <sys/socket.h>
#include <sys/wait.h>
#include <unistd.h>

enum { ANSWER_SEC = 5 };

char *lease_target(const Lease *lease) {
        _cleanup_buffer_ Buffer target = BUFFER_INIT;

        (void)buffer_printf(&target, LEASES "%s?value=", lease->name);
        (void)url_encode(&target, URL_SEGMENT, slice_from(lease->holder));
        return buffer_steal_string(&target, NULL);
}

static void renew(const FleetClient *fleet, const Lease *lease, int socket) {
        static const int ignored[] = {SIGINT, SIGTERM, SIGHUP, SIGQUIT};
        HttpCallSpec spec = {.url = &fleet->endpoint,
                             .target = lease_target(lease),
                             .body = slice_from(lease->holder),
                             .head_timeout = ANSWER_SEC * USEC_PER_SEC};
        HttpClient *http;
        uv_loop_t loop;
        bool ends = false;

        for (size_t i = 0; i < ARRAY_SIZE(ignored); i++)
                (void)signal(ignored[i], SIG_IGN);
        for (int fd = 0; fd <= STDERR_FILENO; fd++) /* whoever reads the command's output must see its end */
                (void)dup2(open("/dev/null", O_RDWR | O_CLOEXEC), fd);
        http = spec.target && uv_loop_init(&loop) == 0 ? http_client_new(&loop, http_client_config(fleet->http)) : NULL;
        while (http && !ends) {
                _cleanup_json_answer_ JsonAnswer answer = {0};
                Error error;

                ends = poll(&(struct pollfd){.fd = socket, .events = POLLIN}, 1, LEASE_RENEWAL / USEC_PER_MSEC) > 0;
                spec.method = ends ? "DELETE" : "PUT";
                ends |= json_call(&loop, http, &spec, &answer, &error) == 0 && answer.status == 409;
        }
        _exit(0);
}

int lease_keep(const FleetClient *fleet, const char *name, const char *holder, Lease *lease, Error *error) {
        int ends[2], r;

        *lease = (Lease){.name = strdup(name), .holder = strdup(holder), .socket = -1};
        if (!lease->name || !lease->holder)
                return error_set(error, -ENOMEM, "out of memory");
        if (socketpair(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC, 0, ends) < 0)
                return error_set_errno(error, -errno, "cannot start the process that renews the lock");
        lease->renewer = fork();
        if (lease->renewer == 0) {
                (void)close(ends[1]);
                renew(fleet, lease, ends[0]);
        }
        r = lease->renewer < 0 ? error_set_errno(error, -errno, "cannot start the process that renews the lock") : 0;
        (void)close(ends[0]);
        lease->socket = ends[1];
        return r;
}

/* Later children have inherited the socket, so closing it alone would tell the renewer nothing. */
void lease_end(Lease *lease) {
        if (lease->holder && lease->socket >= 0) {
                (void)shutdown(lease->socket, SHUT_WR);
                (void)close(lease->socket);
        }
        if (lease->renewer > 0)
                (void)waitpid(lease->renewer, NULL, 0);
        free(lease->name);
        free(lease->holder);
        *lease = (Lease){0};
}
