#pragma once
/*
 * The seam between a daemon's decisions about pairs and its machine. fleet/pair/local/local-pairs.c starts the program
 * faering-mirror for each job, and tests/sim-fleet/pair-host.c has the fake.
 */
#include "base/clock.h"
#include "base/error.h"
#include "fleet/pair/jobs.h"
#include "fleet/pair/record.h"
#include "fleet/pair/report.h"

typedef struct PairHost PairHost;

/* All is borrowed. */
typedef struct PairOrder {
        const char *name;
        const PairRecord *record;
        PairJob job;
        uint32_t address, peer_address; /* in the tunnel, in host byte order; 0: not known */
} PairOrder;

/* `problem` is borrowed. NULL: the job has succeeded. */
typedef void (*PairJobEnded)(void *userdata, const char *problem);

struct PairHost {
        /* Never waits, even for a frozen device. */
        int (*look)(PairHost *host, const char *name, const PairRecord *record, PairDevice *ret, Error *error);

        /* `ended` is called once, never from within, unless the host is closed. A job dies with the daemon. */
        int (*start)(PairHost *host, const PairOrder *order, PairJobEnded ended, void *userdata, Error *error);

        /* Never waits either. -EAGAIN: the disk has not answered. */
        int (*offer)(PairHost *host, PairOffer *ret);

        void (*draw_secret)(PairHost *host, char ret[static PAIR_TEXT_SIZE]);
        WallUsec (*wall)(PairHost *host);
};
