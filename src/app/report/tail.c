/* The output has the lines of builds and services, and so any bytes. What is kept goes to other people's terminals. */
#include "app/report/tail.h"

#include "base/encode.h"

enum { ESCAPE = 0x1b, FINAL_FIRST = 0x40, FINAL_LAST = 0x7e };

void tail_add(Tail *tail, Slice bytes) {
        const size_t taken = min_of(bytes.length, (size_t)TAIL_BYTES);
        const size_t kept = min_of(tail->length, TAIL_BYTES - taken);

        if (taken == 0)
                return;
        tail->is_cut |= kept < tail->length || taken < bytes.length;
        memmove(tail->bytes, tail->bytes + tail->length - kept, kept);
        memcpy(tail->bytes + kept, bytes.data + bytes.length - taken, taken);
        tail->length = kept + taken;
}

/* The length of the control sequence of ECMA-48 at the front, such as a colour's, or 0. */
static size_t measure_sequence(Slice text) {
        if (text.length < 2 || text.data[0] != ESCAPE || text.data[1] != '[')
                return 0;
        for (size_t i = 2; i < text.length; i++)
                if (text.data[i] >= FINAL_FIRST && text.data[i] <= FINAL_LAST)
                        return i + 1;
        return text.length;
}

/* A progress bar draws itself again after a carriage return. */
static Slice last_drawing(Slice line) {
        const char *start;

        while (line.length > 0 && line.data[line.length - 1] == '\r')
                line.length--;
        start = memrchr(line.data, '\r', line.length);
        return start ? (Slice){start + 1, (size_t)(line.data + line.length - start - 1)} : line;
}

static void clean_line(Slice line, Buffer *to) {
        for (line = last_drawing(line); line.length > 0 && buffer_length(to) < TAIL_LINE_MAX;) {
                size_t length = measure_sequence(line);

                if (length == 0) {
                        const Slice letter = utf8_take_printable(line, &length);

                        (void)buffer_append(to, letter.data, letter.length);
                }
                line = (Slice){line.data + length, line.length - length};
        }
}

void tail_write(const Tail *tail, Buffer *to) {
        _cleanup_string_list_ StringList lines = {0};
        Slice rest = {tail->bytes, tail->length}, line;

        if (tail->is_cut && memchr(rest.data, '\n', rest.length - 1))
                (void)slice_split(&rest, '\n', &line);
        while (slice_split(&rest, '\n', &line)) {
                _cleanup_buffer_ Buffer clean = BUFFER_INIT;

                clean_line(line, &clean);
                if (slice_trim(buffer_text(&clean)).length > 0)
                        (void)string_list_add_slice(&lines, buffer_text(&clean));
        }
        for (size_t i = lines.length - min_of(lines.length, (size_t)TAIL_LINES); i < lines.length; i++)
                (void)buffer_printf(to, "%s\n", lines.items[i]);
}
