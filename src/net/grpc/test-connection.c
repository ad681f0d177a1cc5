/* Both sides of a connection on one loop. */
#include "net/grpc/connection.h"

#include <setjmp.h>
#include <stdarg.h>

#include <cmocka.h>
#include <sys/socket.h>

typedef struct Bench {
        uv_loop_t loop;
        GrpcConnection *server, *client;
        GrpcCall *call; /* as the server has it */
        size_t received, closed, connections_closed;
        Buffer answer;
        GrpcStatus status;
        char text[160];
        bool hold; /* the server does not answer */
} Bench;

static void on_server_message(GrpcCall *call, Slice message) {
        Bench *bench = call->userdata;

        bench->received += message.length;
        if (str_equals(call->path, "/a.B/Echo") && !bench->hold)
                assert_int_equal(grpc_send(call, message), 0);
}

static void on_server_end(GrpcCall *call) {
        const Bench *bench = call->userdata;

        if (bench->hold)
                return;
        if (str_equals(call->path, "/a.B/Echo"))
                grpc_finish(call, GRPC_OK, "", (Slice){NULL, 0});
        else
                grpc_finish(call, GRPC_NOT_FOUND, grpc_header(call, "name") ?: "", (Slice){NULL, 0});
}

static void on_server_closed(GrpcCall *call, GrpcStatus status, const char *text) {
        Bench *bench = call->userdata;

        (void)status;
        (void)text;
        bench->call = NULL;
        bench->closed++;
}

static void on_called(void *userdata, GrpcCall *call) {
        static const GrpcCallEvents events = {
                .message = on_server_message, .input_end = on_server_end, .closed = on_server_closed};
        Bench *bench = userdata;

        bench->call = call;
        call->events = &events;
        call->userdata = bench;
        if (str_equals(call->path, "/a.B/Small"))
                call->message_max = 4;
}

static void on_answer(GrpcCall *call, Slice message) {
        Bench *bench = call->userdata;

        (void)buffer_append(&bench->answer, message.data, message.length);
}

static void on_client_closed(GrpcCall *call, GrpcStatus status, const char *text) {
        Bench *bench = call->userdata;

        bench->status = status;
        (void)snprintf(bench->text, sizeof(bench->text), "%s", text);
        bench->closed++;
}

static void on_connection_closed(void *userdata) {
        ((Bench *)userdata)->connections_closed++;
}

static const GrpcCallEvents client_events = {.message = on_answer, .closed = on_client_closed};

static int set_up(void **state) {
        static const GrpcConnectionEvents serves = {.called = on_called, .closed = on_connection_closed},
                                          calls = {.closed = on_connection_closed};
        Bench *bench = calloc(1, sizeof(*bench));
        int ends[2];

        assert_int_equal(uv_loop_init(&bench->loop), 0);
        assert_int_equal(socketpair(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC | SOCK_NONBLOCK, 0, ends), 0);
        for (int i = 0; i < 2; i++) {
                Stream *stream = calloc(1, sizeof(*stream));

                assert_int_equal(stream_take(stream, &bench->loop, ends[i], NULL, NULL), 0);
                assert_int_equal(grpc_connection_new(stream, (Slice){"", 0}, i, i ? &calls : &serves, bench,
                                                     i ? &bench->client : &bench->server),
                                 0);
        }
        *state = bench;
        return 0;
}

static int tear_down(void **state) {
        Bench *bench = *state;

        if (bench->connections_closed == 0)
                grpc_connection_close(bench->client);
        while (bench->connections_closed < 2)
                (void)uv_run(&bench->loop, UV_RUN_ONCE);
        (void)uv_run(&bench->loop, UV_RUN_DEFAULT);
        assert_int_equal(uv_loop_close(&bench->loop), 0);
        buffer_deinit(&bench->answer);
        free(bench);
        return 0;
}

static void run_until_closed(Bench *bench, size_t n) {
        while (bench->closed < n)
                (void)uv_run(&bench->loop, UV_RUN_ONCE);
}

