#pragma once
/* Thins out the failures of one subject: the first three are recorded, and later ones at growing intervals. Pure. */
#include "base/map.h"

/* Zeroed is empty. */
typedef struct Repeats {
        Map subjects;
        Usec sweep_at;
} Repeats;

void repeats_deinit(Repeats *repeats);

/*
 * Counts a failure. Returns 0 if it is not to be recorded, and else the number of failures since the last that was, with
 * this one. The count begins again when `round` changes, and after two hours without a failure.
 */
uint64_t repeats_count(Repeats *repeats, const char *subject, uint64_t round, Usec now);
