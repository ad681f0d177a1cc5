/* Of any log, some lines are chosen, and never too many. */
#include <assert.h>

#include "app/report/traces.h"

enum { TAIL = 20 };

int LLVMFuzzerTestOneInput(const uint8_t *bytes, size_t length);

int LLVMFuzzerTestOneInput(const uint8_t *bytes, size_t length) {
        _cleanup_free_ char *text = slice_dup((Slice){(const char *)bytes, length});
        _cleanup_free_ LogLine *lines = calloc(length + 1, sizeof(*lines));
        size_t count = 0, chosen = 0;

        if (!text || !lines)
                return 0;
        for (char *rest = text; rest;)
                lines[count++].text = strsep(&rest, "\n");
        if (traces_choose(lines, count, TAIL) < 0)
                return 0;
        for (size_t i = 0; i < count; i++)
                chosen += lines[i].is_chosen;
        assert(chosen > 0 && chosen <= TRACES_CHOSEN_MAX + TAIL);
        return 0;
}