/* More than the windows of both sides let through at once. */
static void test_long_messages_travel_both_ways(void **state) {
        Bench *bench = *state;
        size_t length = 3 * 1024 * 1024;
        _cleanup_free_ char *bytes = malloc(length);
        GrpcCall *call = grpc_call(bench->client, "/a.B/Echo", NULL, &client_events, bench);

        memset(bytes, 'x', length);
        assert_non_null(call);
        assert_int_equal(grpc_send(call, (Slice){bytes, length}), 0);
        assert_int_equal(grpc_send(call, slice_from("end")), 0);
        grpc_end(call);
        run_until_closed(bench, 2);
        assert_int_equal(bench->status, GRPC_OK);
        assert_int_equal(buffer_length(&bench->answer), length + 3);
        assert_memory_equal(buffer_data(&bench->answer) + length - 1, "xend", 4);
}

static void test_a_status_has_its_text(void **state) {
        static char name[] = "name", value[] = "no \"ü\" here";
        static char *items[] = {name, value, NULL};
        const StringList headers = {.items = items, .length = 2};
        Bench *bench = *state;
        GrpcCall *call = grpc_call(bench->client, "/a.B/Find", &headers, &client_events, bench);

        grpc_end(call);
        run_until_closed(bench, 2);
        assert_int_equal(bench->status, GRPC_NOT_FOUND);
        assert_string_equal(bench->text, value);
}

static void test_a_message_over_the_limit_of_its_method_is_refused(void **state) {
        Bench *bench = *state;
        GrpcCall *call = grpc_call(bench->client, "/a.B/Small", NULL, &client_events, bench);

        assert_int_equal(grpc_send(call, slice_from("four")), 0);
        assert_int_equal(grpc_send(call, slice_from("seven")), 0);
        grpc_end(call);
        run_until_closed(bench, 2);
        assert_int_equal(bench->received, 4);
        assert_int_equal(bench->status, GRPC_RESOURCE_EXHAUSTED);
        assert_string_equal(bench->text, "the request for /a.B/Small is too large: a message may have at most 4 bytes");
}

static void test_a_call_can_be_broken_off(void **state) {
        Bench *bench = *state;
        GrpcCall *call = grpc_call(bench->client, "/a.B/Echo", NULL, &client_events, bench);

        bench->hold = true;
        assert_int_equal(grpc_send(call, slice_from("one")), 0);
        while (bench->received == 0)
                (void)uv_run(&bench->loop, UV_RUN_ONCE);
        grpc_cancel(call);
        run_until_closed(bench, 2);
        assert_int_equal(bench->status, GRPC_CANCELLED);
}

static void test_calls_end_with_their_connection(void **state) {
        Bench *bench = *state;

        bench->hold = true;
        assert_non_null(grpc_call(bench->client, "/a.B/Echo", NULL, &client_events, bench));
        while (!bench->call)
                (void)uv_run(&bench->loop, UV_RUN_ONCE);
        grpc_connection_close(bench->server);
        assert_null(grpc_call(bench->server, "/a.B/Echo", NULL, &client_events, bench));
        run_until_closed(bench, 2);
        assert_int_equal(bench->status, GRPC_CANCELLED);
}

int main(void) {
        const struct CMUnitTest tests[] = {
                cmocka_unit_test_setup_teardown(test_long_messages_travel_both_ways, set_up, tear_down),
                cmocka_unit_test_setup_teardown(test_a_status_has_its_text, set_up, tear_down),
                cmocka_unit_test_setup_teardown(test_a_message_over_the_limit_of_its_method_is_refused, set_up,
                                                tear_down),
                cmocka_unit_test_setup_teardown(test_a_call_can_be_broken_off, set_up, tear_down),
                cmocka_unit_test_setup_teardown(test_calls_end_with_their_connection, set_up, tear_down),
        };

        return cmocka_run_group_tests(tests, NULL, NULL);
}
