/*
 * Shares the loop's time and the server's connections, for a server with HttpServerOps.may_wait. Requests that may wait
 * get a few milliseconds of each turn, in the order of their arrival, and the rest of their bytes stay in the kernel. So
 * a turn stays short however many of them there are. Nobody is asked or delayed while the turns are short anyway.
 *
 * The handler of a huge body takes far more than that share in one piece, so only one of those is read at a time.
 */
#include "net/http-server-internal.h"

#define INPUT_SHARE (5 * USEC_PER_MSEC)
#define OUTPUT_SHARE (100 * USEC_PER_MSEC) /* a streamed answer that waits may lose its client, so this is long */

static void on_next_turn(uv_idle_t *idle) {
        HttpServer *server = idle->data;

        if (list_is_empty(&server->waiting)) {
                (void)uv_idle_stop(idle);
                return;
        }
        server->turn_began = clock_monotonic();
        do {
                server->in_turn = container_of(server->waiting.next, HttpConnection, turn_link);
                list_unlink(&server->in_turn->turn_link);
                http_connection_take_turn(server->in_turn);
        } while (!list_is_empty(&server->waiting) && clock_monotonic() < server->turn_began + INPUT_SHARE);
        server->in_turn = NULL;
}

static void begin_turn(HttpServer *server) {
        if (uv_is_active((uv_handle_t *)&server->turn))
                return;
        server->turn_began = clock_monotonic();
        (void)uv_idle_start(&server->turn, on_next_turn);
}

static bool defer(HttpConnection *connection, Usec share) {
        HttpServer *server = connection->server;

        if (!server->ops->may_wait || server->closing)
                return false;
        if (list_is_linked(&connection->turn_link))
                return true;
        if (server->in_turn == connection) { /* it makes at least one step */
                server->in_turn = NULL;
                return false;
        }
        begin_turn(server);
        if (clock_monotonic() < server->turn_began + share || !server->ops->may_wait(&connection->request))
                return false;
        list_append(&server->waiting, &connection->turn_link);
        return true;
}

bool http_connection_defer_input(HttpConnection *connection) {
        HttpServer *server = connection->server;

        if (connection->request.body_received <= HTTP_BODY_HUGE || server->with_huge == connection ||
            !server->ops->may_wait || !server->ops->may_wait(&connection->request))
                return defer(connection, INPUT_SHARE);
        if (!server->with_huge) {
                server->with_huge = connection;
                return false;
        }
        http_server_set_timeout(server, connection, TIMEOUT_NONE);
        list_append(&server->waiting_huge, &connection->turn_link);
        return true;
}

void http_connection_end_turn(HttpConnection *connection) {
        HttpServer *server = connection->server;

        list_unlink(&connection->turn_link);
        if (server->with_huge != connection)
                return;
        server->with_huge = NULL;
        if (list_is_empty(&server->waiting_huge) || server->closing)
                return;
        server->with_huge = container_of(server->waiting_huge.next, HttpConnection, turn_link);
        list_unlink(&server->with_huge->turn_link);
        list_append(&server->waiting, &server->with_huge->turn_link);
        http_server_set_timeout(server, server->with_huge, TIMEOUT_BODY);
        begin_turn(server);
}

bool http_request_defer_output(HttpRequest *request) {
        return defer(container_of(request, HttpConnection, request), OUTPUT_SHARE);
}

bool http_server_make_room(HttpServer *server) {
        if (!server->ops->may_wait)
                return false;
        list_foreach (&server->connections, node) {
                HttpConnection *connection = container_of(node, HttpConnection, link);
                const bool is_known = connection->served && connection->state != CONNECTION_HEAD;

                if (connection->stream->closing || (is_known && !server->ops->may_wait(&connection->request)))
                        continue;
                http_connection_close(connection);
                return true;
        }
        return false;
}
