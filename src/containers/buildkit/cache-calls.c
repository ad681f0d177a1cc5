/* The calls DiskUsage and Prune of moby.buildkit.v1.Control. Both answer with records of the build cache. */
#include "containers/buildkit/cache-calls.h"

#include <errno.h>

#include "base/protobuf.h"
#include "containers/build/prune.h"

/* Fields of both requests. */
enum {
        FIELD_FILTER = 1,
        FIELD_ALL = 2,
        FIELD_KEEP_NANOSECONDS = 3,
        FIELD_KEEP_BYTES = 4,
        FIELD_MAX_BYTES = 5,
        FIELD_FREE_BYTES = 6
};

typedef struct CacheCall {
        GrpcCall *call; /* NULL: it is over */
        bool prunes;
        unsigned kinds; /* see CachePolicy */
} CacheCall;

/* Filters come as "type==regular", several of them joined by commas. */
static int read_filter(Slice text, CachePolicy *policy, Error *error) {
        Slice part;

        while (text.length > 0 && slice_split(&text, ',', &part)) {
                _cleanup_free_ char *filter = slice_dup(part);
                int r;

                if (!filter)
                        return -ENOMEM;
                if (!str_starts_with(filter, "type=="))
                        return error_set(error, -EINVAL,
                                         "not supported by this engine: the filter %.64s. It has until and type",
                                         filter);
                r = cache_policy_add_type(policy, filter + strlen("type=="), error);
                if (r < 0)
                        return r;
        }
        return 0;
}

static int read_policy(Slice message, CachePolicy *ret, Error *error) {
        uint64_t numbers[FIELD_FREE_BYTES + 1] = {0}, age;
        Slice rest = message;
        ProtoField field;

        while (proto_next(&rest, &field) > 0)
                if (!field.is_bytes && field.number < ARRAY_SIZE(numbers))
                        numbers[field.number] = field.value;
        if (numbers[FIELD_FREE_BYTES] > 0)
                return error_set(error, -EINVAL, "not supported by this engine: --min-free-space");
        age = numbers[FIELD_KEEP_NANOSECONDS] / 1000;
        *ret = cache_policy_of_prune(numbers[FIELD_ALL], age > 0 ? clock_wall() - (WallUsec)age : INT64_MAX,
                                     max_of(numbers[FIELD_KEEP_BYTES], numbers[FIELD_MAX_BYTES]));
        while (proto_next(&message, &field) > 0) {
                int r = field.is_bytes && field.number == FIELD_FILTER ? read_filter(field.bytes, ret, error) : 0;

                if (r < 0)
                        return r;
        }
        return 0;
}

/* moby.buildkit.v1.UsageRecord */
static void write_record(const CacheRecord *record, Buffer *to) {
        proto_add_text(to, 1, record->id);
        proto_add_number(to, 2, record->kind != CACHE_LAYER);
        proto_add_number(to, 3, record->in_use);
        proto_add_number(to, 4, record->size);
        proto_add_time(to, 6, record->created);
        proto_add_time(to, 7, record->used);
        proto_add_number(to, 8, record->uses);
        proto_add_text(to, 9, record->description);
        proto_add_text(to, 10, cache_kind_name(record->kind));
        proto_add_number(to, 11, record->shared);
}

/* A prune sends each record that has gone as a message. The usage is one message with all records. */
static void answer(const CacheCall *one, const CacheRecords *records) {
        _cleanup_buffer_ Buffer all = BUFFER_INIT;

        for (size_t i = 0; i < records->length; i++) {
                const CacheRecord *record = &records->items[i];
                _cleanup_buffer_ Buffer message = BUFFER_INIT;

                write_record(record, &message);
                if (record->goes && one->call)
                        (void)grpc_send(one->call, buffer_slice(&message));
                if (!one->kinds || one->kinds >> record->kind & 1)
                        proto_add_bytes(&all, 1, buffer_slice(&message));
        }
        if (!one->prunes && one->call)
                (void)grpc_send(one->call, buffer_slice(&all));
}

static void on_done(void *userdata, int r, const Error *error, const CacheRecords *records) {
        _cleanup_free_ CacheCall *one = userdata;

        if (r >= 0)
                answer(one, records);
        if (!one->call)
                return;
        one->call->userdata = NULL;
        grpc_finish(one->call, r < 0 ? GRPC_UNKNOWN : GRPC_OK, r < 0 && !error->text[0] ? strerror(-r) : error->text,
                    (Slice){NULL, 0});
}

static void on_closed(GrpcCall *call, GrpcStatus status, const char *text) {
        CacheCall *one = call->userdata;

        (void)status;
        (void)text;
        if (one)
                one->call = NULL;
}

static void on_more(GrpcCall *call, Slice message) {
        (void)call; /* one was all that there is to say */
        (void)message;
}

static void start(Engine *engine, GrpcCall *call, Slice message, bool prunes) {
        static const GrpcCallEvents events = {.message = on_more, .closed = on_closed};
        CacheCall *one = calloc(1, sizeof(*one));
        Error error = ERROR_NONE;
        CachePolicy policy = {0};
        int r;

        if (!one) {
                grpc_finish(call, GRPC_INTERNAL, "out of memory", (Slice){NULL, 0});
                return;
        }
        r = read_policy(message, &policy, &error);
        *one = (CacheCall){.call = call, .prunes = prunes, .kinds = policy.kinds};
        call->events = &events;
        call->userdata = one;
        if (r >= 0)
                r = build_cache_start(engine, prunes ? &policy : NULL, on_done, one, &error);
        if (r < 0)
                on_done(one, r, &error, NULL);
}

void buildkit_disk_usage(Engine *engine, GrpcCall *call, Slice message) {
        start(engine, call, message, false);
}

void buildkit_prune(Engine *engine, GrpcCall *call, Slice message) {
        start(engine, call, message, true);
}
