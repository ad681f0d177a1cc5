#pragma once
/* Files to and from archives, below the root of the calling thread (see files-view.h). Block. */
#include <sys/stat.h>

#include "base/error.h"
#include "base/str.h"

typedef struct TreePack {
        const char *path; /* of a folder with all in it, or of a file */
        const char *name; /* what that is called in the archive; "": the folder itself is left out of the names */
        bool is_layer;    /* of overlayfs: whiteouts become those of an image's layer */
        const StringList *left_out; /* paths as they are in the archive, without what is in them; may be NULL */
} TreePack;

/* -ENOENT: there is nothing at `path`. */
int tree_pack(const TreePack *pack, int to, Error *error);

/* Several in one archive. */
int tree_pack_all(const TreePack *packs, size_t n, int to, Error *error);

typedef struct TreeUnpack {
        const char *path; /* a folder that is there; links to one are followed */
        bool keep_kinds;  /* a folder does not take the place of a file, nor a file that of a folder */
        bool give;        /* all becomes that user's */
        uid_t uid;
        gid_t gid;
        const char *rename; /* what its only entry is called instead; NULL: all keep their names */
        bool has_mode;      /* all but links get `mode` */
        mode_t mode;
} TreeUnpack;

/* -ENOENT; -ENOTDIR: it is not a folder; -EROFS; -EBADMSG: not an archive; -EEXIST: with keep_kinds. */
int tree_unpack(const TreeUnpack *unpack, int from, Error *error);

/* Whether archives and layers keep the extended attribute of that name. */
bool tree_keeps_attribute(const char *name);

/* Whether a file is one that tree_unpack() takes. */
bool tree_is_archive(const char *path);
