/* backup: saves the store's keys, as this machine's store gives them, and the authority in one encrypted file. */
#include <errno.h>
#include <stdio.h>

#include "base/json.h"
#include "cli/backup/backup.h"
#include "cli/backup/target.h"
#include "cli/listing.h"
#include "cli/this-machine.h"
#include "client/context/saved.h"
#include "cluster/rules/keys.h"
#include "cluster/rules/self.h"
#include "cluster/system.h"
#include "fleet/secrets/seal.h"
#include "monitoring/status/backup-record.h"
#include "store/backup/contents.h"
#include "store/backup/sealed.h"

enum { REFUSAL_MAX = 4096, HTTP_OK = 200, HTTP_NOT_FOUND = 404, HTTP_UNAVAILABLE = 503 };

typedef struct Backup {
        BackupTarget target;
        SealedWriter *sealed;
        BackupReader *trial; /* reads what is written, as a restore would */
        BackupHead head;
        Context *context; /* borrowed; NULL: this machine's cluster */
        bool is_worker;
        bool without_key; /* the authority's */
        bool without_files_key;
        bool is_renewing;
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
        backup->trial = backup_reader_free(backup->trial);
        backup_target_close(&backup->target);
        backup_head_deinit(&backup->head);
        buffer_deinit(&backup->refusal);
}

/* ---- what this machine knows ---- */

/* A cluster that was set up by hand has no authority, and this machine no name in it. */
static int describe(Backup *backup, Error *error) {
        _cleanup_(system_freep) System *system = system_new(&(SystemConfig){0});
        _cleanup_self_ Self self = {0};
        BackupHead *head = &backup->head;
        int r = system ? self_read(system, &self, error) : -ENOMEM;

        if (r < 0 && r != -ENOENT)
                return r;
        head->cluster = strdup(self.cluster);
        head->machine = strdup(self.own.name);
        if (!head->cluster || !head->machine)
                return -ENOMEM;
        (void)system_read(system, MACHINE_FILES_KEYS, &head->files_keys,
                          NULL); /* finish() notices if they are missed */
        if (r == -ENOENT)
                return 0;
        backup->is_worker = self.own.role == MACHINE_WORKER;
        backup->without_key = !*self.authority_key;
        /* Between a voter's removal and the end of the renewal, the CA is one whose key that voter has. Without the key,
         * every version restores the backup with a new CA. */
        backup->is_renewing = self_check_single_authority(&self, NULL) < 0 || unfinished_removes_voter(system);
        head->authority = take_ptr(self.trusted);
        head->authority_key = backup->is_renewing ? NULL : take_ptr(self.authority_key);
        return 0;
}

/* ---- with a context ---- */

/* What --describe prints for a context. The keys come from the store directly, so the passphrase never leaves that computer. */
static int print_description(const Backup *backup) {
        const BackupHead *head = &backup->head;

        return cli_print_json_new(json_pack("{si,ss,ss,ss,ss,sb,ss*}", "faering", 1, "cluster", head->cluster,
                                            "machine", head->machine, "authority", head->authority ?: "",
                                            "authorityKey", head->authority_key ?: "", "renewing", backup->is_renewing,
                                            "filesKeys", head->files_keys),
                                  JSON_COMPACT);
}

static int describe_voter(Backup *backup, Error *error) {
        BackupHead *head = &backup->head;
        json_auto_t *answer = NULL;
        int r = context_ask(backup->context, (const char *const[]){"backup", "--describe", NULL}, slice_from(""),
                            &answer, error);

        if (r < 0)
                return r;
        if (!*backup->context->voter)
                return error_set(error, -EHOSTUNREACH, "%s", backup->context->silence.text);
        if (!str_equals(json_text(answer, "cluster"), backup->context->cluster))
                return error_set(error, -EINVAL,
                                 "the login of the context \"%s\" leads to a machine outside of cluster \"%s\"",
                                 backup->context->name, backup->context->cluster);
        head->cluster = strdup(json_text(answer, "cluster"));
        head->machine = strdup(json_text(answer, "machine"));
        head->authority = strdup(json_text(answer, "authority"));
        head->authority_key = strdup(json_text(answer, "authorityKey"));
        head->files_keys = strdup(json_text(answer, "filesKeys"));
        backup->is_renewing = json_flag(answer, "renewing");
        backup->without_key = !*json_text(answer, "authorityKey");
        return head->cluster && head->machine && head->authority && head->authority_key ? 0 : -ENOMEM;
}

