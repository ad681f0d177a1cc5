#pragma once
/* Decides which application a command means if it names none, and is typed in a project's folder. Pure. */
#include "app/model/head.h"

/* What this computer knows of the project. All is borrowed. */
typedef struct FolderFacts {
        const char *name; /* as Compose chooses it; "": the folder gives none */
        bool is_named;    /* by a variable or the file, and not after its folder */
        const Origin *origin;
        const char *here; /* the working directory as HOST:/PATH, which may lie below the project's folder */
} FolderFacts;

/*
 * `heads` has one for each of `names`, and *ret is borrowed from those. A command that `changes` something gets an
 * application only if it can mean no other. With `error`: -ENOENT if the project has none, and -ENOTUNIQ in doubt.
 */
int app_choose_by_folder(const FolderFacts *folder, const StringList *names, const Head *heads, bool changes,
                         const char **ret, Error *error);
