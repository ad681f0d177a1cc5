/* The texts that faering-copy reads from others: a sender's options, rsync's progress, and a line of /proc/PID/maps. */
#include <assert.h>

#include "data/copier/busy.h"
#include "data/copier/rsync.h"

int LLVMFuzzerTestOneInput(const uint8_t *bytes, size_t length);

int LLVMFuzzerTestOneInput(const uint8_t *bytes, size_t length) {
        _cleanup_free_ char *text = strndup(length ? (const char *)bytes : "", length);
        Mapping mapping = {0};

        if (!text)
                return 0;
        /* These letters would follow links, keep other files, or read further arguments from the sender. */
        if (rsync_options_are_harmless(text))
                assert(strcspn(text + 1, "-KLkbsM") >= strcspn(text + 1, "e"));
        if (length > 0 && rsync_read_progress((Slice){(const char *)bytes, length}) > 0)
                assert(memchr(bytes, '\r', length));
        if (mapping_read(text, &mapping))
                assert(mapping.inode > 0);
        return 0;
}
