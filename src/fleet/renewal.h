#pragma once
/*
 * When to write a key with a time to live again, and which of those writes are under way. Pure.
 *
 * Writes may overlap. The store counts a key's life from when a write reaches its leader, and not from when the disks have it. So a
 * key outlasts slow disks, and a request that was lost with a leader, as long as its owner keeps sending.
 */
#include <stdbool.h>

#include "base/clock.h"

#define RENEWAL_RETRY (500 * USEC_PER_MSEC)

enum { RENEWAL_ATTEMPTS_MAX = 16 }; /* one for each RENEWAL_RETRY of the longest wait for an answer */

typedef struct RenewalAttempt {
        void *owner; /* NULL: it is not under way */
        Usec sent;
} RenewalAttempt;

typedef struct Renewal {
        Usec interval;
        bool overlaps;  /* a write without an answer is followed by another after RENEWAL_RETRY */
        Usec next;      /* when the next write is due */
        Usec confirmed; /* when the latest write that the store took was sent; 0: it took none */
        RenewalAttempt attempts[RENEWAL_ATTEMPTS_MAX];
} Renewal;

/* When renewal_begin() is to be called. USEC_INFINITY: not before an attempt has ended. */
Usec renewal_next(const Renewal *renewal);

/* Returns the attempt to send, which is the userdata of its request; NULL if none is due. */
RenewalAttempt *renewal_begin(Renewal *renewal, void *owner, Usec now);

/* Ends an attempt, whatever came of it. Returns its owner, and when it was sent. */
void *renewal_end(RenewalAttempt *attempt, Usec *ret_sent);

/* The store took the write that was sent then. */
void presence_renewal_confirm(Renewal *renewal, Usec sent);

/* When the oldest attempt under way was sent; USEC_INFINITY: there is none. */
Usec renewal_oldest(const Renewal *renewal);
