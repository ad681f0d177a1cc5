#pragma once
/*
 * The order in which waiting commands get an application's lock: that of their arrival, on whichever machine. Each has a
 * ticket in the store until it holds the lock (docs/formats/applications.md). The lock alone keeps two changes apart, so a
 * command may go without a ticket when nobody waits. Pure.
 */
#include <jansson.h>

#include "base/clock.h"
#include "base/str.h"

/* A command that leaves the free lock untaken for so long is passed over by those of other users and keys. */
#define QUEUE_PATIENCE (10 * USEC_PER_SEC)

/* What a command remembers while it waits. Zeroed but for the first two, it has just arrived. */
typedef struct QueueWaiter {
        const char *application;
        const char *user;  /* "USER@HOST" or "key:NAME" */
        uint64_t place;    /* of its ticket; 0: it has none */
        uint64_t passed;   /* the last place that it has passed over */
        uint64_t stalled;  /* the last place that it has seen first while the lock was free; 0: none */
        Usec stalled_for;  /* how long it has seen that, in all */
        Usec stalled_look; /* the time of its last look if that saw it; otherwise 0 */
} QueueWaiter;

typedef struct QueueView {
        bool has_ticket; /* the waiter's own is there */
        size_t ahead;    /* the commands whose turn comes earlier */
        Slice first;     /* the user of the first of these */
        Slice holder;    /* the user of the lock; empty: it is free */
} QueueView;

/* `records` are all locks and tickets, as fleet's API lists them. The view borrows from them. */
QueueView queue_look(QueueWaiter *waiter, const json_t *records, Usec now);

static inline bool queue_is_turn(const QueueView *view) {
        return view->ahead == 0 && view->holder.length == 0;
}

/* A ticket's name and value, which the caller frees. Its place is the store's index of its first write, which has 0. */
char *queue_ticket_name(const char *application, uint64_t token);
char *queue_ticket_value(const char *user, uint64_t place);
