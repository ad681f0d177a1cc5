#pragma once
/* Copies files from one tree to another (see tree.h), with their owners, modes, times, attributes and hard links. Blocks. */
#include "containers/build/rules.h"
#include "containers/build/tree.h"

typedef struct TreeCopy {
        const char *from, *to; /* paths of the machine, without links; the folder above `to` is there */
        const char *pattern;   /* these two: see TreeWalk */
        const StringList *excludes;
        size_t root_length; /* of the part of `to` that messages leave out */
        BuildRules
                rules; /* whether a file takes the place of a folder, and the reverse: only the classic builder lets it */
        bool gives;    /* all gets this owner */
        uid_t uid;
        gid_t gid;
        const char *mode; /* for mode_apply(); NULL: modes stay */
} TreeCopy;

/* A folder `to` that is there keeps its owner and its mode. */
int tree_copy(const TreeCopy *copy, Error *error);
