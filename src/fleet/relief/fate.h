#pragma once
/*
 * What becomes of each unit on an ill machine. The engine carries that out, and the API tells it to people, so both say
 * the same. Pure.
 */
#include "fleet/registry/copies.h"
#include "fleet/registry/illness.h"

/* docs/formats/illness.md explains the words. */
typedef enum FateKind {
        FATE_UNHARMED,
        FATE_MOVES,
        FATE_RECOVERS,
        FATE_RESTS,
        FATE_SPARE,
        FATE_NO_REFUGE,
        FATE_WANDERED,
        FATE_UNGUARDED,
        FATE_STAYS,
        FATE_KINDS,
} FateKind;

extern const char *const fate_words[FATE_KINDS];

/* Zeroed, the unit is not harmed. */
typedef struct Fate {
        FateKind kind;
        IllnessSet harms;
        const PictureMachine *to; /* where it is to go; NULL: it is on its way already, or does not move */
        bool is_useless; /* it cannot serve where it is, so nothing is gained by starting its successor first */
        CopyGroup group; /* without volumes if it is tied to none */
        const RegistryRelief *record; /* that holds it back, with FATE_WANDERED */
} Fate;

void fate_deinit(Fate *fate);
#define _cleanup_fate_ _cleanup_(fate_deinit)

/* Fills a zeroed fate for a unit that is placed, and not global. Borrows from the picture and the mirror. -ENOMEM. */
int fate_judge(const Registry *registry, const Picture *picture, const PictureUnit *unit, Fate *ret);

/* The latest move of the volume that an illness has caused, whatever became of it. NULL: the store has none. */
RegistryTransfer *fate_find_move(const Registry *registry, const char *volume);

/* ---- roles.c ---- */

/* The other instances of a service: those with its first role, or without a role those of its template. */
typedef struct Siblings {
        size_t count;
        size_t working;               /* those that run on machines without an illness */
        size_t better;                /* those that run on machines that are better off */
        bool has_holder;              /* one of the latter holds the role */
        const RegistryRelief *blamed; /* one has given the role up elsewhere, for an illness that the role may cause */
} Siblings;

Siblings siblings_survey(const Registry *registry, const Picture *picture, const PictureUnit *unit, IllnessSet harms);

/* Changes the fate of a unit that stays where it is, if another instance does its work or could take its role. */
void siblings_relieve(const Registry *registry, const Picture *picture, const PictureUnit *unit, Fate *fate);
