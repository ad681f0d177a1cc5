#pragma once
/* Runs a program to its end, with a deadline and a watch. It dies with this process. */
#include "base/buffer.h"
#include "base/error.h"

typedef struct ChildSpec {
        const char *const *argv;
        int input;       /* becomes its standard input; 0: ours is passed on, and so is our standard output */
        const int *kept; /* descriptors that it inherits; the first becomes number 3 */
        size_t n_kept;
        Usec deadline;  /* on the monotonic clock; 0: none */
        bool own_group; /* the processes that it starts are killed with it, but not with this process's group */
        /* May be NULL. Gets what it writes to standard output. Without it, that counts as its complaints. */
        void (*output)(void *userdata, Slice text);
        /* May be NULL. Called every few milliseconds. A result below zero kills the program, and is returned. */
        int (*watch)(void *userdata, Error *error);
        void *userdata;
} ChildSpec;

/* Returns its exit status, or 128 and the signal; `error` then has the beginning of its complaints. -ETIMEDOUT. */
int copier_child_run(const ChildSpec *spec, Error *error);
