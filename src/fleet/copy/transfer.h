#pragma once
/*
 * A transfer is an order that takes the cluster several steps: a copy, a move, a return to a copy. A job is one machine's
 * work on one step. These are their records in the store (docs/formats/copies.md); steps.h has the decisions.
 */
#include "base/json.h"
#include "fleet/copy/manifest.h"
#include "fleet/volume/records.h"

typedef enum TransferKind {
        TRANSFER_COPY,
        TRANSFER_MOVE,
        TRANSFER_REWIND,
        TRANSFER_RECOVER,
        TRANSFER_DISCARD,
        /* Only the engine orders these two. */
        TRANSFER_MIRROR,   /* takes plain volumes into a pair on their home */
        TRANSFER_UNMIRROR, /* and out again */
        TRANSFER_KINDS,
} TransferKind;

typedef enum TransferStep {
        STEP_QUEUED,
        STEP_CLEARING,
        STEP_SENDING,
        STEP_STOPPING,
        STEP_FINISHING,
        STEP_WAITING,
        STEP_SWITCHING,
        STEP_UNDOING,
        /* From here on, the transfer keeps no other one waiting. */
        STEP_PROVING,
        STEP_DROPPING,
        STEP_SETTING_ASIDE,
        STEP_SWEEPING,
        STEP_DONE,
        STEP_FAILED,
        TRANSFER_STEPS,
} TransferStep;

extern const char *const transfer_kind_names[TRANSFER_KINDS];
extern const char *const transfer_step_names[TRANSFER_STEPS];

/* Of a record that is read, the fields are borrowed from `json`, which is its own. For writing, `json` is not used. */
typedef struct Transfer {
        json_t *json;
        const char *id;
        TransferKind kind;
        TransferStep step;
        const char *from, *to; /* IDs of machines; "": not chosen yet */
        const char *copy;      /* that is read, or was made; "": none */
        CopyReason reason;     /* of the copy that is made */
        uint64_t generation;   /* that the volumes get on `to` */
        const char *epoch;
        unsigned attempts; /* in which a move has stopped its units in vain */
        const char *problem;
        const char *by;  /* who ordered it; NULL is written as "" */
        json_t *volumes; /* name → its record before the transfer; empty objects while it is queued */
        /* Of a recovery by itself, the span of the writes that it gives up, in milliseconds since 1970. Otherwise 0. */
        uint64_t lost_from, lost_until;
        bool is_for_illness; /* the engine has ordered it because the home is ill */
        /* Volumes that hold the same data change all or not at all. Each instance has a transfer, which is called a part. */
        const char *lead; /* the ID of the part that decides, also in that part itself; NULL or "": it is no part */
        json_t *parts;    /* of the lead: the records with which the other parts begin. Otherwise NULL */
        json_t *sources;  /* volume → the name that the copy has for its data. NULL: the same */
        /* Of a transfer that changes mirrored volumes. */
        const char *pair;         /* its name; NULL or "": there is none */
        uint64_t pair_generation; /* that the pair had when the transfer left the queue */
        bool leaves_pair;         /* the volumes are plain afterwards */
} Transfer;

/* As transfer_read(), from an object. */
int transfer_from_json(json_t *json, Transfer *ret);

/* -EBADMSG; -EPROTONOSUPPORT: a later release wrote it. */
int transfer_read(const char *text, Transfer *ret);
int transfer_write(const Transfer *transfer, Buffer *to);
void transfer_deinit(Transfer *transfer);

/* The volume's record from before the transfer. It borrows from the transfer. */
VolumeRecord transfer_record_before(const Transfer *transfer, const char *name);

/* The machine that had the volumes before, unless that is `to`; "": none. Borrowed. */
const char *transfer_former_home(const Transfer *transfer);

/* The machine that has a job in the present step; "": none has. Borrowed. */
const char *transfer_worker(const Transfer *transfer);

static inline bool transfer_is_automatic(const Transfer *transfer) {
        return transfer->lost_until > 0;
}

static inline bool transfer_is_part(const Transfer *transfer) {
        return transfer->lead && *transfer->lead;
}

/* Whether it is a part for which another one decides. */
static inline bool transfer_follows(const Transfer *transfer) {
        return transfer_is_part(transfer) && !str_equals(transfer->lead, transfer->id);
}

static inline bool transfer_has_pair(const Transfer *transfer) {
        return transfer->pair && *transfer->pair;
}

/* Whether it is a move for which no data is sent, since the new home is or becomes the partner. */
static inline bool transfer_hands_over(const Transfer *transfer) {
        return transfer->kind == TRANSFER_MOVE && transfer_has_pair(transfer);
}

static inline bool transfer_changes_mirroring(const Transfer *transfer) {
        return transfer->kind == TRANSFER_MIRROR || transfer->kind == TRANSFER_UNMIRROR;
}

/* Whether it takes the volumes' present data to another place, and stops their units only for the last pass. */
static inline bool transfer_relocates(const Transfer *transfer) {
        return transfer->kind == TRANSFER_MOVE || transfer_changes_mirroring(transfer);
}

/* What faering-copy must know to receive its data; see fleet/copy/copier.h. NULL: it has no pair, or memory is out. */
json_t *transfer_describe_place(const Transfer *transfer);

static inline bool transfer_has_ended(const Transfer *transfer) {
        return transfer->step >= STEP_DONE;
}

/* Also while it still cleans up. */
static inline bool transfer_has_failed(const Transfer *transfer) {
        return transfer->step == STEP_UNDOING || transfer->step == STEP_SWEEPING || transfer->step == STEP_FAILED;
}

/* Whether later transfers of its volumes must wait for it. */
static inline bool transfer_is_under_way(const Transfer *transfer) {
        return transfer->step < STEP_PROVING;
}

/* Whether it gives the volumes other data, or another home. */
static inline bool transfer_replaces_data(const Transfer *transfer) {
        return transfer->kind != TRANSFER_COPY && transfer->kind != TRANSFER_DISCARD;
}

typedef enum JobState {
        JOB_RUNNING,
        JOB_DONE,
        JOB_FAILED,
        JOB_STATES,
} JobState;

extern const char *const job_state_names[JOB_STATES];

/* A job's record is used as JSON. `job` may be NULL, which counts as running. */
static inline JobState job_state(const json_t *job) {
        size_t state = json_word(job, "state", job_state_names, JOB_STATES);

        return state == JOB_STATES ? JOB_RUNNING : (JobState)state;
}
