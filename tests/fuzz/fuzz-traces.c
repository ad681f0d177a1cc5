/* Of any log, some lines are chosen, and never too many. The end of any output is short and printable. */
#include <assert.h>

#include "app/report/tail.h"
#include "app/report/traces.h"
#include "base/encode.h"

enum { TAIL = 20 };

int LLVMFuzzerTestOneInput(const uint8_t *bytes, size_t length);

static void check_tail(Slice output) {
        _cleanup_buffer_ Buffer kept = BUFFER_INIT;
        size_t lines = 0;
        Tail tail = {0};

        tail_add(&tail, output);
        tail_add(&tail, output);
        tail_write(&tail, &kept);
        assert(utf8_is_valid(buffer_text(&kept)));
        for (size_t i = 0; i < buffer_length(&kept); i++) {
                const uint8_t byte = (uint8_t)buffer_text(&kept).data[i];

                assert(byte >= ' ' || byte == '\n');
                lines += byte == '\n';
        }
        assert(lines <= TAIL_LINES);
}

int LLVMFuzzerTestOneInput(const uint8_t *bytes, size_t length) {
        _cleanup_free_ char *text = slice_dup((Slice){(const char *)bytes, length});
        _cleanup_free_ LogLine *lines = calloc(length + 1, sizeof(*lines));
        size_t count = 0, chosen = 0;

        if (!text || !lines)
                return 0;
        check_tail((Slice){(const char *)bytes, length});
        for (char *rest = text; rest;)
                lines[count++].text = strsep(&rest, "\n");
        if (traces_choose(lines, count, TAIL) < 0)
                return 0;
        for (size_t i = 0; i < count; i++)
                chosen += lines[i].is_chosen;
        assert(chosen > 0 && chosen <= TRACES_CHOSEN_MAX + TAIL);
        return 0;
}
