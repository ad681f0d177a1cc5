#pragma once
/*
 * A mirror is the engine's copy of a client's folder, kept so that the next build needs only the files that have changed. Mirrors
 * lie among the store's temporary files, so a new start of the engine removes them. One build at a time has a mirror.
 */
#include "containers/image/image-store.h"

typedef struct Mirror {
        char *path;  /* of the mirror itself */
        char *files; /* the folder in it that stands for the client's */
        int lock;    /* open as long as a build has it */
} Mirror;

/*
 * Takes a free mirror of the folder that `key` names, or a new one. Where there are several, the one that had the same `selection`
 * of files is taken.
 */
int mirror_take(ImageStore *store, const char *key, const char *selection, Mirror *ret, Error *error);
void mirror_release(Mirror *mirror);

/* Adds the paths of all. */
int mirror_list(const ImageStore *store, StringList *ret);

bool mirror_is_taken(const char *path);
