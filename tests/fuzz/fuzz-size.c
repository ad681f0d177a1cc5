/* A size that the narrow grammar takes means the same on a command line. */
#include <assert.h>

#include "base/size.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size) {
        const Slice text = {size > 0 ? (const char *)data : "", size};
        uint64_t typed = 0, stored = 0;
        const int r = size_parse(text, &typed);

        if (str_parse_size(text, &stored) == 0)
                assert(r == 0 && typed == stored);
        return 0;
}
