#pragma once
/*
 * What a machine does next for one pair, from the record, its own device and the other machine's report. Pure.
 * docs/decisions/mirror.md says why no confirmed write is lost.
 */
#include "base/clock.h"
#include "fleet/pair/jobs.h"
#include "fleet/pair/record.h"
#include "fleet/pair/report.h"

/* A device that is frozen slows its whole machine, so the handler gives up after this time. The lease of its units has
 * ended by then. fleet steps in a little later, in case the handler has died. */
#define PAIR_FROZEN_MAX (20 * USEC_PER_SEC)
#define PAIR_FROZEN_MAX_FOR_FLEET (PAIR_FROZEN_MAX + 10 * USEC_PER_SEC)

/* All is borrowed. The device was looked at after the rest was read. */
typedef struct PairCase {
        const PairRecord *record;
        const char *epoch; /* the store's */
        const char *machine;
        const PairReport *own_report, *peer_report; /* as the store has them; NULL: there is none */
        PairDevice device;
        Usec frozen_for;
        bool home_is_lost;  /* it has had no registration for as long as RecoverAfter= allows */
        bool is_leaving;    /* this machine's daemon ends for good */
        bool is_in_use;     /* units here may still use one of the volumes */
        bool is_undisputed; /* in this epoch all machines have answered, and no third one has files of the pair */
        uint64_t unused;    /* a membership that this daemon has drawn, and of which it has seen no files; 0: none */
        uint64_t wall_msec;
        char secret[PAIR_TEXT_SIZE]; /* a fresh one, while the record is PAIR_FILLING */
} PairCase;

typedef struct PairStep {
        bool swaps;      /* the job begins only once the store has taken `next` in place of this very record */
        PairRecord next; /* borrows from the case */
        PairJob job;
        const char *news; /* for the log; NULL: the step is not worth a line */
        bool takes_over;
        bool was_handed_over; /* only for the takeover's event */
} PairStep;

PairStep pair_decide(const PairCase *pair);

/* The work on volumes and sizes, which may wait while pair_decide() has a step. */
PairJob pair_decide_upkeep(const PairCase *pair);

/* What this machine is to tell, as far as its device shows. */
PairReport pair_describe(const PairCase *pair);

/* Whether the device is the one that the record knows as that member, and so has all confirmed writes. */
bool pair_member_is_intact(const PairMember *member, const PairDevice *device);

/* The record with which its home goes on alone, with that device. Borrows from `record`. */
PairRecord pair_record_alone(const PairRecord *record, const PairDevice *device);
