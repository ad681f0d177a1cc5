#pragma once
/* What a machine remembers of its probes: which faults it sees, and since when. judge.h says what they mean. Pure. */
#include "fleet/illness/probes.h"

enum { SIGN_STALLS = 3, SIGN_LOSSES = 3, SIGN_ROUNDS = 15 };

#define ENGINE_SUSPECTED (15 * USEC_PER_SEC) /* after so long without an answer */

typedef enum DiskFault {
        DISK_FAULT_NONE,
        DISK_FAULT_FULL,
        DISK_FAULT_READ_ONLY,
        DISK_FAULT_UNWRITABLE,
        DISK_FAULT_UNREADABLE,
} DiskFault;

typedef struct DiskSigns {
        DiskSample sample;
        DiskFault fault;
        Usec fault_since; /* when the first of the probes began that have all found it full, or all found it broken */
        Usec still_since; /* since then a probe is pending, and the device has finished no write; 0: none is pending */
} DiskSigns;

typedef struct Stall {
        Usec end, length; /* 0: there was none */
} Stall;

/* Zeroed, nothing was seen. */
typedef struct Signs {
        DiskSigns disks[PROBE_DISKS_MAX];
        size_t n_disks;
        char vanished[ILLNESS_TEXT_SIZE]; /* a volume whose files have gone while its units ran; "": none */

        EngineAnswer engine;
        Usec engine_since; /* since when that is the answer */
        Error engine_problem;
        bool needs_engine; /* otherwise it only matters to work that might flee here */

        unsigned
                lossy_rounds; /* a bit for each of the last SIGN_ROUNDS: every peer has missed an answer, and some came */
        Usec silent_since;    /* when the first of the last rounds without any answer was sent; 0: the last had one */
        Usec silent_until;    /* when the last of them was sent */
        Usec confirmed;       /* when the first renewal was sent that the store has taken since it began; 0: none */

        Stall stalls[SIGN_STALLS]; /* the newest first */
        Usec losses[SIGN_LOSSES];  /* how long before its return the cluster has lost this machine, the newest first */
        Usec returned;             /* from the last of these, if there were so many; otherwise 0 */

        Usec last_ill;                /* 0: never */
        Usec last_had[ILLNESS_KINDS]; /* likewise, of each illness */
} Signs;

/* A disk that `was_full` needs more room. */
bool signs_show_full(const DiskSample *sample, bool was_full);

void signs_note_disks(Signs *signs, const DiskSamples *samples, Usec now);
void signs_note_engine(Signs *signs, EngineAnswer answer, const Error *problem, Usec now);

/* `renewed` is when the last renewal of the machine's registration was sent that the store has taken. */
void signs_note_echo(Signs *signs, const EchoRound *round, Usec renewed);

void signs_note_stall(Signs *signs, Usec length, Usec now);

void signs_note_verdict(Signs *signs, IllnessSet ill, Usec now);

/* NULL: no such disk is probed. */
const DiskSigns *signs_find_disk(const Signs *signs, uint64_t device);
