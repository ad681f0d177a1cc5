#pragma once
/* Reads the members of JSON objects that come from the store, and so may hold anything. */
#include "cluster/rules/text.h"

/* The number is cut to a range in which sums do not overflow, and which gmtime() takes. */
static inline json_int_t notify_number(const json_t *object, const char *key) {
        const json_int_t number = json_integer_value(json_object_get(object, key));

        return number < 0 ? 0 : min_of(number, (json_int_t)1 << 36);
}

static inline bool notify_flag(const json_t *object, const char *key) {
        return json_is_true(json_object_get(object, key));
}
