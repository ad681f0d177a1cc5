#pragma once
/* Reads the members of JSON objects that come from the store, and so may hold anything. */
#include "base/json.h"
#include "base/text.h"

/* The number is cut to a range in which sums do not overflow, and which gmtime() takes. */
static inline json_int_t notify_number(const json_t *object, const char *key) {
        return json_int_up_to(object, key, (json_int_t)1 << 36);
}
