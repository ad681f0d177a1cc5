/* A length of time means the same in each grammar that takes it, and so do its words. */
#include <assert.h>

#include "base/duration.h"

#define EXACT_MAX ((Usec)1 << 40) /* Go's grammar is read in floating point */

int LLVMFuzzerTestOneInput(const uint8_t *bytes, size_t length);

int LLVMFuzzerTestOneInput(const uint8_t *bytes, size_t length) {
        const Slice text = {(const char *)bytes, length};
        Usec own, other;
        int r = duration_parse(text, &own);

        /* The grammars round each fraction differently, by a few microseconds. */
        if (duration_parse_systemd(text, USEC_PER_SEC, &other) == 0 && other < EXACT_MAX)
                assert(r == 0 && max_of(own, other) - min_of(own, other) <= length);
        if (duration_parse_with_units(text, &other) == 0)
                assert(r == 0 && own == other);
        if (r < 0)
                return 0;
        r = duration_parse(slice_from(duration_spell(own).text), &other);
        assert(r == 0 && own == other);
        return 0;
}
