#pragma once
/* The project that an application is deployed from. Many projects have a folder of the same name, such as "docker". Pure. */
#include "base/str.h"

/* Zeroed is unknown, as for an application of 0.3.0. */
typedef struct Origin {
        StringList remotes; /* of its git repository, as HOST/PATH */
        char *path;         /* in that repository. This and the next may be NULL */
        char *folder;       /* HOST:/PATH */
} Origin;

void origin_deinit(Origin *origin);

/* Adds the URL without its scheme, credentials and port, since those differ between checkouts. -ENOMEM. */
int origin_add_remote(Origin *origin, Slice url);

typedef enum OriginMatch {
        ORIGIN_SAME,
        ORIGIN_OTHER_FOLDER, /* and git cannot tell */
        ORIGIN_OTHER_PROJECT,
} OriginMatch;

OriginMatch origin_compare(const Origin *stored, const Origin *own);

/* Makes `stored` know the project as `own` does, too. -ENOMEM. */
int origin_merge(Origin *stored, const Origin *own);
