#pragma once
/* Every decision about a transfer, from its record, its volumes and the job of its present step. Pure. */
#include "fleet/copy/transfer.h"
#include "fleet/pair/record.h"
#include "fleet/volume/judge.h"

/* How far the other parts of a lead are. Each is the first such part, or NULL. */
typedef struct TransferParts {
        json_t *unwritten; /* the entry of Transfer.parts, if the store has no such record */
        const Transfer *failed;
        const Transfer *busy;    /* it has not received all its data */
        const Transfer *waiting; /* it has, but has not switched */
} TransferParts;

/* What a transfer must know about mirrors. */
typedef struct TransferPair {
        const PairRecord *record; /* of its own pair; NULL: it has none, or that has ended */
        bool has_other;           /* one of its volumes is in another pair */
        bool is_partner_intact;
        bool has_broken_home; /* the home is ill with a disk that takes no writes */
        unsigned percent;     /* of the partner's catching up */
        const char *problem;  /* that the partner reports; may be NULL */
} TransferPair;

/* All that is known of one transfer. Borrows all but `volumes`. */
typedef struct TransferCase {
        const Transfer *transfer;
        const char *epoch;   /* the store's */
        VolumeCase *volumes; /* those of the transfer, at least one. A volume without a record counts as open */
        size_t n_volumes;
        const json_t *job;       /* the answer to this version of the record; NULL: there is none yet */
        const Transfer *earlier; /* one of the same volumes that is under way, and has precedence; NULL: none */
        bool superseded;         /* a recovery of its volumes waits for it */
        bool former_home_wanted; /* another transfer is bringing these volumes to the machine that has a job here */
        bool has_broken_worker;  /* the machine that has the job has a disk that takes no writes */
        bool has_copy;           /* `from` holds the transfer's copy */
        const Transfer *lead;    /* of a part that follows; NULL: the store has none */
        TransferParts parts;     /* of a lead */
        TransferPair pair;
} TransferCase;

void transfer_case_deinit(TransferCase *known);
#define _cleanup_transfer_case_ _cleanup_(transfer_case_deinit)

/* How the units of a moved group do on their new home. */
typedef enum Proof {
        PROOF_PENDING,
        PROOF_PASSED,
        PROOF_NOBODY, /* none of them is to run */
} Proof;

typedef enum TransferActionKind {
        ACTION_WAIT,
        ACTION_WRITE_VOLUME, /* `record` for `volume` */
        ACTION_WRITE,        /* `next`. A lead also writes the first records of its other parts */
} TransferActionKind;

/* Borrows from the case and from itself, so it is never copied. */
typedef struct TransferAction {
        TransferActionKind kind;
        const char *volume;
        VolumeRecord record;
        Transfer next;
        json_t *own;          /* what `next` borrows from, if that is new */
        Error why;            /* what the transfer waits for, or `next.problem` */
        bool why_has_problem; /* `why` ends with the problem of the running job */
} TransferAction;

void transfer_action_deinit(TransferAction *action);
#define _cleanup_transfer_action_ _cleanup_(transfer_action_deinit)

/* Fills a zeroed action. `proof` counts in STEP_PROVING only. -ENOMEM. */
int transfer_judge(const TransferCase *known, Proof proof, TransferAction *ret);

/* Whether a queued transfer could begin now. -EAGAIN: machines have yet to answer. -EINVAL: it cannot. Both with `error`. */
int transfer_admit(const TransferCase *known, Error *error);

/* The record that cancels it, which borrows from it. -EINVAL: it is too late. */
int transfer_cancel(const Transfer *transfer, Transfer *ret, Error *error);

/* Whether the machine that has the job of the present step may do it. Each daemon asks its own mirror. */
bool transfer_job_is_safe(const TransferCase *known);

/* Whether only old data is left to deal with, on a disk that cannot be changed now. */
bool transfer_waits_for_disk(const TransferCase *known);

/* Whether it cannot go on until one of its two machines is upgraded. */
bool transfer_needs_upgrade(const TransferCase *known);

/* What people call the machine: its host name, or its ID. Borrowed. */
const char *transfer_machine_name(const TransferCase *known, const char *id);
