#pragma once
/* The volumes that "faering app remove --volumes" deletes. Functions return 0, or the exit code after saying why. */
#include "cli/app/change.h"

typedef enum OwnFate { OWN_DELETED, OWN_SET_ASIDE } OwnFate;

/* Zeroed but for its fate, it is empty. */
typedef struct OwnVolumes {
        OwnFate fate;
        StringList names;
        StringList mounts;  /* these have driver options, so their files lie elsewhere and outlast a removal */
        Buffer facts;       /* what becomes of them, without a last line end */
        StringList staying; /* a sentence for each that the application uses, and that stays */
} OwnVolumes;

void own_volumes_deinit(OwnVolumes *own);

/* While the application still has its versions. It fails if one of them is on a machine that is away. */
int own_volumes_find(App *app, OwnVolumes *own);

/* Once its versions are forgotten: deletes all that is left of its own volumes, and fails unless none remains. */
int own_volumes_remove_rest(App *app);

/* Once its units are gone. One that fails does not keep the others. */
int own_volumes_remove(App *app, const OwnVolumes *own);
