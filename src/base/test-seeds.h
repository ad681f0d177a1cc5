#pragma once
/* How many seeds a property test tries. ./check sets FEW_SEEDS, and leaves the others to ./check full. */
#include <stdint.h>
#include <stdlib.h>

static inline uint64_t test_seeds(uint64_t all) {
        return getenv("FEW_SEEDS") ? all / 5 : all;
}