static int open_store(const Backup *backup, StoreLink *store, Error *error) {
        if (!backup->context)
                return this_machine_store(store, error);
        store->server_name = AUTHORITY_VOTER_HOST;
        return store_link_open(store, address_url(backup->context->voter, CLIENT_PORT).text, backup->context->tls,
                               error);
}

/* ---- the store's answer ---- */

static int on_sealed(void *userdata, Slice bytes, Error *error) {
        return backup_target_write(&((Backup *)userdata)->target, bytes, error);
}

static int add(Backup *backup, Slice bytes) {
        int r = backup_reader_feed(backup->trial, bytes, &backup->error);

        if (r < 0)
                return error_prefix(&backup->error, r, "it could not be restored, so it is not saved");
        return sealed_writer_add(backup->sealed, bytes, &backup->error);
}

static int finish(Backup *backup) {
        _cleanup_(restored_deinit) Restored restored = {0};
        int r = restored_prepare(backup->trial, &restored, &backup->error);

        if (r < 0)
                return error_prefix(&backup->error, r, "it could not be restored, so it is not saved");
        backup->without_files_key = restored_lacks_files_key(&restored);
        if (backup->without_files_key && strlen(restored.head.files_keys) > strlen(KEYRING_EMPTY))
                return error_set(&backup->error, -EAGAIN,
                                 "the key of the sealed files has just been replaced: try again");
        return sealed_writer_finish(backup->sealed, &backup->error);
}

static int write_head(Backup *backup) {
        _cleanup_passphrase_ Buffer head = BUFFER_INIT;
        int r = backup_head_format(&backup->head, &head);

        return r < 0 ? r : add(backup, buffer_slice(&head));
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
                backup->r = add(backup, bytes);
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
        return status < 0 ? status : finish(backup);
}

/* ---- the verb ---- */

static void print_done(const Backup *backup) {
        FILE *to = backup->target.path ? stdout : stderr;
        const char *cluster = backup->head.cluster;

        (void)fprintf(to, "Saved cluster %s%s%sat index %llu%s%s (%llu KiB).\n", *cluster ? "\"" : "", cluster,
                      *cluster ? "\" " : "", (unsigned long long)backup->index, backup->target.path ? " in " : "",
                      backup->target.path ?: "", (unsigned long long)(backup->target.written + 1023) / 1024);
        if (backup->without_files_key)
                (void)fprintf(to,
                              "The backup lacks the key of the sealed files, which only root on a voter can read.\n");
        if (backup->is_worker)
                (void)fprintf(to,
                              "%s is a worker: the backup lacks the cluster's users, roles and CA. One made on a "
                              "voter has them.\n",
                              backup->head.machine);
        else if (backup->head.without_users)
                (void)fprintf(to,
                              "The backup lacks users and roles, as this machine has no certificate of the cluster.\n");
        else if (backup->is_renewing)
                (void)fprintf(to,
                              "The cluster's CA is being replaced, so the backup lacks its key, and a restore makes a "
                              "new CA. \"faering cluster status\" says what is unfinished.\n");
        else if (backup->without_key)
                (void)fprintf(to, "The backup lacks the key of the cluster's CA, which only root can read.\n");
}

