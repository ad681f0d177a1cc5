#pragma once
/* Members of the JSON objects that describe copies, transfers and jobs. What is missing counts as "", 0 or false. */
#include <jansson.h>

#include "base/json.h"
#include "base/str.h"

/* Whether two objects have a key in common. */
static inline bool fields_overlap(json_t *a, const json_t *b) {
        const char *key;
        json_t *value;

        json_object_foreach (a, key, value)
                if (json_object_get(b, key))
                        return true;
        return false;
}
