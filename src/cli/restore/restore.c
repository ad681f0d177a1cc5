/* restore: begins a cluster on this machine, as `faering cluster init` does, with what a backup contains. */
#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <time.h>

#include "base/random.h"
#include "base/time-text.h"
#include "cli/backup/backup.h"
#include "cli/cluster/network.h"
#include "cli/refuse-context.h"
#include "cli/restore/restore.h"
#include "cli/store/new-member.h"
#include "cluster/rules/founding.h"
#include "cluster/system.h"
#include "fleet/secrets/store.h"
#include "os/file.h"
#include "os/user-file.h"
#include "store/backup/contents.h"
#include "store/backup/sealed.h"
#include "store/log/data-directory.h"
#include "store/log/disk-directory.h"

#define MACHINE_STATE "/var/lib/faering"

enum { PIECE_BYTES = 256 << 10 };

void restored_deinit(Restored *restored) {
        backup_head_deinit(&restored->head);
        if (restored->has_tree)
                tree_deinit(&restored->tree);
}

/* NULL: the cluster has never sealed anything. */
static const Node *find_files_keys(const Restored *restored) {
        const Node *record;

        return tree_find(&restored->tree, slice_from(TREE_KEYS SECRET_STORE_KEYS), &record, NULL) == 0 && !record->dir
                       ? record
                       : NULL;
}

bool restored_lacks_files_key(const Restored *restored) {
        const Node *record = find_files_keys(restored);

        return record && !secret_store_record_opens(value_slice(record->value), restored->head.files_keys,
                                                    restored->head.authority_key);
}

static SavedAuthority authority_of(const Restored *restored) {
        return (SavedAuthority){restored->head.authority, restored->head.authority_key};
}

int restored_prepare(BackupReader *reader, Restored *ret, Error *error) {
        char note[sizeof("0123456789abcdef")];
        SavedAuthority authority;
        uint64_t number;
        int r = tree_init(&ret->tree, NULL);

        if (r < 0)
                return r;
        ret->has_tree = true;
        r = backup_reader_finish(reader, &ret->head, &ret->tree, &ret->time, error);
        if (r < 0)
                return r;
        ret->index = ret->tree.index;
        random_secret(&number, sizeof(number));
        (void)snprintf(note, sizeof(note), "%llx", (unsigned long long)number);
        r = backup_prepare(&ret->tree, ret->time, clock_wall(), note);
        if (r < 0)
                return error_set_errno(error, r, "its keys cannot become those of a new cluster");
        authority = authority_of(ret);
        return restore_check_authority(&authority, error);
}

/* ---- reading ---- */

static int on_opened(void *userdata, Slice bytes, Error *error) {
        return backup_reader_feed(userdata, bytes, error);
}

static int read_pieces(int fd, SealedReader *sealed, Error *error) {
        _cleanup_free_ char *piece = malloc(PIECE_BYTES);
        ssize_t got = 1;
        int r = piece ? 0 : -ENOMEM;

        while (r >= 0 && got > 0) {
                got = read(fd, piece, PIECE_BYTES);
                if (got < 0 && errno != EINTR)
                        return error_set_errno(error, -errno, "cannot read it");
                if (got > 0)
                        r = sealed_reader_feed(sealed, (Slice){piece, (size_t)got}, error);
                got = got < 0 ? 1 : got;
        }
        return r < 0 ? r : sealed_reader_finish(sealed, error);
}

static int read_backup(const char *path, Slice passphrase, Slice bytes, Restored *restored, Error *error) {
        _cleanup_(backup_reader_freep) BackupReader *contents = NULL;
        _cleanup_(sealed_reader_freep) SealedReader *sealed = NULL;
        bool is_input = str_equals(path, "-");
        _cleanup_close_ int fd = is_input ? fcntl(STDIN_FILENO, F_DUPFD_CLOEXEC, 3) : user_file_open(path);
        int r;

        if (fd < 0)
                return error_set_errno(error, -errno, "cannot read %s", path);
        r = backup_reader_new(NULL, &contents);
        if (r >= 0)
                r = sealed_reader_new(passphrase, on_opened, contents, &sealed);
        if (r >= 0) {
                sealed_reader_also_try(sealed, bytes.length > 0 ? bytes : passphrase);
                r = read_pieces(fd, sealed, error);
        }
        if (r >= 0)
                r = restored_prepare(contents, restored, error);
        return r < 0 && error->text[0] ? error_prefix(error, r, "%s", is_input ? "standard input" : path) : r;
}

/* ---- the new cluster ---- */

/* As the first member of a new store would have it on disk. */
static int write_data(void *userdata, const char *peer_url, Error *error) {
        _cleanup_(disk_directory_freep) Disk *disk = NULL;
        _cleanup_free_ char *attributes = str_printf("{\"peerURLs\":[\"%s\"]}", peer_url);
        Restored *restored = userdata;
        /* Even an empty list makes fleet look for the keys, which the CA may open. */
        const char *keys = *restored->head.files_keys ? restored->head.files_keys : KEYRING_EMPTY;
        const ReplicaConfig config = new_member_config();
        /* the store's user has to reach what is in it */
        int r = attributes ? file_make_folder(MACHINE_STATE, 0755, error) : -ENOMEM;

        if (r >= 0 && find_files_keys(restored))
                r = file_make_folder(MACHINE_FLEET_DATA, 0755, error)
                            ?: file_replace(MACHINE_FILES_KEYS, 0600, slice_from(keys), true, error);
        if (r >= 0)
                r = data_directory_open(MACHINE_STORE_DATA, NULL, &disk, error);
        return r < 0 ? r : replica_found_with(&config, &restored->tree, 1, 1, attributes, disk, error);
}

