/* Cuts a container's output into lines, and passes them on or holds them back. */
#include "app/runner/excerpt.h"

#include <inttypes.h>

#include "base/app-labels.h"

void excerpt_deinit(Excerpt *excerpt) {
        for (size_t i = 0; i < ARRAY_SIZE(excerpt->parts); i++)
                buffer_deinit(&excerpt->parts[i]);
        buffer_deinit(&excerpt->last);
}

static void append_line(const Excerpt *excerpt, Slice text, Buffer *to) {
        (void)buffer_append_string(to, excerpt->prefix ?: "");
        (void)buffer_append(to, text.data, text.length);
        (void)buffer_append_byte(to, '\n');
}

static void hold_back(Excerpt *excerpt, Slice text) {
        while (excerpt->n_last >= EXCERPT_LAST_LINES ||
               (excerpt->n_last > 0 && buffer_length(&excerpt->last) + text.length > EXCERPT_LAST_BYTES)) {
                Slice rest = buffer_text(&excerpt->last), oldest = {0};

                (void)slice_split(&rest, '\n', &oldest);
                buffer_consume(&excerpt->last, oldest.length + 1);
                excerpt->n_last--;
                excerpt->n_left_out++;
        }
        append_line(excerpt, text, &excerpt->last);
        excerpt->n_last++;
}

static void take_line(Excerpt *excerpt, Buffer *part, Buffer *to) {
        const uint64_t cost = buffer_length(part) + EXCERPT_LINE_COST;

        if (excerpt->n_last > 0 || excerpt->spent + cost > EXCERPT_BURST) {
                hold_back(excerpt, buffer_text(part));
        } else {
                excerpt->spent += cost;
                append_line(excerpt, buffer_text(part), to);
        }
        buffer_clear(part);
}

void excerpt_feed(Excerpt *excerpt, bool is_error, Slice bytes, Usec now, Buffer *to) {
        const uint64_t seconds = (now - excerpt->spent_at) / USEC_PER_SEC;
        Buffer *part = &excerpt->parts[is_error];

        excerpt->spent -= min_of(excerpt->spent, seconds * EXCERPT_RATE);
        excerpt->spent_at += seconds * USEC_PER_SEC;
        while (bytes.length > 0) {
                const size_t room = min_of(bytes.length, EXCERPT_LINE_MAX - buffer_length(part));
                const char *end = memchr(bytes.data, '\n', room);
                const size_t length = end ? (size_t)(end - bytes.data) : room, taken = length + (end != NULL);

                (void)buffer_append(part, bytes.data, length);
                bytes = (Slice){bytes.data + taken, bytes.length - taken};
                if (end || buffer_length(part) == EXCERPT_LINE_MAX)
                        take_line(excerpt, part, to);
        }
}

void excerpt_release(Excerpt *excerpt, bool is_end, Buffer *to) {
        for (size_t i = 0; is_end && i < ARRAY_SIZE(excerpt->parts); i++)
                if (buffer_length(&excerpt->parts[i]) > 0)
                        take_line(excerpt, &excerpt->parts[i], to);
        if (excerpt->n_left_out > 0)
                (void)buffer_printf(to, "%" PRIu64 APPLICATION_LOG_GAP "\n", excerpt->n_left_out);
        (void)buffer_append(to, buffer_data(&excerpt->last), buffer_length(&excerpt->last));
        buffer_clear(&excerpt->last);
        excerpt->n_last = excerpt->n_left_out = 0;
}
