#include "containers/buildkit/progress.h"

#include "base/clock.h"
#include "base/protobuf.h"
#include "net/grpc/frame.h"

enum { KEPT_MAX = 1024 * 1024, OUTPUT_PIECE = 256 * 1024 };

/* Numbers of the fields of moby.buildkit.v1.StatusResponse. */
enum { STATUS_VERTEX = 1, STATUS_PART = 2, STATUS_OUTPUT = 3, STATUS_WARNING = 4 };

void progress_deinit(Progress *progress) {
        buffer_deinit(&progress->kept);
        free(progress->name);
}

static void tell(Progress *progress, unsigned field, const Buffer *part) {
        _cleanup_buffer_ Buffer message = BUFFER_INIT;

        proto_add_bytes(&message, field, buffer_slice(part));
        if (buffer_failed(part) < 0 || buffer_failed(&message) < 0)
                return;
        if (progress->client)
                (void)grpc_send(progress->client, buffer_slice(&message));
        else if (buffer_length(&progress->kept) < KEPT_MAX)
                (void)grpc_frame_append(&progress->kept, buffer_slice(&message));
}

void progress_attach(Progress *progress, GrpcCall *call) {
        Slice message;

        progress->client = call;
        while (grpc_frame_next(&progress->kept, &message) > 0) {
                (void)grpc_send(call, message);
                grpc_frame_done(&progress->kept, message);
        }
        buffer_deinit(&progress->kept);
}

static void send_vertex(Progress *progress, bool ended, const char *failure) {
        _cleanup_buffer_ Buffer vertex = BUFFER_INIT;

        proto_add_text(&vertex, 1, progress->digest);
        proto_add_text(&vertex, 3, progress->name);
        proto_add_number(&vertex, 4, progress->cached);
        proto_add_time(&vertex, 5, progress->started);
        if (ended)
                proto_add_time(&vertex, 6, clock_wall());
        proto_add_text(&vertex, 7, failure);
        tell(progress, STATUS_VERTEX, &vertex);
}

void progress_begin(Progress *progress, char *name) {
        _cleanup_buffer_ Buffer seed = BUFFER_INIT;

        progress_end(progress, "");
        (void)buffer_printf(&seed, "%s %u", progress->build, ++progress->steps);
        if (digest_of(buffer_slice(&seed), progress->digest) < 0) {
                free(name);
                return;
        }
        progress->name = name;
        progress->cached = false;
        progress->started = clock_wall();
        if (name)
                send_vertex(progress, false, "");
}

void progress_end(Progress *progress, const char *failure) {
        if (!progress->name)
                return;
        send_vertex(progress, true, failure);
        free(progress->name);
        progress->name = NULL;
}

void progress_output(Progress *progress, bool is_error, Slice text) {
        while (progress->name && text.length > 0) {
                _cleanup_buffer_ Buffer log = BUFFER_INIT;
                size_t length = min_of(text.length, (size_t)OUTPUT_PIECE);

                proto_add_text(&log, 1, progress->digest);
                proto_add_time(&log, 2, clock_wall());
                proto_add_number(&log, 3, is_error ? 2 : 1);
                proto_add_bytes(&log, 4, (Slice){text.data, length});
                tell(progress, STATUS_OUTPUT, &log);
                text = (Slice){text.data + length, text.length - length};
        }
}

void progress_warn(Progress *progress, const char *text) {
        _cleanup_buffer_ Buffer warning = BUFFER_INIT;

        proto_add_text(&warning, 1, progress->digest);
        proto_add_number(&warning, 2, 1);
        proto_add_text(&warning, 3, text);
        tell(progress, STATUS_WARNING, &warning);
}

void progress_part(Progress *progress, const char *name, uint64_t current, uint64_t total, bool ended) {
        _cleanup_buffer_ Buffer part = BUFFER_INIT;
        WallUsec now = clock_wall();

        if (!progress->name)
                return;
        proto_add_text(&part, 1, name);
        proto_add_text(&part, 2, progress->digest);
        proto_add_text(&part, 3, name);
        proto_add_number(&part, 4, current);
        proto_add_number(&part, 5, total);
        proto_add_time(&part, 6, now);
        proto_add_time(&part, 7, progress->started);
        if (ended)
                proto_add_time(&part, 8, now);
        tell(progress, STATUS_PART, &part);
}
