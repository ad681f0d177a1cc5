#pragma once
/* The end of a command's output, as a terminal would show it in the end: without colours and overwritten lines. Pure. */
#include "base/buffer.h"
#include "base/str.h"

enum {
        TAIL_BYTES = 16384, /* that are remembered */
        TAIL_LINES = 40,
        TAIL_LINE_MAX = 1000, /* bytes */
};

/* Zeroed is empty. */
typedef struct Tail {
        char bytes[TAIL_BYTES];
        size_t length;
        bool is_cut; /* earlier bytes have been dropped */
} Tail;

void tail_add(Tail *tail, Slice bytes);

/* Appends the last lines that are not empty, each with its line end. They are UTF-8, and have no other control character. */
void tail_write(const Tail *tail, Buffer *to);
