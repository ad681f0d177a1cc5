#pragma once
/*
 * Brings the files that lie beside a Compose file into a folder that containers write to. A list in the volume remembers
 * what was brought last time, so a file is replaced only if it has changed at the source and not in the volume.
 * Its owner and mode follow by the rules of rights.h.
 */
#include <jansson.h>

#include "base/error.h"
#include "base/str.h"

typedef struct Seed {
        const char *volume; /* the directory of the application's folder volume */
        const char *to;     /* relative to it */
        const char *from;   /* a file or directory; NULL: these files are not at hand */
        const char *key;    /* the list remembers `version` under it, and that is not merged again */
        const char *version;
        const char *owners; /* as in container.json: the checkout that they are from, APP_NO_OWNERS, or "" */
        const char *modes;  /* as there: the checkout of a source without owners, or "" */
        json_t *folders;    /* as there: the owners of the directories that do not exist yet; may be NULL */
        bool is_upload;     /* `from` lies on the volume's disk, so its files may be linked */
        bool mirror;        /* containers only read the files, so those that the source has lost are removed */
        bool cleans;        /* those are removed, too, unless a container has changed them */
} Seed;

enum { SEED_NOT_AT_HAND = 1 /* `from` is NULL, and the volume has another version */ };

/* The paths at which the volume stays as it is, although the source differs. Zeroed is empty. */
typedef struct SeedReport {
        StringList conflicts; /* they have changed on both sides */
        StringList withheld;  /* RIGHTS_WITHHELD. A directory stands for all that is in it */
} SeedReport;

/*
 * Appends to `report`.
 * If the folder has never been filled and holds another file of the same name, it is the service's own: `to` is the
 * only conflict then, and nothing is merged.
 * No symbolic link in the volume is followed. -ENOENT: `from` is NULL, and the volume never got these files.
 */
int seed_merge(const Seed *seed, SeedReport *report, Error *error);

/* Makes those of `folders` that are still missing after all merges. The engine would give them to root. */
int seed_make_folders(const char *volume, json_t *folders, Error *error);
