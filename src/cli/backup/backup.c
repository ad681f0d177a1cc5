/* backup: saves the store's keys, as this machine's store gives them, and the authority in one encrypted file. */
#include <errno.h>
#include <stdio.h>

#include "backup/contents.h"
#include "backup/sealed.h"
#include "cli/backup/backup.h"
#include "cli/backup/target.h"
#include "cli/cluster/this-machine.h"
#include "os/file.h"

enum { REFUSAL_MAX = 4096, HTTP_OK = 200, HTTP_NOT_FOUND = 404, HTTP_UNAVAILABLE = 503 };

typedef struct Backup {
        BackupTarget target;
        SealedWriter *sealed;
        BackupHead head;
        bool is_worker;
        bool without_key; /* the authority's */
        uint64_t index;
        /* the answer under way */
        bool done;
        unsigned status;
        int r; /* of writing it */
        Error error;
        Buffer refusal;
} Backup;

static void backup_deinit(Backup *backup) {
        backup->sealed = sealed_writer_free(backup->sealed);
        backup_target_close(&backup->target);
        backup_head_deinit(&backup->head);
        buffer_deinit(&backup->refusal);
}

/* ---- what this machine knows ---- */

static char *read_text(const char *path, int *ret_r) {
        _cleanup_buffer_ Buffer text = BUFFER_INIT;

        *ret_r = file_read(path, FILE_SMALL_MAX, &text, NULL);
        return *ret_r < 0 ? strdup("") : buffer_steal_string(&text, NULL);
}

/* A cluster that was set up by hand has no authority, and this machine no name in it. */
static int describe(Backup *backup, Error *error) {
        ThisMachine machine;
        int r = this_machine_read(&machine, error);

        if (r < 0 && r != -ENOENT)
                return r;
        if (r == -ENOENT) {
                backup->head.cluster = strdup("");
                backup->head.machine = strdup("");
                return backup->head.cluster && backup->head.machine ? 0 : -ENOMEM;
        }
        backup->is_worker = machine.identity.role == MACHINE_WORKER;
        backup->head.cluster = strdup(machine.cluster);
        backup->head.machine = strdup(machine.identity.name);
        backup->head.authority = read_text(MACHINE_AUTHORITY, &r);
        backup->head.authority_key = read_text(MACHINE_AUTHORITY_KEY, &r);
        backup->without_key = r < 0;
        return backup->head.cluster && backup->head.machine && backup->head.authority && backup->head.authority_key
                       ? 0
                       : -ENOMEM;
}

/* ---- the store's answer ---- */

static int on_sealed(void *userdata, Slice bytes, Error *error) {
        return backup_target_write(&((Backup *)userdata)->target, bytes, error);
}

static int write_head(Backup *backup) {
        _cleanup_passphrase_ Buffer head = BUFFER_INIT;
        int r = backup_head_format(&backup->head, &head);

        return r < 0 ? r : sealed_writer_add(backup->sealed, buffer_slice(&head), &backup->error);
}

static void on_head(HttpCall *call) {
        Backup *backup = http_call_userdata(call);

        if (http_call_status(call) != HTTP_OK)
                return;
        backup->head.without_users = http_call_header(call, "x-faering-omitted").data;
        (void)str_parse_u64(http_call_header(call, "x-etcd-index"), UINT64_MAX, &backup->index);
        backup->r = write_head(backup);
}

static void on_body(HttpCall *call, Slice bytes) {
        Backup *backup = http_call_userdata(call);

        if (http_call_status(call) != HTTP_OK)
                (void)buffer_append(&backup->refusal, bytes.data, bytes.length);
        else if (backup->r >= 0)
                backup->r = sealed_writer_add(backup->sealed, bytes, &backup->error);
}

static void on_done(HttpCall *call, int r, const Error *error) {
        Backup *backup = http_call_userdata(call);

        backup->done = true;
        backup->status = http_call_status(call);
        if (backup->r < 0 || r >= 0)
                return;
        backup->r = error_set(&backup->error, r, "the store's answer is incomplete (%s): try again", error->text);
}

static const HttpCallOps ops = {.head = on_head, .body = on_body, .done = on_done};

static int explain_refusal(Backup *backup, unsigned status) {
        json_auto_t *json = json_loadb(buffer_data(&backup->refusal), buffer_length(&backup->refusal), 0, NULL);

        if (status == HTTP_NOT_FOUND)
                return error_set(&backup->error, -ENOTSUP,
                                 "the store that answers runs an earlier version: upgrade it");
        return error_set(&backup->error, -EACCES, "%s",
                         *json_text(json, "message") ? json_text(json, "message") : "the store refuses it");
}

