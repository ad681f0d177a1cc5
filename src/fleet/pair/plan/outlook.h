#pragma once
/* What people are told about a mirrored volume. The API and the engine ask the same code, so both say the same. Pure. */
#include "fleet/pair/plan/plan.h"

/* docs/formats/mirrors.md explains the words. */
typedef enum MirrorState {
        MIRROR_NONE,
        MIRROR_PREPARING,
        MIRROR_PAIRED,
        MIRROR_ALONE,
        MIRROR_WAITING,
        MIRROR_ENDING,
        MIRROR_STATES,
} MirrorState;

extern const char *const mirror_state_names[MIRROR_STATES];

/* Borrows from the mirror. */
typedef struct MirrorOutlook {
        MirrorState state;
        const RegistryPair *pair; /* that has the volume, or is being made for it; NULL: there is none yet */
        uint64_t size, used;      /* of the file system; 0: it is not mounted */
        Error why;                /* it is not simply paired, as a part of a sentence */
        bool is_stuck;            /* that does not pass by itself within a moment */
        bool is_busy;             /* data flows, which may take long */
} MirrorOutlook;

/* Fills a zeroed outlook. `group` is the volume's. -ENOMEM. */
int mirror_find_outlook(const PairView *view, const CopyGroup *group, const char *volume, MirrorOutlook *ret);

/* Replaces the verdict and its words if the volume is mirrored, and waits because of that. Plain advice would cost data. */
VolumeVerdictKind mirror_amend_verdict(const Registry *registry, const char *volume, VolumeVerdictKind kind,
                                       Buffer *why);
