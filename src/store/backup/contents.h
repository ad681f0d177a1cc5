#pragma once
/*
 * What a backup has in it, once it is opened (sealed.h): who made it, the authority, and all keys as an export of the store's tree
 * (docs/formats/backup.md). Pure.
 */
#include "base/buffer.h"
#include "base/error.h"
#include "store/tree/tree.h"

/* Owns its strings. "" where there is nothing. */
typedef struct BackupHead {
        char *cluster, *machine;
        char *authority, *authority_key; /* PEM; the key only with the certificate */
        char *files_keys;                /* the keys of the sealed files, as a voter has them on its disk */
        bool without_users;              /* whoever made it may not read users and roles */
} BackupHead;

void backup_head_deinit(BackupHead *head);
#define _cleanup_backup_head_ _cleanup_(backup_head_deinit)

/* What comes before the export. NULL counts as "". */
int backup_head_format(const BackupHead *head, Buffer *to);

typedef struct BackupReader BackupReader;

int backup_reader_new(const TreeOptions *options, BackupReader **ret); /* -ENOMEM */
BackupReader *backup_reader_free(BackupReader *reader);                /* NULL is allowed; returns NULL */
CLEANUP_DEFINE(BackupReader, backup_reader_free)

/* The next bytes. -EBADMSG, -ENOTSUP (of a later version) with `error`. */
int backup_reader_feed(BackupReader *reader, Slice bytes, Error *error);

/* After the last: the head, which the caller owns, the keys in place of the tree's contents, and when they were so. */
int backup_reader_finish(BackupReader *reader, BackupHead *ret_head, Tree *tree, WallUsec *ret_time, Error *error);

/* How much higher the first index of a restored cluster is: more than any other can have counted since. */
#define BACKUP_INDEX_STEP ((uint64_t)1000000000000)

/* Makes the tree of a backup that of a cluster which begins `now`: what belonged to machines is gone, its indexes exceed all that there were, and
 * only members may use what is guarded. `then`: of backup_reader_finish(). `note`: a new random text, by which fleet notices the restore. */
int backup_prepare(Tree *tree, WallUsec then, WallUsec now, const char *note);
