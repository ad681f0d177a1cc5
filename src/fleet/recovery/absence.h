#pragma once
/*
 * For how long each machine has been without a registration, and when its data may be recovered. Every daemon keeps
 * this, since any may lead next. A daemon that was not there to see a machine go assumes a power cut of all. Data that its
 * home cannot read counts as absent, too. Pure.
 */
#include "fleet/registry/volumes.h"
#include "fleet/schedule/copy-group.h"

/* What a home gets after a clean shutdown or a lost majority. */
#define RECOVERY_PATIENCE (USEC_PER_SEC * 15 * 60)

typedef struct Absence {
        char *machine;
        char *volume;        /* NULL: the machine is away. Otherwise it runs, and cannot read this one */
        uint64_t registered; /* the index of the registration that has ended, or of the first such report */
        Usec first_seen;
        Usec since; /* the same, or when the mirror was last read anew: the machine may have been back unnoticed */
        bool signed_off;
} Absence;

/* Zeroed is empty. */
typedef struct Absences {
        Map all;        /* machine ID → Absence */
        Map unreadable; /* a volume's name → Absence */
        uint64_t loads, volume_changes;
} Absences;

void absences_deinit(Absences *absences);

/* Call it after each change of the mirror. Without memory a machine is missing, and is not recovered. */
void absences_follow(Absences *absences, const Registry *registry, Usec now);

/* The absence of the group's home, or else the longest of one of its volumes. NULL: there is none. */
const Absence *absences_find(const Absences *absences, const Registry *registry, const CopyGroup *group);

/* The longest of one of its volumes, also if the home has gone since. NULL: there is none. */
const Absence *absences_find_unreadable(const Absences *absences, const CopyGroup *group);

typedef struct RecoveryTerms {
        Usec after;            /* RecoverAfter= */
        Usec ttl;              /* of the home's registration */
        bool is_clean;         /* the home has announced its shutdown */
        Usec regained;         /* when this daemon started, or last got the store back after an outage */
        Usec unreadable_since; /* 0: the home could read the data for as long as it was there */
        bool is_lossless;      /* a partner takes over with all writes, so the home gets no 15 minutes */
        unsigned drift;
} RecoveryTerms;

typedef enum Patience {
        PATIENCE_NONE,
        PATIENCE_SHUTDOWN,
        PATIENCE_OUTAGE,
} Patience;

typedef struct RecoveryDue {
        Usec at;
        Patience patience; /* why that is later than RecoverAfter= says */
} RecoveryDue;

RecoveryDue absence_due(const Absence *absence, const RecoveryTerms *terms);
