#pragma once
/*
 * Counts the values of a JSON text without building them. jansson needs up to 310 bytes for a value that takes three
 * bytes to write, so a limit on the length of a text does not limit the memory for parsing it.
 */
#include "base/str.h"

/* An upper bound for the objects, arrays, strings, numbers and literals in `text`, which need not be valid. Names of
 * fields are not counted. Exact for valid texts. */
size_t json_count_values(Slice text);
