/* A time as people write it: it is refused with a reason, or it is not in the future. */
#include <assert.h>

#include "base/moment.h"
#include "base/str.h"

int LLVMFuzzerTestOneInput(const uint8_t *bytes, size_t length);

int LLVMFuzzerTestOneInput(const uint8_t *bytes, size_t length) {
        _cleanup_free_ char *text = slice_dup((Slice){(const char *)bytes, length});
        const time_t now = 1798369200;
        Error error = ERROR_NONE;
        time_t when;

        if (!text)
                return 0;
        if (moment_parse_start(text, now, &when, NULL) >= 0)
                assert(when >= 0 && when <= now);
        if (moment_parse(text, now, &when, &error) < 0)
                assert(*error.text);
        else
                assert(when <= now || str_equals(text, "now") || str_equals(text, "latest"));
        return 0;
}
