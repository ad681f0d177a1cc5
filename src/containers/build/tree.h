#pragma once
/*
 * Reading trees of files that strangers have made. A tree's root is a folder of this machine, and links in it are followed as if
 * it were "/". Nothing else may change a tree meanwhile. All of this blocks.
 */
#include <sys/stat.h>

#include "base/error.h"
#include "base/str.h"

/* *ret: the machine's path for `path` in the tree, without links. Its last parts need not exist. -ELOOP. */
int tree_follow(const char *root, const char *path, char **ret, Error *error);

typedef struct TreeEntry {
        const char *path;  /* the machine's */
        const char *below; /* "" for the top, and "/a/b" for what is in it */
        const struct stat *info;
        bool is_left;    /* a folder comes a second time, after all that is in it */
        bool only_leads; /* a folder that is not wanted itself, but something in it is */
} TreeEntry;

typedef struct TreeWalk {
        const char *top;            /* a folder or a file */
        const char *pattern;        /* only what it matches below the top is wanted; NULL: all */
        const StringList *excludes; /* as .dockerignore has them; may be NULL */
        int (*visit)(void *userdata, const TreeEntry *entry, Error *error);
        void *userdata;
} TreeWalk;

/* Visits what is wanted, in the order of the names. Links are not followed. */
int tree_walk(const TreeWalk *walk, Error *error);

/* Adds "/a/b" for each path below `top` that `pattern` matches as a whole. */
int tree_match(const char *top, const char *pattern, StringList *ret, Error *error);

/* The calling thread gets mounts and a umask of its own. The mounts go with it, also when the program is killed. */
int tree_own_mounts(Error *error);

/* Mounts layers (see image_lower_directories()) in `folder`, which is made. *ret_root is where they are then. */
int tree_mount(const char *folder, const char *lower, char **ret_root, Error *error);
