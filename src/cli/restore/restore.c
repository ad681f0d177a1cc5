/* restore: begins a cluster on this machine, as `faering cluster init` does, with what a backup contains. */
#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <time.h>

#include "base/random.h"
#include "base/shell-word.h"
#include "base/time-text.h"
#include "cli/backup/backup.h"
#include "cli/cluster/network.h"
#include "cli/offsite/verbs.h"
#include "cli/refuse-context.h"
#include "cli/restore/restore.h"
#include "cli/store/new-member.h"
#include "cluster/rules/founding.h"
#include "cluster/system.h"
#include "data/offsite/errand.h"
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
        (void)snprintf(ret->epoch, sizeof(ret->epoch), "%llx", (unsigned long long)number);
        r = backup_prepare(&ret->tree, ret->time, clock_wall(), ret->epoch);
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

/* Where the backup comes from. */
typedef struct Source {
        const char *path;       /* NULL: the off-site repository */
        OffsiteReading reading; /* the options for that */
        Buffer fetched;
        char *passphrase_file;
} Source;

static void source_deinit(Source *source) {
        offsite_reading_deinit(&source->reading);
        buffer_deinit(&source->fetched);
        free(source->passphrase_file);
}

static int read_backup(Source *source, Slice passphrase, Slice bytes, Restored *restored, Error *error) {
        _cleanup_(backup_reader_freep) BackupReader *contents = NULL;
        _cleanup_(sealed_reader_freep) SealedReader *sealed = NULL;
        const char *path = source->path;
        bool is_input = path && str_equals(path, "-");
        _cleanup_close_ int fd = !path ? -1 : is_input ? fcntl(STDIN_FILENO, F_DUPFD_CLOEXEC, 3) : user_file_open(path);
        int r;

        if (path && fd < 0)
                return error_set_errno(error, -errno, "cannot read %s", path);
        r = backup_reader_new(NULL, &contents) ?: sealed_reader_new(passphrase, on_opened, contents, &sealed);
        if (r < 0)
                return r;
        sealed_reader_also_try(sealed, bytes.length > 0 ? bytes : passphrase);
        if (path)
                r = read_pieces(fd, sealed, error);
        else
                r = sealed_reader_feed(sealed, buffer_slice(&source->fetched), error)
                            ?: sealed_reader_finish(sealed, error);
        if (r >= 0)
                r = restored_prepare(contents, restored, error);
        if (r >= 0 || !error->text[0])
                return r;
        return error_prefix(error, r, "%s", is_input ? "standard input" : path ?: "the repository's backup");
}

