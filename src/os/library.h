#pragma once
/*
 * Loads a shared library when it is first needed. Loading one with the program costs every process time and memory:
 * libcurl alone brings 25 others along, and takes longer than a whole command does without it.
 */
#include "base/error.h"

typedef struct LibraryFunction {
        const char *name; /* NULL ends the list */
        void *pointer;    /* to the variable that gets the function's address */
} LibraryFunction;

/* `package` is Debian's, for the error. -ELIBACC: it is not installed, or lacks a function. A library stays loaded. */
int library_load(const char *file, const char *package, const LibraryFunction *functions, Error *error);