static int save(Backup *backup, const char *path, const char *passphrase_file, Error *error) {
        _cleanup_passphrase_ Buffer passphrase = BUFFER_INIT;
        _cleanup_store_link_ StoreLink store = {0};
        int r = open_store(backup, &store, error);

        if (r >= 0)
                r = backup_reader_new(NULL, &backup->trial);
        if (r >= 0)
                r = passphrase_get(passphrase_file, &passphrase, NULL, error);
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

/* `failure` may be NULL. The backup itself is good without the note, so it only warns. */
static void note_attempt(const Backup *backup, Usec every, const char *failure) {
        _cleanup_(system_freep) System *system = NULL;
        char name[HOST_TEXT_MAX] = "", full[HOST_TEXT_MAX];
        const BackupAttempt attempt = {*backup->head.machine && !backup->context ? backup->head.machine : name,
                                       clock_wall() / (WallUsec)USEC_PER_SEC, (int64_t)(every / USEC_PER_SEC), failure};
        Error error = {"out of memory"};

        if (context_selected_system(&system, &error) >= 0)
                (void)system_host_name(system, name, full);
        if (!system || backup_record_write(system, &attempt, &error) < 0)
                cli_complain("faering", "backup: \"faering status\" will not know of this attempt: %s", error.text);
}

static int run_backup(void *group, VerbCall *call) {
        _cleanup_(backup_deinit)
                Backup backup = {.target = BACKUP_TARGET_INIT, .refusal = BUFFER_INIT_LIMIT(REFUSAL_MAX)};
        _cleanup_free_ char *path = NULL, *directory = NULL, *passphrase_file = NULL;
        uint64_t keep = 0;
        bool describes = false;
        Usec every = 0;
        const Option options[] = {
                {"directory", 0, OPTION_STRING, "DIR", "FAERING_BACKUP_DIRECTORY",
                 "without FILE: choose a name in DIR that has the time", &directory, NULL},
                {"keep", 0, OPTION_U64, "N", "FAERING_BACKUP_KEEP",
                 "with --directory: then remove all but the N newest (default: 0, keep all)", &keep, NULL},
                {"every", 0, OPTION_DURATION, "TIME", "FAERING_BACKUP_EVERY",
                 "this backup is a regular one: \"faering status\" expects the next within TIME", &every, NULL},
                {"passphrase-file", 0, OPTION_STRING, "FILE", "FAERING_BACKUP_PASSPHRASE_FILE",
                 "read the passphrase from the first line of FILE instead of the terminal", &passphrase_file, NULL},
                {"describe", 0, OPTION_SWITCH, NULL, NULL, NULL, &describes, NULL}, /* what a context runs */
                {0},
        };
        const char *cluster;
        Error error = ERROR_NONE;
        bool regular;
        int r;

        (void)group;
        call->hint = "With --directory, it chooses the file's name.";
        if (!verb_read_options(call, options))
                return call->exit_code;
        regular = call->arguments.length == 0 && directory && *directory;
        if ((call->arguments.length > 0 || (!regular && !describes)) && !verb_check_arguments(call))
                return call->exit_code;
        if (describes)
                return describe(&backup, &error) < 0 ? verb_fail(call, &error) : print_description(&backup);
        if (every > 0 && (every < 60 * USEC_PER_SEC || every > 8784 * (3600 * USEC_PER_SEC)))
                return cli_refuse("faering", "backup: --every must be from 1min to 366d, or 0");
        r = context_selected(&backup.context, &error) ?: (backup.context ? describe_voter : describe)(&backup, &error);
        cluster = r >= 0 && *backup.head.cluster ? backup.head.cluster : "store";
        if (r >= 0)
                path = regular ? backup_regular_name(directory, cluster, clock_wall() / (WallUsec)USEC_PER_SEC)
                               : strdup(call->arguments.items[0]);
        if (r >= 0)
                r = path ? save(&backup, path, passphrase_file, &error) : -ENOMEM;
        if (every > 0)
                note_attempt(&backup, every, r >= 0 ? NULL : *error.text ? error.text : "out of memory");
        if (r < 0)
                return verb_fail(call, &error);
        print_done(&backup);
        r = regular && keep > 0 ? backup_regular_prune(path, cluster, keep, &error) : 0;
        if (r < 0)
                return verb_fail(call, &error);
        if (r > 0)
                cli_complain("faering",
                             "backup: warning: %s has %d backup%s dated in the future, which --keep neither counts nor "
                             "removes. Check the clock",
                             directory, r, r == 1 ? "" : "s");
        return CLI_OK;
}

int backup_main(const char *program, int argc, char **argv) {
        static const Verb verb = {
                "backup",
                "FILE",
                "save the cluster's state (keys and units, but no volumes) in an encrypted file; -: standard output",
                run_backup,
                "backup /srv/monday.backup",
                0};

        return verb_run(verb_call(&verb, program, argc, argv), NULL);
}
