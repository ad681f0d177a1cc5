/* A machine's verdict on itself, as the store has it. What can be read is written and read again as the same. */
#include <assert.h>

#include "fleet/illness/illness.h"

int LLVMFuzzerTestOneInput(const uint8_t *bytes, size_t length);

int LLVMFuzzerTestOneInput(const uint8_t *bytes, size_t length) {
        _cleanup_free_ char *text = slice_dup((Slice){.data = (const char *)bytes, .length = length});
        _cleanup_buffer_ Buffer written = BUFFER_INIT;
        Illness first, second;

        if (!text || illness_read(text, &first) < 0 || illness_write(&first, &written) < 0)
                return 0;
        assert(illness_read(buffer_string(&written), &second) == 0);
        assert(illness_equals(&first, &second));
        assert(!first.ill || *illness_phrase(first.ill));
        return 0;
}
