/* Blocking requests to Docker's API. Sending and receiving are apart, so that several containers pause at once. */
#include <errno.h>
#include <poll.h>
#include <stdio.h>
#include <sys/socket.h>

#include "base/json.h"
#include "data/copier/pause-internal.h"
#include "fleet/agent/local/local-containers.h"
#include "net/http-parse.h"
#include "os/unix-socket.h"

enum { HEAD_MAX = 16384, BODY_MAX = 64 << 20, PIECE = 16384 };

CLEANUP_DEFINE(HttpParser, http_parser_free)

bool pause_await(int fd, Usec deadline) {
        for (;;) {
                Usec now = clock_monotonic(), left = deadline > now ? deadline - now : 0;
                struct timespec time = {(time_t)(left / USEC_PER_SEC), (long)(left % USEC_PER_SEC * 1000)};
                int n = ppoll(&(struct pollfd){.fd = fd, .events = POLLIN}, 1, &time, NULL);

                if (n >= 0 || errno != EINTR)
                        return n > 0;
        }
}

const char *pause_engine_find(pid_t *ret_pid) {
        static const char *const sockets[] = {OWN_SOCKET, DOCKER_SOCKET};

        for (size_t i = 0; i < ARRAY_SIZE(sockets); i++) {
                _cleanup_close_ int fd = unix_socket_connect(sockets[i]);
                struct ucred peer = {0};

                if (fd < 0 && fd != -EAGAIN)
                        continue;
                if (fd >= 0)
                        (void)getsockopt(fd, SOL_SOCKET, SO_PEERCRED, &peer, &(socklen_t){sizeof(peer)});
                *ret_pid = peer.pid;
                return sockets[i];
        }
        return NULL;
}

int pause_engine_send(const char *socket, const char *method, const char *target) {
        _cleanup_free_ char *text = str_printf(
                "%s %s HTTP/1.1\r\nHost: engine\r\nContent-Length: 0\r\nConnection: close\r\n\r\n", method, target);
        _cleanup_close_ int fd = text ? unix_socket_connect(socket) : -ENOMEM;

        if (fd < 0)
                return fd;
        if (send(fd, text, strlen(text), MSG_NOSIGNAL) != (ssize_t)strlen(text))
                return -ECONNRESET;
        return take_fd(fd);
}

void engine_answer_deinit(EngineAnswer *answer) {
        json_decref(answer->body);
        *answer = (EngineAnswer){0};
}

const char *engine_answer_message(const EngineAnswer *answer) {
        return json_text(answer->body, "message");
}

/* 1 when the message is complete. */
static int feed(HttpParser *parser, const char *bytes, size_t length, Buffer *body) {
        while (length > 0) {
                HttpParseEvent event;
                size_t used;
                int r = http_parser_feed(parser, bytes, length, &used, &event);

                if (r < 0)
                        return r;
                if (event == HTTP_PARSE_MESSAGE)
                        return 1;
                if (event == HTTP_PARSE_BODY)
                        (void)buffer_append(body, http_parser_piece(parser).data, http_parser_piece(parser).length);
                bytes += used;
                length -= used;
        }
        return 0;
}

int pause_engine_receive(int *fd, Usec deadline, EngineAnswer *ret) {
        _cleanup_(http_parser_freep) HttpParser *parser = http_parser_new(HTTP_PARSE_RESPONSE, HEAD_MAX);
        _cleanup_buffer_ Buffer body = BUFFER_INIT_LIMIT(BODY_MAX);
        _cleanup_close_ int connection = -1;
        int r = 0;

        if (!pause_await(*fd, deadline))
                return -ETIMEDOUT;
        connection = take_fd(*fd);
        if (!parser)
                return -ENOMEM;
        while (r == 0) {
                char bytes[PIECE];
                ssize_t n = pause_await(connection, deadline) ? read(connection, bytes, sizeof(bytes)) : -1;

                r = n > 0 ? feed(parser, bytes, (size_t)n, &body) : -ECONNRESET;
        }
        if (r < 0 || buffer_failed(&body))
                return r < 0 ? r : buffer_failed(&body);
        *ret = (EngineAnswer){http_parser_status(parser),
                              json_loadb(buffer_text(&body).data, buffer_length(&body), JSON_ALLOW_NUL, NULL)};
        return 0;
}

int pause_engine_get(const char *socket, const char *target, Usec deadline, EngineAnswer *ret) {
        _cleanup_close_ int fd = pause_engine_send(socket, "GET", target);

        return fd < 0 ? fd : pause_engine_receive(&fd, deadline, ret);
}

int pause_engine_list(const char *socket, Usec deadline, EngineAnswer *ret, Error *error) {
        const int r = pause_engine_get(socket, "/containers/json", deadline, ret);

        if (r < 0)
                return error_set_errno(error, r, "the container engine at %s does not answer", socket);
        if (ret->status != 200 || !json_is_array(ret->body))
                return error_set(error, -EIO, "cannot list the containers at %s: status %u. %s", socket, ret->status,
                                 engine_answer_message(ret));
        return 0;
}
