#pragma once
/* Writes what a container's log has to a client that attaches, before what comes next: attach with logs=1. */
#include "containers/log/log-read.h"
#include "net/stream.h"

typedef struct PastOutput PastOutput;

/* Borrows `client`. `done` is called in a later turn of the loop, once all is written or nothing more can be read; then, or before,
 * the owner frees this. `streams` as ShimStreams; with `tty` there are no frames. */
int past_output_new(uv_loop_t *loop, const char *directory, Stream *client, uint8_t streams, bool tty,
                    void (*done)(void *owner), void *owner, PastOutput **ret, Error *error);

/* The client has taken what was queued. */
void past_output_go_on(PastOutput *past);

/* The memory goes in a later turn. */
PastOutput *past_output_free(PastOutput *past);
