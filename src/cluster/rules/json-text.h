#pragma once
/* Reads texts out of the JSON that stores and other machines answer with. */
#include <jansson.h>

/* A member of an object as text; "" when it is none. Borrowed. */
static inline const char *json_text(const json_t *object, const char *key) {
        return json_string_value(json_object_get(object, key)) ?: "";
}
