#pragma once
/* A number such as 1.5 in front of a unit of time or size, without the rounding errors of floating point. Pure. */
#include "base/str.h"

typedef struct Decimal {
        uint64_t whole;
        uint64_t fraction; /* in billionths */
} Decimal;

/* Takes digits, perhaps with a fraction, off the front of `text`. -EINVAL, -ERANGE. */
int decimal_take(Slice *text, Decimal *ret);

/* Multiplies by `unit`, and rounds down. -ERANGE. */
int decimal_scale(Decimal decimal, uint64_t unit, uint64_t *ret);
