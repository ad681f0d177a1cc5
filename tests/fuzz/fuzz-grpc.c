/* What comes on a connection of gRPC: HTTP/2 as a client may send it, and the messages in it. */
#include <assert.h>
#include <sys/socket.h>

#include "base/protobuf.h"
#include "net/grpc/connection.h"
#include "net/grpc/frame.h"

int LLVMFuzzerTestOneInput(const uint8_t *bytes, size_t length);

static void read_fields(Slice rest) {
        ProtoField field;
        Slice key, value;

        while (proto_next(&rest, &field) > 0)
                if (field.is_bytes)
                        (void)proto_read_pair(field.bytes, &key, &value);
}

static void on_message(GrpcCall *call, Slice message) {
        read_fields(message);
        grpc_answer(call, message);
}

static void on_closed(GrpcCall *call, GrpcStatus status, const char *text) {
        (void)call;
        (void)status;
        assert(text);
}

static void on_called(void *userdata, GrpcCall *call) {
        static const GrpcCallEvents events = {.message = on_message, .closed = on_closed};

        (void)userdata;
        call->events = &events;
}

static void on_connection_closed(void *userdata) {
        *(bool *)userdata = true;
}

int LLVMFuzzerTestOneInput(const uint8_t *bytes, size_t length) {
        static const GrpcConnectionEvents events = {.called = on_called, .closed = on_connection_closed};
        static const char preface[] = "PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n\0\0\0\4\0\0\0\0\0";
        _cleanup_buffer_ Buffer input = BUFFER_INIT;
        Stream *stream = calloc(1, sizeof(*stream));
        GrpcConnection *connection;
        bool closed = false;
        uv_loop_t loop;
        int ends[2];

        read_fields((Slice){(const char *)bytes, length});
        if (!stream || uv_loop_init(&loop) < 0 ||
            socketpair(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC | SOCK_NONBLOCK, 0, ends) < 0)
                abort();
        (void)buffer_append(&input, preface, sizeof(preface) - 1);
        (void)buffer_append(&input, bytes, length);
        if (stream_take(stream, &loop, ends[0], NULL, NULL) < 0 ||
            grpc_connection_new(stream, buffer_slice(&input), false, &events, &closed, &connection) < 0)
                abort();
        grpc_connection_close(connection);
        while (!closed)
                (void)uv_run(&loop, UV_RUN_ONCE);
        (void)uv_run(&loop, UV_RUN_DEFAULT);
        assert(uv_loop_close(&loop) == 0);
        (void)close(ends[1]);
        return 0;
}
