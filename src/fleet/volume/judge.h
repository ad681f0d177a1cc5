#pragma once
/*
 * Every decision about a volume, from its record and from what the machines report. Pure. The engine carries out the
 * verdict, the API shows it and passes people's orders through it, and each agent asks for its own duty.
 */
#include "fleet/volume/records.h"

typedef enum WitnessStatus {
        WITNESS_ANSWERED, /* its report is about this version of the record */
        WITNESS_PENDING,  /* it is there, and will answer */
        WITNESS_AWAY,     /* off, cut off, or not joined again since a restore */
        WITNESS_OLD,      /* its release does not know volumes */
} WitnessStatus;

/* A machine that may have data. Borrows all. */
typedef struct VolumeWitness {
        const char *id;
        const char *hostname; /* "": not known */
        WitnessStatus status;
        VolumeFinding found; /* zero unless it has answered */
        const char *problem; /* "": none */
} VolumeWitness;

/* All that is known of one volume. Borrows all but the array. */
typedef struct VolumeCase {
        const char *name;
        const VolumeRecord *record;
        const char *epoch;        /* the store's */
        VolumeWitness *witnesses; /* by ID */
        size_t n_witnesses;
        bool incomplete; /* as Census.incomplete */
        bool has_copy;   /* the home does not report the data, and some machine has a copy of it */
        bool is_spare;   /* another instance works, and holds the same data. It changes only the words */
} VolumeCase;

void volume_case_deinit(VolumeCase *volume);
#define _cleanup_volume_case_ _cleanup_(volume_case_deinit)

typedef enum VolumeVerdictKind {
        VERDICT_READY,
        /* The engine acts. */
        VERDICT_WRITE,  /* `next` */
        VERDICT_CREATE, /* `next`, with a machine that the scheduler chooses */
        /* Passes by itself, or when a machine comes back. */
        VERDICT_ASKING,
        VERDICT_HELD,
        VERDICT_HOME_AWAY,
        VERDICT_HOME_OLD,
        /* A person is needed. */
        VERDICT_UNASKED,    /* a machine that may have the data cannot be asked */
        VERDICT_SEVERAL,    /* machines have data, and none of it is known to be the latest */
        VERDICT_LOST,       /* no machine has the latest generation */
        VERDICT_MISSING,    /* the home is there, and the data is not */
        VERDICT_IN_THE_WAY, /* the home was to make it empty, and has found data */
        VERDICT_PROBLEM,    /* the home cannot look at it, or mark it */
        VERDICT_DISPUTED,
        VERDICT_FILLING, /* these two last only if their command was interrupted */
        VERDICT_REMOVING,
        VERDICT_UNREADABLE,
} VolumeVerdictKind;

typedef struct VolumeVerdict {
        VolumeVerdictKind kind;
        VolumeRecord next; /* borrows from the case */
} VolumeVerdict;

VolumeVerdict volume_judge(const VolumeCase *volume);

static inline bool volume_verdict_needs_person(VolumeVerdictKind kind) {
        return kind >= VERDICT_UNASKED;
}

/* NULL: the machine is not among the witnesses. */
const VolumeWitness *volume_witness(const VolumeCase *volume, const char *id);

/* Whether the machine has told what it has. */
bool volume_witness_is_heard(const VolumeWitness *witness);

/* Whether the cluster has no such volume. `record` may be NULL. */
static inline bool volume_is_absent(const VolumeRecord *record) {
        return !record || record->state == VOLUME_REMOVED;
}

/* The machine that units are placed on; NULL: none. Borrowed from the record. */
const char *volume_home(const VolumeRecord *record, const char *epoch);

/* A generation above all that are known of the volume. */
uint64_t volume_next_generation(const VolumeCase *volume);

/* ---- people's orders ---- */

typedef enum VolumeOrder {
        VOLUME_ORDER_ABANDON, /* give the data up */
        VOLUME_ORDER_ADOPT,   /* take what a machine has for the data */
        VOLUME_ORDER_CONFIRM, /* decide without the machines that cannot be asked */
        VOLUME_ORDER_FILL,    /* keep units away while data is copied to a machine; ADOPT ends that */
        VOLUME_ORDER_REMOVE,  /* keep units away while the data is deleted */
        VOLUME_ORDER_DROP,    /* the data is deleted, or is to stay as ordinary files */
} VolumeOrder;

/* The record that the order leads to, which borrows from the case. `machine` is for ADOPT and FILL. `now_msec` is the wall clock:
 * it ranks this order above earlier ones that a rewound store has forgotten. -EAGAIN: answers are still to come.
 * -EINVAL: the order is refused. Both with `error`. */
int volume_order(const VolumeCase *volume, VolumeOrder order, const char *machine, uint64_t now_msec, VolumeRecord *ret,
                 Error *error);

/* ---- a machine's part ---- */

typedef enum VolumeDuty {
        VOLUME_DUTY_NONE,
        VOLUME_DUTY_MARK,   /* make the volume if need be, and mark it with the record's generation */
        VOLUME_DUTY_UNMARK, /* the data here was given up; it stays, as ordinary files */
} VolumeDuty;

VolumeDuty volume_duty(const VolumeRecord *record, const char *epoch, const char *machine, const VolumeFinding *found);

/* Whether VolumeFinding.seen is to become the record's generation. */
bool volume_must_remember(const VolumeRecord *record, const char *epoch, const VolumeFinding *found);

/* Whether the store lets units use the volume on this machine. They also need the record's generation on the disk. */
bool volume_is_settled_on(const VolumeRecord *record, const char *epoch, const char *machine);

/* Whether the engine or a person needs this machine's report. Most machines have nothing to say of most volumes. */
bool volume_needs_report(const VolumeRecord *record, const char *epoch, const char *machine,
                         const VolumeFinding *found);
