/* Requests to the daemons of other machines, by HTTPS. They never go through a proxy. */
#include <errno.h>
#include <stdio.h>
#include <sys/mman.h>

#include "cluster/system-internal.h"
#include "net/http-wait.h"
#include "os/file.h"

#define PORT_PATIENCE (20 * USEC_PER_SEC) /* admitting a machine may have to wait for an election */
#define ANSWER_MAX ((size_t)16 << 20)

Url system_url(const char *host, uint16_t port) {
        Url url = {.scheme = URL_HTTPS, .port = port};

        (void)snprintf(url.host, sizeof(url.host), "%s", host);
        return url;
}

int system_request(TlsContext *tls, const Url *url, const char *path, const char *body, Usec patience, PortAnswer *ret,
                   Error *error) {
        const HttpCallSpec spec = {
                .url = url,
                .method = body ? "POST" : "GET",
                .target = path,
                .headers = body ? "Content-Type: application/json\r\n" : NULL,
                .body = body ? slice_from(body) : (Slice){NULL, 0},
                .connect_timeout = SYSTEM_CONNECT_TIMEOUT,
                .head_timeout = patience,
                .idle_timeout = patience,
                .body_limit = ANSWER_MAX,
        };
        _cleanup_http_answer_ HttpAnswer answer = {0};
        HttpClient *client;
        uv_loop_t loop;
        int r = uv_loop_init(&loop);

        if (r < 0)
                return error_set_errno(error, r, "cannot connect to %s", url->host);
        client = http_client_new(&loop, &(HttpClientConfig){.tls = tls, .server_name = AUTHORITY_VOTER_HOST});
        if (!client) {
                (void)uv_loop_close(&loop);
                return error_set_errno(error, -ENOMEM, "cannot connect to %s", url->host);
        }
        r = http_client_wait(&loop, client, &spec, &answer, error);
        http_client_close(client);
        (void)uv_run(&loop, UV_RUN_DEFAULT);
        (void)uv_loop_close(&loop);
        if (r < 0)
                return r;
        *ret = (PortAnswer){.status = answer.status, .body = take_ptr(answer.body)};
        return 0;
}

int system_call(System *system, const PortCall *call, PortAnswer *ret, Error *error) {
        const Url url = system_url(call->host, call->port);
        TlsSettings settings = {.trust_any_server = !call->authority};
        _cleanup_(tls_context_freep) TlsContext *tls = NULL;
        char path[sizeof("/proc/self/fd/") + U64_DIGITS];
        _cleanup_close_ int fd = -1; /* the context reads its files again while it is used */
        int r;

        (void)system;
        if (call->authority) {
                fd = memfd_create("faering", MFD_CLOEXEC);
                r = fd < 0 ? -errno : file_write_all(fd, slice_from(call->authority));
                if (r < 0)
                        return error_set_errno(error, r, "cannot keep the CA's certificate in memory");
                (void)snprintf(path, sizeof(path), "/proc/self/fd/%d", fd);
                settings.ca_file = path;
        }
        r = tls_context_new(&settings, &tls, error);
        return r < 0 ? r : system_request(tls, &url, call->path, call->body, PORT_PATIENCE, ret, error);
}
