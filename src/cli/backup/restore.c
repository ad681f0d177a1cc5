/* restore: begins a cluster on this machine, as `faering cluster init` does, with what a backup contains. */
#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <time.h>

#include "backup/contents.h"
#include "backup/sealed.h"
#include "cli/backup/backup.h"
#include "cli/cluster/this-machine.h"
#include "cli/store/new-member.h"
#include "os/file.h"
#include "store/log/data-directory.h"
#include "store/log/disk-directory.h"

#define MACHINE_STATE "/var/lib/faering"

enum { PIECE_BYTES = 256 << 10 };

typedef struct Restored {
        BackupHead head;
        Tree tree;
        WallUsec time; /* of the backup */
} Restored;

static void restored_deinit(Restored *restored) {
        backup_head_deinit(&restored->head);
        tree_deinit(&restored->tree);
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

static int read_backup(const char *path, Slice passphrase, Restored *restored, Error *error) {
        _cleanup_(backup_reader_freep) BackupReader *contents = NULL;
        _cleanup_(sealed_reader_freep) SealedReader *sealed = NULL;
        bool is_input = str_equals(path, "-");
        _cleanup_close_ int fd = is_input ? fcntl(STDIN_FILENO, F_DUPFD_CLOEXEC, 3) : open(path, O_RDONLY | O_CLOEXEC);
        int r;

        if (fd < 0)
                return error_set_errno(error, -errno, "cannot read %s", path);
        r = backup_reader_new(NULL, &contents);
        if (r >= 0)
                r = sealed_reader_new(passphrase, on_opened, contents, &sealed);
        if (r >= 0)
                r = read_pieces(fd, sealed, error);
        if (r >= 0)
                r = backup_reader_finish(contents, &restored->head, &restored->tree, &restored->time, error);
        return r < 0 && error->text[0] ? error_prefix(error, r, "%s", is_input ? "standard input" : path) : r;
}

/* ---- the new cluster ---- */

typedef struct Founding {
        char name[MACHINE_NAME_MAX + 1]; /* of the cluster */
        Buffer authority, authority_key, certificate, key;
} Founding;

static void founding_deinit(Founding *founding) {
        passphrase_deinit(&founding->authority_key);
        passphrase_deinit(&founding->key);
        buffer_deinit(&founding->authority);
        buffer_deinit(&founding->certificate);
}

/* The authority goes on, so that certificates of people stay valid, unless the backup has no key of it. */
static int take_authority(const Restored *restored, Founding *founding, Error *error) {
        const BackupHead *head = &restored->head;
        uint32_t number;
        int r;

        if (*head->authority_key) {
                r = buffer_append_string(&founding->authority, head->authority);
                if (r >= 0)
                        r = buffer_append_string(&founding->authority_key, head->authority_key);
                return r < 0 ? r : authority_read_name(buffer_slice(&founding->authority), founding->name, error);
        }
        random_secret(&number, sizeof(number));
        (void)snprintf(founding->name, sizeof(founding->name), "%08x", number);
        return authority_make(founding->name, &founding->authority, &founding->authority_key, error);
}

static int make_certificate(Founding *founding, const Identity *identity, Error *error) {
        const Authority authority = {buffer_slice(&founding->authority), buffer_slice(&founding->authority_key)};
        _cleanup_buffer_ Buffer request = BUFFER_INIT;
        int r = authority_make_request(&request, &founding->key, error);

        return r < 0 ? r
                     : authority_sign(&authority, buffer_slice(&request), identity, 0, &founding->certificate, error);
}

/* As the first member of a new store would have it on disk. */
static int write_data(Tree *tree, const char *peer_url, Error *error) {
        _cleanup_(disk_directory_freep) Disk *disk = NULL;
        _cleanup_free_ char *attributes = str_printf("{\"peerURLs\":[\"%s\"]}", peer_url);
        const ReplicaConfig config = new_member_config();
        /* the store's user has to reach what is in it */
        int r = attributes ? file_make_folder(MACHINE_STATE, 0755, error) : -ENOMEM;

        if (r >= 0)
                r = data_directory_open(MACHINE_STORE_DATA, NULL, &disk, error);
        return r < 0 ? r : replica_found_with(&config, tree, 1, 1, attributes, disk, error);
}

static int found(const MachineHost *host, const Identity *identity, Restored *restored, Error *error) {
        _cleanup_(founding_deinit) Founding founding = {0};
        _cleanup_free_ char *members = NULL;
        char url[URL_TEXT_MAX];
        MachineSetup setup;
        int r = take_authority(restored, &founding, error);

        if (r >= 0)
                r = make_certificate(&founding, identity, error);
        if (r < 0)
                return r;
        machine_peer_url(identity, url);
        members = str_printf("%s=%s", identity->name, url);
        r = members ? backup_prepare(&restored->tree, restored->time, clock_wall()) : -ENOMEM;
        if (r >= 0)
                r = write_data(&restored->tree, url, error);
        if (r < 0) {
                (void)file_remove_tree(MACHINE_STORE_DATA, NULL);
                return r;
        }
        setup = (MachineSetup){
                .authority = {buffer_slice(&founding.authority), buffer_slice(&founding.authority_key)},
                .certificate = buffer_slice(&founding.certificate),
                .key = buffer_slice(&founding.key),
                .cluster = founding.name,
                .members = members,
        };
        return machine_set_up(host, &setup, error);
}

/* ---- the verb ---- */

static void print_contents(const Restored *restored) {
        time_t seconds = (time_t)(restored->time / (WallUsec)USEC_PER_SEC);
        const char *cluster = restored->head.cluster;
        char when[40] = "?";
        struct tm utc;

        if (gmtime_r(&seconds, &utc))
                (void)strftime(when, sizeof(when), "%Y-%m-%d %H:%M:%S UTC", &utc);
        printf("Backup of cluster %s%s%sat index %llu, made %s%s%s.\n", *cluster ? "\"" : "", cluster,
               *cluster ? "\" " : "", (unsigned long long)restored->tree.index, when,
               *restored->head.machine ? " on " : "", restored->head.machine);
        if (restored->head.without_users)
                printf("It lacks users and roles: if the cluster had some, create them again.\n");
        if (!*restored->head.authority_key)
                printf("It lacks the key of the cluster's CA, so a new one is made: certificates of \"faering "
                       "cluster "
                       "client-cert\" have to be made again.\n");
}

static int restore(const char *path, const char *passphrase_file, const MachineHost *host, const Identity *identity,
                   Error *error) {
        _cleanup_passphrase_ Buffer passphrase = BUFFER_INIT;
        _cleanup_(restored_deinit) Restored restored = {0};
        int r = tree_init(&restored.tree, NULL);

        if (r >= 0)
                r = passphrase_get(passphrase_file, false, &passphrase, error);
        if (r >= 0)
                r = read_backup(path, buffer_slice(&passphrase), &restored, error);
        if (r < 0)
                return r;
        print_contents(&restored);
        cli_flush();
        return identity ? found(host, identity, &restored, error) : 0;
}

int backup_verb_restore(void *group, int argc, char **argv) {
        _cleanup_free_ char *path = NULL, *name = NULL, *address = NULL, *passphrase_file = NULL;
        bool check = false;
        const Option options[] = {
                {"address", 0, OPTION_STRING, "ADDRESS", NULL,
                 "address at which other machines reach this one (default: that of the default route)", &address, NULL},
                {"check", 0, OPTION_SWITCH, NULL, NULL, "only read the whole file and say what it contains", &check,
                 NULL},
                {"name", 0, OPTION_STRING, "NAME", NULL, "name of this machine (default: the host name)", &name, NULL},
                {"passphrase-file", 0, OPTION_STRING, "FILE", "FAERING_BACKUP_PASSPHRASE_FILE",
                 "read the passphrase from the first line of FILE instead of the terminal", &passphrase_file, NULL},
                {0},
        };
        const ClusterGroup cluster = {.program = "faering"};
        const Verb *verb = group;
        Error error = ERROR_NONE;
        MachineHost host = {0};
        Identity identity;
        int code, r = 0;

        if (backup_parse(verb, options, false, argc, argv, &path, &code) < 0)
                return code;
        if (!check)
                r = this_machine_host(&host, &error);
        if (r >= 0 && !check)
                r = machine_check_free(&host, &error);
        if (r >= 0 && !check)
                r = this_machine_identify(name, address, NULL, &identity, &error);
        if (r >= 0)
                r = path ? restore(path, passphrase_file, &host, check ? NULL : &identity, &error) : -ENOMEM;
        if (r < 0)
                return backup_fail(verb, &error);
        if (check)
                return CLI_OK;
        printf("The cluster runs on %s with this data. ", identity.address);
        return cluster_print_token(&cluster, "restore",
                                   &(TokenOffer){.role = MACHINE_VOTER, .lifetime = TOKEN_LIFETIME});
}
