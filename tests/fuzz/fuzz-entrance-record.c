/* Whatever a record of HAProxy holds, it becomes one printable line of a bounded length. */
#include <assert.h>

#include "base/text.h"
#include "fleet/entrance/rules/log.h"

enum { LINE_BYTES_MAX = 8192 };

int LLVMFuzzerTestOneInput(const uint8_t *bytes, size_t length);

int LLVMFuzzerTestOneInput(const uint8_t *bytes, size_t length) {
        _cleanup_free_ char *line = slice_dup((Slice){(const char *)bytes, length});
        _cleanup_buffer_ Buffer text = BUFFER_INIT;
        EntranceRecord record;
        const char *at;

        if (!line || !entrance_record_parse(line, &record))
                return 0;
        assert(!entrance_record_is_fault(&record) || entrance_record_reason(&record));
        (void)entrance_record_is_first_pass(&record);
        entrance_record_format(&record, NULL, entrance_record_reason(&record), &text);
        for (at = text_of(&text); *at >= ' ' && *at <= '~';)
                at++;
        assert(str_equals(at, "\n") && buffer_length(&text) < LINE_BYTES_MAX);
        return 0;
}