/* "offsite restore --all" takes the data that goes with this backup. The key is there from the cluster's first moment. */
static int note_origin(Restored *restored, const OffsiteReading *reading) {
        json_auto_t *origin = json_pack("{s:s, s:I}", "epoch", restored->epoch, "backup",
                                        (json_int_t)(restored->time / (WallUsec)USEC_PER_SEC));
        _cleanup_free_ char *text = NULL;
        Command command = {.kind = COMMAND_SET, .path = slice_from(TREE_KEYS OFFSITE_ORIGIN_KEY), .time = clock_wall()};
        const Node *settings;

        if (tree_find(&restored->tree, slice_from(TREE_KEYS OFFSITE_SETTINGS_KEY), &settings, NULL) != 0)
                return 0;
        if (errand_put_choice(reading, origin) < 0 || !(text = json_dumps(origin, JSON_COMPACT)))
                return -ENOMEM;
        command.value = slice_from(text);
        return tree_apply(&restored->tree, &command, NULL, NULL) < 0 ? -ENOMEM : 0;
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
static int restore(const ClusterGroup *group, Source *source, const Newcomer *newcomer, Error *error) {
        _cleanup_passphrase_ Buffer passphrase = BUFFER_INIT, bytes = BUFFER_INIT;
        _cleanup_(restored_deinit) Restored restored = {0};
        const json_t *snapshot;
        int r = newcomer ? check_machine(group, newcomer, error) : 0;

        if (r < 0)
                return r;
        r = source->path ? 0 : offsite_fetch_backup(&source->reading, &source->fetched, &snapshot, error);
        if (r < 0)
                return r;
        r = passphrase_get(source->passphrase_file, &passphrase, &bytes, error);
        if (r < 0)
                return r;
        r = read_backup(source, buffer_slice(&passphrase), buffer_slice(&bytes), &restored, error);
        if (r < 0)
                return r;
        if (note_origin(&restored, &source->reading) < 0)
                return error_set(error, -ENOMEM, "out of memory");
        print_contents(&restored);
        cli_flush();
        if (!newcomer)
                return 0;
        return command_restore(group->system, newcomer, &(Restoration){authority_of(&restored), write_data, &restored},
                               error);
}

/* Without --env-file, the verb needs its argument. */
static int read_source(VerbCall *call, Source *source) {
        OffsiteReading *reading = &source->reading;

        if (reading->env_file && call->arguments.length > 0)
                return cli_refuse("faering restore", "give either a file or --env-file");
        if (reading->env_file)
                return offsite_read_at(reading);
        if (!verb_check_arguments(call))
                return call->exit_code;
        if (reading->when || reading->cluster || reading->writer > 0 || reading->image)
                return cli_refuse("faering restore", "--at, --cluster, --image and --writer need --env-file");
        source->path = call->arguments.items[0];
        return CLI_OK;
}

static int run_restore(void *group, VerbCall *call) {
        const Ui ui = cli_ui("faering restore");
        _cleanup_(source_deinit) Source source = {.reading.offsite.ui = &ui, .fetched = BUFFER_INIT};
        _cleanup_free_ char *name = NULL, *address = NULL;
        bool check = false;
        const Option options[] = {
                {"address", 0, OPTION_STRING, "ADDRESS", NULL,
                 "address at which other machines reach this one (default: that of the default route)", &address, NULL},
                {"check", 0, OPTION_SWITCH, NULL, NULL,
                 "only check that the file can be restored, and say what it contains", &check, NULL},
                {"name", 0, OPTION_STRING, "NAME", NULL, "name of this machine (default: the host name)", &name, NULL},
                {"passphrase-file", 0, OPTION_STRING, "FILE", "FAERING_BACKUP_PASSPHRASE_FILE",
                 "read the passphrase from the first line of FILE instead of the terminal", &source.passphrase_file,
                 NULL},
                {"env-file", 0, OPTION_STRING, "FILE", NULL,
                 "take the backup from the off-site repository that these variables name, and from no file",
                 &source.reading.env_file, NULL},
                OFFSITE_CHOICE_OPTIONS(source.reading),
                OFFSITE_WRITER_OPTION(source.reading),
                {0},
        };
        _cleanup_(system_freep) System *system = system_new(&(SystemConfig){0});
        const ClusterGroup cluster = {.program = "faering", .system = system};
        _cleanup_self_ Self self = {0};
        Error error = ERROR_NONE;
        int r;

        (void)group;
        if (!verb_read_options(call, options))
                return call->exit_code;
        r = read_source(call, &source);
        if (r != CLI_OK)
                return r;
        r = system ? restore(&cluster, &source, check ? NULL : &(Newcomer){.name = name, .address = address}, &error)
                   : -ENOMEM;
        if (r != 0)
                return verb_fail(call, &error);
        if (check)
                return CLI_OK;
        if (self_read(system, &self, &error) < 0)
                return verb_fail(call, &error);
        network_fit_machine(&cluster);
        printf("The cluster runs on %s with this data. ", self.own.address);
        r = cluster_print_token(&cluster, "restore", &(TokenOffer){.role = MACHINE_VOTER, .lifetime = TOKEN_LIFETIME});
        if (r == CLI_OK && !source.path)
                printf("\nWhen all machines have joined, this brings the data back:\n\n    faering offsite restore "
                       "--all%s%s\n",
                       user_file_is_stream(source.reading.env_file) ? "" : " --env-file ",
                       user_file_is_stream(source.reading.env_file) ? "" : shell_word(source.reading.env_file).text);
        return r;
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
