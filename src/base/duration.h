#pragma once
/*
 * Lengths of time. Faering's own options and settings take the spellings of Go (1m30s) and of systemd (30min, 7d,
 * "1 hour"). Where both know a spelling, it means the same. Pure. The readers return -EINVAL or -ERANGE.
 *
 * Earlier releases know only one spelling in each place. So store and send the number, and not the text that was read.
 */
#include "base/clock.h"
#include "base/error.h"
#include "base/str.h"

/* A number without a unit counts seconds. */
int duration_parse(Slice text, Usec *ret);

/* The same where such a number would be a slip, or means something else: each number needs its unit. */
int duration_parse_with_units(Slice text, Usec *ret);

/* Reads whole seconds into a uint64_t, as the function of an OPTION_CALL. */
int duration_read_seconds(void *target, const char *text, Error *error);

/* Only what systemd takes in a unit file, which includes "infinity". `bare` is the unit of a number that has none. */
int duration_parse_systemd(Slice text, Usec bare, Usec *ret);

typedef struct DurationText {
        char text[112];
} DurationText;

/* "5 months", "1 hour 30 minutes". It is exact: duration_parse() reads the same length from it. */
DurationText duration_spell(Usec length);
