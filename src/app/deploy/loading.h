#pragma once
/* Runs the reader of Compose files. If the command has a caller, this fetches the variables of its shell that the project uses. */
#include "app/compose/compose.h"

/* Zeroed is empty. */
typedef struct Loading {
        ComposeRequest request; /* the given one, with all variables that were used */
        char *const *given;     /* the variables of the given one */
        StringList environment;
} Loading;

void loading_deinit(Loading *loading);
#define _cleanup_loading_ _cleanup_(loading_deinit)

typedef int ComposeReader(const ComposeRequest *request, const ComposeDisk *disk, ComposeProject *ret, Error *error);

/* Returns as `reader` does. The request's own variables count more than the caller's. */
int loading_run(Loading *loading, ComposeReader *reader, const ComposeRequest *request, const ComposeDisk *disk,
                ComposeProject *ret, Error *error);
