/* backup: a copy of a member's data directory that can begin a cluster of its own. */
#include <errno.h>
#include <inttypes.h>

#include "base/shell-word.h"
#include "cli/store/new-member.h"
#include "cli/store/store.h"
#include "store/import/etcd-data.h"
#include "store/log/data-directory.h"
#include "store/log/disk-directory.h"
#include "store/replica/replica.h"

enum { TRIES_MAX = 5 /* a server that runs may change what is read */ };

/* -ENOENT or -EINVAL when there is no data of ours; knows etcd's by its folders. */
static int check_source(const char *path, Disk *disk, Error *error) {
        int r = log_exists(disk);

        if (r > 0)
                return 0;
        if (r < 0)
                return error_set_errno(error, r, "cannot read the directory %s", path);
        if (etcd_data_is_there(path))
                return error_set(error, -EINVAL,
                                 "%s is a data directory of etcd (it contains member/wal): back it up with etcd's own "
                                 "etcdctl, or import its keys with \"faering store import %s --data-dir NEW\"",
                                 path, shell_word(path).text);
        return error_set(error, -ENOENT,
                         "%s does not contain a store's log: --data-dir must be the same as the server's "
                         "--data-dir", path);
}

static int copy(const ReplicaConfig *config, const StoreArguments *arguments, ReplicaBackup *ret, Error *error) {
        _cleanup_(disk_directory_freep) Disk *from = NULL, *to = NULL;
        int r = data_directory_read(arguments->data_dir, arguments->wal_dir, &from, error);

        if (r >= 0)
                r = check_source(arguments->data_dir, from, error);
        if (r >= 0)
                r = data_directory_open(arguments->backup_dir, arguments->backup_wal_dir, &to, error);
        if (r < 0)
                return r;
        for (int tries = 0; tries < TRIES_MAX; tries++) {
                *error = ERROR_NONE;
                r = replica_backup(config, from, to, ret, error);
                if (r != -EBADMSG && r != -ENOENT)
                        break;
        }
        return r;
}

static int complain(const StoreGroup *group, const char *text) {
        return store_complain(group, CLI_FAILED, text, text);
}

static void print_done(const ReplicaConfig *config, const StoreArguments *arguments, const ReplicaBackup *done) {
        printf("Copied %zu keys and directories of %s, at index %" PRIu64 ", to %s, as member %" PRIx64 " of cluster "
               "%" PRIx64 ".\n",
               done->keys, arguments->data_dir, done->index, arguments->backup_dir, config->id, config->cluster);
        if (done->cut_bytes > 0)
                printf("Omitted %" PRIu64 " bytes of an unfinished write, which was never acknowledged.\n",
                       done->cut_bytes);
        printf("Start it with: faering-store --data-dir %s --force-new-cluster. Then run \"member update\" with its "
               "peer URL, and \"member add\" for the other members.\n",
               arguments->backup_dir);
}

static int run(StoreGroup *group, const StoreArguments *arguments) {
        ReplicaConfig config = new_member_config();
        Error error = ERROR_NONE;
        ReplicaBackup done;

        (void)store_check_words(group, arguments, NULL); /* it only warns of further words */
        if (!arguments->data_dir || !*arguments->data_dir || !arguments->backup_dir || !*arguments->backup_dir)
                return complain(group, "--data-dir (what to back up) and --backup-dir (where to) are required");
        if (arguments->with_v3)
                return complain(group, "--with-v3 is not supported: this store has no v3 keys");
        if (copy(&config, arguments, &done, &error) < 0)
                return complain(group, error.text[0] ? error.text : "out of memory");
        if (!group->old)
                print_done(&config, arguments, &done);
        return CLI_OK;
}

static const StoreFlag flags[] = {
        {"data-dir", NULL, STORE_FLAG_TEXT, STORE_AT(data_dir), "DIR",
         "data directory of the member; its server can be running", "Path to the etcd data dir", NULL, NULL},
        {"wal-dir", NULL, STORE_FLAG_TEXT, STORE_AT(wal_dir), "DIR",
         "directory of its log, if separate and moved since the last run", "Path to the etcd wal dir", NULL, NULL},
        {"backup-dir", NULL, STORE_FLAG_TEXT, STORE_AT(backup_dir), "DIR", "directory for the copy; created if missing",
         "Path to the backup dir", NULL, NULL},
        {"backup-wal-dir", NULL, STORE_FLAG_TEXT, STORE_AT(backup_wal_dir), "DIR", "directory for the copy's log, if "
                                                                                   "separate", "Path to the backup wal dir",
         NULL, NULL},
        {"with-v3", NULL, STORE_FLAG_SWITCH, STORE_AT(with_v3), NULL, NULL, "Backup v3 backend data", NULL, NULL},
        {0},
};

const StoreCommand store_verb_backup = {
        .name = "backup",
        .arguments = "--data-dir DIR --backup-dir DIR",
        .summary = "copy a data directory for use with --force-new-cluster",
        .example = "backup --data-dir /var/lib/faering/store --backup-dir /srv/store-monday",
        .old_arguments = " ",
        .old_summary = "backup an etcd directory",
        .flags = flags,
        .run = run,
};