/* Returns the status, or < 0. */
static int fetch(Backup *backup, StoreLink *store, bool quorum) {
        HttpCall *call;
        int r;

        backup->done = false;
        buffer_clear(&backup->refusal);
        r = store_link_begin_backup(store, quorum, &ops, backup, &call);
        if (r < 0)
                return r;
        while (!backup->done && backup->r >= 0)
                (void)uv_run(&store->loop, UV_RUN_ONCE);
        if (!backup->done)
                http_call_cancel(call);
        return backup->r < 0 ? backup->r : (int)backup->status;
}

/* All that was acknowledged, or, when most voters are gone, what this machine's store has. */
static int fetch_all(Backup *backup, StoreLink *store) {
        int status = fetch(backup, store, true);

        if (status == HTTP_UNAVAILABLE) {
                cli_complain("faering",
                             "backup: most voters do not answer; this is what the nearest one has, which may lack "
                             "the latest changes");
                status = fetch(backup, store, false);
        }
        if (status >= 0 && status != HTTP_OK)
                return explain_refusal(backup, (unsigned)status);
        return status < 0 ? status : sealed_writer_finish(backup->sealed, &backup->error);
}

/* ---- the verb ---- */

static void print_done(const Backup *backup) {
        FILE *to = backup->target.path ? stdout : stderr;
        const char *cluster = backup->head.cluster;

        (void)fprintf(to, "Saved cluster %s%s%sat index %llu%s%s (%llu KiB).\n", *cluster ? "\"" : "", cluster,
                      *cluster ? "\" " : "", (unsigned long long)backup->index, backup->target.path ? " in " : "",
                      backup->target.path ?: "", (unsigned long long)(backup->target.written + 1023) / 1024);
        if (backup->is_worker)
                (void)fprintf(to,
                              "%s is a worker: the backup lacks the cluster's users, roles and CA. One made on a "
                              "voter has them.\n",
                              backup->head.machine);
        else if (backup->head.without_users)
                (void)fprintf(to,
                              "The backup lacks users and roles, as this machine has no certificate of the cluster.\n");
        else if (backup->without_key)
                (void)fprintf(to, "The backup lacks the key of the cluster's CA, which only root can read.\n");
}

static int save(Backup *backup, const char *path, const char *passphrase_file, Error *error) {
        _cleanup_passphrase_ Buffer passphrase = BUFFER_INIT;
        _cleanup_store_link_ StoreLink store = {0};
        int r = this_machine_store(&store, error);

        if (r >= 0)
                r = passphrase_get(passphrase_file, true, &passphrase, error);
        if (r >= 0)
                r = backup_target_open(&backup->target, path, error);
        if (r >= 0)
                r = sealed_writer_new(buffer_slice(&passphrase), SEALED_COST, on_sealed, backup, &backup->sealed,
                                      error);
        if (r < 0)
                return r;
        r = fetch_all(backup, &store);
        if (r < 0) {
                *error = backup->error;
                return r;
        }
        return backup_target_finish(&backup->target, error);
}

int backup_verb_backup(void *group, int argc, char **argv) {
        _cleanup_(backup_deinit)
                Backup backup = {.target = BACKUP_TARGET_INIT, .refusal = BUFFER_INIT_LIMIT(REFUSAL_MAX)};
        _cleanup_free_ char *path = NULL, *directory = NULL, *passphrase_file = NULL;
        uint64_t keep = 0;
        const Option options[] = {
                {"directory", 0, OPTION_STRING, "DIR", "FAERING_BACKUP_DIRECTORY",
                 "without FILE: choose a name in DIR that has the time", &directory, NULL},
                {"keep", 0, OPTION_U64, "N", "FAERING_BACKUP_KEEP",
                 "with --directory: then remove all but the N newest (default: 0, keep all)", &keep, NULL},
                {"passphrase-file", 0, OPTION_STRING, "FILE", "FAERING_BACKUP_PASSPHRASE_FILE",
                 "read the passphrase from the first line of FILE instead of the terminal", &passphrase_file, NULL},
                {0},
        };
        const Verb *verb = group;
        const char *cluster;
        Error error = ERROR_NONE;
        bool regular;
        int code, r;

        if (backup_parse(verb, options, true, argc, argv, &path, &code) < 0)
                return code;
        regular = !path && directory && *directory;
        if (!path && !regular) {
                cli_complain("faering", "backup: needs FILE, or --directory; see \"faering backup --help\"");
                return CLI_USAGE;
        }
        r = describe(&backup, &error);
        cluster = r >= 0 && *backup.head.cluster ? backup.head.cluster : "store";
        if (r >= 0 && regular)
                path = backup_regular_name(directory, cluster, clock_wall() / (WallUsec)USEC_PER_SEC);
        if (r >= 0)
                r = path ? save(&backup, path, passphrase_file, &error) : -ENOMEM;
        if (r < 0)
                return backup_fail(verb, &error);
        print_done(&backup);
        if (regular && keep > 0 && backup_regular_prune(path, cluster, keep, &error) < 0)
                return backup_fail(verb, &error);
        return CLI_OK;
}