/* ---- the verb ---- */

static void print_contents(const Restored *restored) {
        const TimeText when = time_text_utc(restored->time / (WallUsec)USEC_PER_SEC, "%F %T UTC");
        const char *cluster = restored->head.cluster;
        const SavedAuthority authority = authority_of(restored);
        const char *why = restore_needs_new_authority(&authority);

        printf("Backup of cluster %s%s%sat index %llu, made %s%s%s.\n", *cluster ? "\"" : "", cluster,
               *cluster ? "\" " : "", (unsigned long long)restored->index, when.text,
               *restored->head.machine ? " on " : "", restored->head.machine);
        if (restored->head.without_users)
                printf("It lacks users and roles: if the cluster had some, create them again.\n");
        if (restored_lacks_files_key(restored))
                printf("It lacks the key of the sealed files: docs/secrets.md says how to begin again without them.\n");
        if (why)
                printf("%s, so a new one is made: certificates of \"faering cert create\" have to be made "
                       "again.\n",
                       why);
}

/* The user hears of it before the passphrase is asked for. */
static int check_machine(const ClusterGroup *group, const Newcomer *newcomer, Error *error) {
        Identity identity;
        Arrival arrival;
        int r = cluster_take_machine(group, error) ?: arrival_check(group->system, "restore", &arrival, error);

        return r < 0 ? r : machine_identify(group->system, newcomer, NULL, &identity, error);
}

/* `newcomer` NULL: it is only checked. */
static int restore(const ClusterGroup *group, const char *path, const char *passphrase_file, const Newcomer *newcomer,
                   Error *error) {
        _cleanup_passphrase_ Buffer passphrase = BUFFER_INIT, bytes = BUFFER_INIT;
        _cleanup_(restored_deinit) Restored restored = {0};
        int r = newcomer ? check_machine(group, newcomer, error) : 0;

        if (r < 0)
                return r;
        r = passphrase_get(passphrase_file, &passphrase, &bytes, error);
        if (r < 0)
                return r;
        r = read_backup(path, buffer_slice(&passphrase), buffer_slice(&bytes), &restored, error);
        if (r < 0)
                return r;
        print_contents(&restored);
        cli_flush();
        if (!newcomer)
                return 0;
        return command_restore(group->system, newcomer, &(Restoration){authority_of(&restored), write_data, &restored},
                               error);
}

static int run_restore(void *group, VerbCall *call) {
        _cleanup_free_ char *name = NULL, *address = NULL, *passphrase_file = NULL;
        bool check = false;
        const Option options[] = {
                {"address", 0, OPTION_STRING, "ADDRESS", NULL,
                 "address at which other machines reach this one (default: that of the default route)", &address, NULL},
                {"check", 0, OPTION_SWITCH, NULL, NULL,
                 "only check that the file can be restored, and say what it contains", &check, NULL},
                {"name", 0, OPTION_STRING, "NAME", NULL, "name of this machine (default: the host name)", &name, NULL},
                {"passphrase-file", 0, OPTION_STRING, "FILE", "FAERING_BACKUP_PASSPHRASE_FILE",
                 "read the passphrase from the first line of FILE instead of the terminal", &passphrase_file, NULL},
                {0},
        };
        _cleanup_(system_freep) System *system = system_new(&(SystemConfig){0});
        const ClusterGroup cluster = {.program = "faering", .system = system};
        _cleanup_self_ Self self = {0};
        Error error = ERROR_NONE;
        int r;

        (void)group;
        if (!verb_read(call, options))
                return call->exit_code;
        r = system ? restore(&cluster, call->arguments.items[0], passphrase_file,
                             check ? NULL : &(Newcomer){.name = name, .address = address}, &error)
                   : -ENOMEM;
        if (r != 0)
                return verb_fail(call, &error);
        if (check)
                return CLI_OK;
        if (self_read(system, &self, &error) < 0)
                return verb_fail(call, &error);
        network_fit_machine(&cluster);
        printf("The cluster runs on %s with this data. ", self.own.address);
        return cluster_print_token(&cluster, "restore",
                                   &(TokenOffer){.role = MACHINE_VOTER, .lifetime = TOKEN_LIFETIME});
}

int restore_main(const char *program, int argc, char **argv) {
        static const Verb verb = {
                "restore",
                "FILE",
                "start a cluster on this machine with everything that a backup contains; -: standard input",
                run_restore,
                "restore /srv/monday.backup",
                0};

        if (context_refuse("faering restore", argc, argv) != 0)
                return CLI_FAILED;
        return verb_run(verb_call(&verb, program, argc, argv), NULL);
}
