/* The input is what a unit wrote before it failed. */
#include <assert.h>

#include "fleet/agent/transient.h"

int LLVMFuzzerTestOneInput(const uint8_t *bytes, size_t length);

int LLVMFuzzerTestOneInput(const uint8_t *bytes, size_t length) {
        const ContainerUse use = {.pulls = true};
        Slice rest = {(const char *)bytes, length}, line;
        Setback setback = {0};

        while (slice_split(&rest, '\n', &line))
                setback_read(&setback, &use, line);
        assert(strlen(setback.detail) < sizeof(setback.detail));
        assert(setback_judge(&setback, &use, &(SupervisorState){0}) == setback.kind);
        return 0;
}
