#pragma once
/* `faering backup` and `faering restore`: the whole cluster in one file. */
#include "base/buffer.h"
#include "cli/verb.h"
#include "store/backup/contents.h"

int backup_main(const char *program, int argc, char **argv);

/* A backup that has been read. */
typedef struct Restored {
        BackupHead head;
        Tree tree;
        bool has_tree;
        WallUsec time;                          /* of the backup */
        uint64_t index;                         /* of its store */
        char epoch[sizeof("0123456789abcdef")]; /* that the new cluster has */
} Restored;

void restored_deinit(Restored *restored);

/* Whether it has sealed files that nobody could open after a restore. */
bool restored_lacks_files_key(const Restored *restored);

/* Ends the reading, and does all that a restore does before it touches the machine. `ret` is zeroed. "backup" and
 * "restore --check" call it, too, so that neither accepts what "restore" would refuse. */
int restored_prepare(BackupReader *reader, Restored *ret, Error *error);

/*
 * The first line of `file`, decoded; NULL: what somebody types at the terminal. To open a backup, give `ret_bytes`. It gets
 * the line's bytes, which earlier releases used. Without it the passphrase is new, and is typed twice.
 */
int passphrase_get(const char *file, Buffer *ret, Buffer *ret_bytes, Error *error);
void passphrase_deinit(Buffer *passphrase);
#define _cleanup_passphrase_ _cleanup_(passphrase_deinit)
