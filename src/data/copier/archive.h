#pragma once
/*
 * One volume as a tar archive, with numeric owners, modes, times, extended attributes, ACLs, hard links and holes.
 * Blocks. Nothing else may change the files meanwhile. fleet's own marks are left out in both directions.
 */
#include "base/buffer.h"
#include "base/error.h"
#include "base/str.h"

/* Writes all of `bytes`, or returns -errno. file_write_all() is one. */
typedef int (*ArchiveWrite)(int fd, Slice bytes);

/* Writes a pax archive of the directory `path`, whose entries begin with "./", or of the file `path`, which is called
 * `file_name` in it. Sockets are left out. After a failure the archive has no end mark. */
int archive_pack(const char *path, const char *file_name, ArchiveWrite write, int fd, Error *error);

enum { ARCHIVE_START = 1024 };

/* What has counted against the limits. */
typedef struct ArchiveClaims {
        uint64_t entries, bytes;
} ArchiveClaims;

typedef struct ArchiveUnpack {
        const char *path;      /* does not exist yet */
        const char *file_name; /* an archive with only a file of this name makes `path` that file; may be NULL */
        bool must_be_file;     /* the archive must have only one file, of any name */
        uint64_t (*room)(const char *path); /* the bytes that may still be written; asked again and again */
        /*
         * `path` is a directory that exists, and the archive is a project. Owners and attributes are dropped, modes lose what a
         * umask of 022 takes, and devices and pipes are refused.
         */
        bool is_project;
        bool may_have_apple_doubles; /* the files "._NAME" are left out, since the tar of macOS may have added them */
        uint64_t bytes_max;          /* of the decompressed archive, and of all files with their holes; 0: no limit */
        uint64_t entries_max;        /* with the directories that the archive implies; 0: no limit */
        ArchiveClaims *claims;       /* for several archives that share the limits; may be NULL */
        Buffer *start; /* gets the first bytes of the decompressed archive, up to ARCHIVE_START; may be NULL */
} ArchiveUnpack;

/*
 * Reads `fd` to its end: a tar archive, plain or compressed with gzip, bzip2, xz or zstd. Writes only at `path`, and
 * for a moment at `path`~. Does not sync, and leaves what it has written after a failure. `ret_bytes` is the size of
 * the files without holes. -EBADMSG: the archive is damaged, incomplete, or leads outside. -EFBIG: it is
 * larger than `bytes_max`. -EMSGSIZE: it has too many entries. -ENOSPC.
 */
int archive_unpack(int fd, const ArchiveUnpack *unpack, uint64_t *ret_bytes, Error *error);
