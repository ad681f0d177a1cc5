/* Copies between two streams. A side is not read while the other has much to send, so memory stays bounded. */
#include "net/splice.h"

#include <assert.h>

enum { QUEUE_MAX = 256 * 1024 };

void splice_close(Splice *splice) {
        assert(splice->open > 0);
        splice->closing = true;
        for (size_t i = 0; i < ARRAY_SIZE(splice->sides); i++)
                if (splice->sides[i])
                        stream_close(splice->sides[i]);
}

static size_t index_of(const Stream *side) {
        return side == ((const Splice *)side->owner)->sides[1];
}

static Stream *other_side(const Stream *side) {
        return ((const Splice *)side->owner)->sides[!index_of(side)];
}

static void on_input(Stream *side, const char *bytes, size_t length) {
        Stream *to = other_side(side);

        if (stream_write(to, bytes, length) < 0)
                splice_close(side->owner);
        else if (stream_queued(to) > QUEUE_MAX)
                stream_stop_reading(side);
}

static void on_input_end(Stream *side) {
        Splice *splice = side->owner;

        splice->ended[index_of(side)] = true;
        stream_end(other_side(side));
}

static void on_drained(Stream *side) {
        const Splice *splice = side->owner;

        if (splice->flowing && !splice->closing && !splice->ended[!index_of(side)])
                (void)stream_start_reading(other_side(side));
}

static void on_failed(Stream *side, int r) {
        (void)r;
        splice_close(side->owner);
}

/* Our end has gone out to one side. When both sides have ended, nothing is left to copy. */
static void on_ended(Stream *side) {
        Splice *splice = side->owner;

        if (splice->ended[0] && splice->ended[1] && stream_queued(other_side(side)) == 0)
                splice_close(splice);
}

static void on_closed(Stream *side) {
        Splice *splice = side->owner;

        if (--splice->open == 0)
                splice->closed(splice);
}

const StreamEvents splice_events = {.input = on_input,
                                    .input_end = on_input_end,
                                    .drained = on_drained,
                                    .failed = on_failed,
                                    .ended = on_ended,
                                    .closed = on_closed};

void splice_attach(Splice *splice, unsigned side, Stream *stream) {
        assert(side < ARRAY_SIZE(splice->sides) && !splice->sides[side]);
        splice->sides[side] = stream;
        splice->open++;
        stream_set_events(stream, &splice_events, splice);
}

void splice_start(Splice *splice) {
        assert(splice->open == ARRAY_SIZE(splice->sides));
        splice->flowing = true;
        for (size_t i = 0; i < ARRAY_SIZE(splice->sides) && !splice->closing; i++)
                if (stream_start_reading(splice->sides[i]) < 0)
                        splice_close(splice);
}
