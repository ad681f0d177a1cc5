#pragma once
/* Two streams that are joined: what comes in on one goes out on the other, and so does the end of each direction. */
#include "net/stream.h"

typedef struct Splice Splice;

/* Embedded in its owner, who keeps it and both streams until `closed`. */
struct Splice {
        Stream *sides[2]; /* NULL: not attached yet */
        bool ended[2];    /* that side has sent its end */
        bool flowing, closing;
        unsigned open;
        void (*closed)(Splice *splice); /* the last call, after all attached streams have closed */
};

/* The events of a stream whose owner is a Splice. */
extern const StreamEvents splice_events;

/* Takes over the events of a stream. Nothing is read yet. */
void splice_attach(Splice *splice, unsigned side, Stream *stream);

/* Begins to copy. Both sides are attached and connected. */
void splice_start(Splice *splice);

/* Closes the attached streams, of which there is at least one. It does nothing the second time. */
void splice_close(Splice *splice);
