#pragma once
/* Sizes as people type them on a command line. Pure. */
#include "base/str.h"

/*
 * Takes what str_parse_size() takes. If a unit follows, the number may also have a fraction and a blank, as in "1.5 GB".
 * Stored texts keep the narrower grammar, because earlier releases must read the same from them. -EINVAL, -ERANGE.
 */
int size_parse(Slice text, uint64_t *ret);
