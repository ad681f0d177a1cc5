#pragma once
/* For buffers and strings that hold a key or another secret. */
#include "base/buffer.h"

/* Wipes the content before its memory is released. */
static inline void secret_deinit(Buffer *buffer) {
        if (buffer_length(buffer) > 0)
                explicit_bzero(buffer_data(buffer), buffer_length(buffer));
        buffer_deinit(buffer);
}

#define _cleanup_secret_ _cleanup_(secret_deinit)

/* Wipes a key or a secret before its memory is released. */
static inline void secret_freep(char **text) {
        if (*text)
                explicit_bzero(*text, strlen(*text));
        free(take_ptr(*text));
}

#define _cleanup_secret_text_ _cleanup_(secret_freep)
