#pragma once
/* Small helpers for texts in arrays of a fixed size and in buffers. */
#include "base/buffer.h"

/* Copies as much as fits. */
static inline void text_copy(char *to, size_t size, const char *from) {
        size_t length = min_of(strlen(from), size - 1);

        memmove(to, from, length);
        to[length] = '\0';
}

#define TEXT_COPY(array, from) text_copy(array, sizeof(array), from)

/* What a buffer holds; "" if there is no memory. */
static inline const char *text_of(Buffer *buffer) {
        return buffer_string(buffer) ?: "";
}

/* Adds a name to a list for people: "m1, m2". */
static inline void text_list(Buffer *list, const char *name) {
        (void)buffer_printf(list, "%s%s", buffer_length(list) > 0 ? ", " : "", name);
}
