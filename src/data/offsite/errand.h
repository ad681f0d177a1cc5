#pragma once
/*
 * What "faering offsite restore --all" has the off-site service of one machine do (docs/formats/offsite.md). The command writes
 * the errand into the store, and the service its answer. So the work outlasts the command, and begins again after a reboot.
 */
#include "data/offsite/offsite.h"

typedef enum ErrandKind {
        ERRAND_LOOK,   /* measures the disks, and tries to open the repository */
        ERRAND_LIST,   /* chooses a snapshot for each volume */
        ERRAND_IMAGES, /* loads the applications' images */
        ERRAND_COPY,   /* fetches one copy */
        ERRAND_KINDS,
} ErrandKind;

extern const char *const errand_kind_names[ERRAND_KINDS];

/* The answer to the machine's present errand, or NULL. It has "ended" once the work is over. Borrowed. */
json_t *errand_find_answer(const json_t *notes, const char *machine);

/* Whether the machine has an errand that it has not ended. */
bool errand_is_open(const json_t *notes, const char *machine);

/* Does that errand. Its failure goes into the answer, and only the store's is returned. */
int errand_run(Offsite *offsite, const char *machine, Error *error);

/* Sets "when", "at", "cluster" and "writer" in the record, as far as the user has given them. -ENOMEM. */
int errand_put_choice(const OffsiteReading *reading, json_t *record);

/* The other way round, for those that `reading` lacks. A time such as "2h" keeps the meaning that it had then. -ENOMEM. */
int errand_take_choice(const json_t *record, OffsiteReading *reading);
