/* The input is what a unit wrote before it failed. */
#include <assert.h>

#include "fleet/agent/transient.h"

int LLVMFuzzerTestOneInput(const uint8_t *bytes, size_t length);

int LLVMFuzzerTestOneInput(const uint8_t *bytes, size_t length) {
        const ContainerUse use = {.pulls = true};
        Slice rest = {(const char *)bytes, length}, line;
        Transient transient = {0};

        while (slice_split(&rest, '\n', &line))
                transient_read(&transient, &use, line);
        assert(strlen(transient.detail) < sizeof(transient.detail));
        assert(transient_judge(&transient, &use, &(SupervisorState){0}) == transient.kind);
        return 0;
}
