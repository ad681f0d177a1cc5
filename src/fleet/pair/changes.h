#pragma once
/* The changes of a record that the engine and people make. Each works on a record that owns its lists. Pure. */
#include "fleet/pair/record.h"

/* What becomes of the data that a volume has had in the pair. */
typedef enum PairParting {
        PAIR_PARTING_DELETED,  /* with the next sweep */
        PAIR_PARTING_GIVEN_UP, /* it may have writes that nothing else has, so it is never deleted */
} PairParting;

/*
 * Begins a change of the list of volumes. With `needs_proof`, old data stays until the units have worked with the new.
 * `generation` is at least pair_next_generation().
 */
void pair_begin_switch(PairRecord *record, uint64_t generation, const char *subject, bool needs_proof);

/* After that. The volume gets the folder of this switch; `replaced` is the mark of its plain data. -ENOMEM. */
int pair_take_in(PairRecord *record, const char *name, uint64_t replaced);

/* Likewise. It is no error if the pair lacks the volume. -ENOMEM. */
int pair_let_go(PairRecord *record, const char *name, PairParting parting);

/* No machine deletes the files that it has now. */
void pair_spare_files(PairRecord *record);

/* A person has decided that only the data on this member counts. `now_msec` outranks all that a restore has forgotten. */
void pair_choose_home(PairRecord *record, const char *machine, const char *epoch, uint64_t now_msec);
