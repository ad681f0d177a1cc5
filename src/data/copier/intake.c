/* Keeps the state of a session between its requests, and receives into a new stored copy. */
#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <stdio.h>
#include <sys/file.h>
#include <sys/stat.h>

#include "base/json.h"
#include "base/log.h"
#include "base/random.h"
#include "base/siphash.h"
#include "base/text.h"
#include "data/copier/intake-internal.h"
#include "data/copier/ready.h"
#include "data/copier/rsync.h"
#include "data/copier/shelf.h"
#include "data/copier/view.h"
#include "fleet/disk/rsync-path.h"
#include "os/file.h"
#include "os/folder.h"

#define NOTE "session.json"

/* ---- a session ---- */

static void session_deinit(Session *session) {
        roots_deinit(&session->roots);
        free(session->folder);
        free(session->data);
        json_decref(session->note);
        cleanup_close(&session->lock);
}

static bool is_step(const Session *session, const char *step) {
        return str_equals(json_text(session->request, "step"), step);
}

/* Waits until no process of an earlier request is left. */
static int session_begin(Session *session, Job *job, json_t *request, Error *error) {
        const char *transfer = json_text(request, "transfer"), *first;
        _cleanup_free_ char *note = NULL;
        int r;

        *session = (Session){.job = &session->into.job,
                             .request = request,
                             .volumes = json_object_get(request, "volumes"),
                             .lock = -1};
        session->generation = *transfer ? json_amount(request, "generation") : 0;
        r = into_open(&session->into, job, *transfer ? json_object_get(request, "into") : NULL, session->generation,
                      error);
        if (r < 0)
                return r;
        r = roots_find(session->job, session->volumes, &session->roots, error);
        if (r < 0)
                return r;
        first = session->roots.items[0].name;
        session->folder = copy_id_is_valid(transfer) ? str_printf("%s/" SHELF_PART "%s", job->shelf, transfer)
                                                     : str_printf("%s/" SHELF_PART "%016" PRIx64, job->shelf,
                                                                  siphash24(first, strlen(first), (SipKey){0}));
        session->data = session->folder ? str_printf("%s/data", session->folder) : NULL;
        note = session->data ? str_printf("%s/" NOTE, session->folder) : NULL;
        if (!note)
                return job_out_of_memory(error);
        r = is_step(session, "open")
                    ? shelf_prepare(job->shelf, error) ?: file_make_folder(session->folder, 0700, error)
                    : 0;
        session->lock = r ?: shelf_lock(session->folder, LOCK_EX, error);
        if (session->lock < 0)
                return session->lock == -ENOENT ? JOB_TEMPORARY : session->lock;
        session->note = json_load_file(note, 0, NULL) ?: json_object();
        return session->note ? 0 : job_out_of_memory(error);
}

static int save_note(const Session *session, Error *error) {
        _cleanup_free_ char *path = str_printf("%s/" NOTE, session->folder),
                            *text = json_dumps(session->note, JSON_COMPACT);

        if (!path || !text)
                return job_out_of_memory(error);
        return file_replace(path, 0600, slice_from(text), true, error) ?: file_sync_names(path, error);
}

/* After a loss of power, a file may have its name, size and time without its bytes. */
static json_t *read_boot_id(const Session *session) {
        _cleanup_buffer_ Buffer text = BUFFER_INIT;

        return file_read("/proc/sys/kernel/random/boot_id", FILE_PIECE, &text, NULL) < 0
                       ? NULL
                       : json_sprintf("%s%s", text_of(&text), session->into.mount);
}

static bool is_of_this_boot(const Session *session) {
        json_auto_t *boot = read_boot_id(session);

        return json_equal(boot, json_object_get(session->note, "boot"));
}

static int check_token(const Session *session, Error *error) {
        if (!is_of_this_boot(session) || json_object_get(session->note, "committed") ||
            !json_equal(json_object_get(session->note, "token"), json_object_get(session->request, "token")))
                return error_set(error, JOB_TEMPORARY, "it has restarted, or another attempt has replaced this one");
        return 0;
}

static bool is_committed(const Session *session) {
        return session->generation && json_amount(session->note, "committed") >= json_amount(session->request, "asked");
}

/* ---- open ---- */

/* The copy that has most of the volumes, and of these the newest. */
static json_t *find_basis(const Session *session) {
        _cleanup_(closedirp) DIR *shelf = opendir(session->job->shelf);
        json_t *best = json_string("");
        const struct dirent *entry;
        size_t most = 0;
        WallUsec newest = 0;

        while (shelf && (entry = readdir(shelf))) {
                _cleanup_free_ char *path = str_printf("%s/%s/copy.json", session->job->shelf, entry->d_name);
                json_auto_t *json = path && copy_id_is_valid(entry->d_name) ? json_load_file(path, 0, NULL) : NULL;
                _cleanup_copy_manifest_ CopyManifest copy = {0};
                size_t shared = 0;

                if (copy_manifest_read(json, &copy) < 0 || !copy_is_regular(&copy))
                        continue;
                for (size_t i = 0; i < session->roots.length; i++)
                        shared += json_object_get(copy.volumes, session->roots.items[i].name) != NULL;
                if (shared == 0 || shared < most || (shared == most && copy_rank(&copy) <= newest))
                        continue;
                most = shared;
                newest = copy_rank(&copy);
                (void)json_string_set(best, entry->d_name);
        }
        return best;
}

/*
 * Only a session without a basis is resumed. The other kind has links to the basis, and a pass over the whole tree
 * of a running service could change their modes.
 */
static int open_session(Session *session, const char *from, json_t **ret, Error *error) {
        const bool was_there = *json_text(session->note, "token");
        json_auto_t *basis = session->generation ? json_string("") : find_basis(session);
        bool keeps = was_there && !*json_text(session->note, "basis") && json_string_length(basis) == 0, trusts;
        char token[COPY_ID_SIZE];
        uint64_t random;
        int r;

        if (is_committed(session)) {
                *ret = json_pack("{sb}", "complete", true);
                return 0;
        }
        if (!rsync_is_installed()) /* the sender can still choose another machine */
                return error_set(error, -ENOENT, "rsync is not installed there");
        r = (keeps ? 0 : file_remove_tree(session->data, error)) ?: file_make_folder(session->data, 0700, error);
        r = r ?: session->generation ? intake_open_volumes(session, error) : 0;
        if (r < 0)
                return r;
        keeps = keeps || r > 0;
        trusts = keeps && is_of_this_boot(session) && str_equals(json_text(session->note, "from"), from);
        random_secret(&random, sizeof(random));
        copy_id_make(clock_wall(), random, token);
        if (trusts)
                (void)snprintf(token, sizeof(token), "%s", json_text(session->note, "token"));
        json_decref(session->note);
        session->note = json_pack("{ss,so,sO,ss,sO*}", "token", token, "boot", read_boot_id(session), "basis", basis,
                                  "from", from, "files", json_object_get(session->request, "files"));
        *ret = json_pack("{ss,ss,sb,sb,sI}", "token", token, "base", trusts ? token : json_text(session->note, "basis"),
                         "hasBasis", json_string_length(basis) > 0, "empty", !keeps && json_string_length(basis) == 0,
                         "room", (json_int_t)shelf_room(session->job->shelf));
        return save_note(session, error);
}

/* ---- rsync ---- */

static int watch_room(void *userdata, Error *error) {
        const Session *session = userdata;

        for (size_t i = 0; i < (session->generation ? session->roots.length : 1); i++) {
                const char *path = session->generation ? session->roots.items[i].files : session->job->shelf;

                if (shelf_room(path) == 0)
                        return error_set(error, -ENOSPC, "the disk of %s would become too full", path);
        }
        return 0;
}

static int receive(Session *session, Error *error) {
        const char *shelf = session->job->shelf, *basis = json_text(session->note, "basis");
        const bool links = *basis && json_flag(session->request, "fromBasis");
        _cleanup_free_ char *real_shelf = realpath(shelf, NULL);
        _cleanup_free_ char *basis_data = real_shelf ? str_printf("%s/%s/data", real_shelf, basis) : NULL;
        int r;

        if (!basis_data)
                return job_out_of_memory(error);
        /* Hard links work only within one mount, so the basis must be in it. */
        r = view_begin(true, error)
                    ?: view_add(links ? shelf : session->folder, links ? shelf : session->folder, true, error);
        r = r ?: session->generation ? intake_show_volumes(session, error) : 0;
        return r
                       ?: rsync_receive(session->request, session->data, links ? basis_data : NULL, session->lock,
                                        watch_room, session, error);
}

/* Only a session whose last pass was complete here is committed, whatever the sender believes. */
static int note_outcome(Session *session, bool complete, Error *error) {
        if (complete != json_flag(session->note, "incomplete"))
                return 0;
        if (json_object_set_new(session->note, "incomplete", json_boolean(!complete)) < 0)
                return job_out_of_memory(error);
        return save_note(session, error);
}

int intake_receive(Job *job, json_t *request, Error *error) {
        _cleanup_(session_deinit) Session session = {.lock = -1};
        int r = session_begin(&session, job, request, error) ?: check_token(&session, error);

        if (r < 0)
                return r;
        r = receive(&session, error);
        if (r >= 0 || r == JOB_TEMPORARY) /* rsync has told the sender itself */
                return note_outcome(&session, r == 0, error);
        if (r == -ENOSPC && !session.generation) {
                (void)file_remove_tree(session.data, NULL);
                (void)json_object_del(session.note, "token");
        }
        (void)json_object_set_new(session.note, "problem", job_string(error->text));
        (void)save_note(&session, NULL);
        return r;
}

/* ---- commit ---- */

static int commit_copy(Session *session, const char *from, json_t **ret, Error *error) {
        static const char *const told[] = {"bytes",   "sizes",   "fileCounts", "pauseMsec",
                                           "keepSec", "warning", "leftOut",    "after"};
        const size_t reason = json_word(session->request, "reason", copy_reason_names, COPY_REASONS);
        const WallUsec at = (WallUsec)(json_amount(session->request, "at") % VOLUME_GENERATION_MAX * USEC_PER_MSEC);
        json_auto_t *manifest = NULL;
        char id[COPY_ID_SIZE];
        uint64_t random;

        if (reason > COPY_EXPORT)
                return error_set(error, -EINVAL, "the copy has no valid reason");
        for (size_t i = 0; i < session->roots.length; i++) {
                _cleanup_free_ char *path = str_printf("%s/%s", session->data, session->roots.items[i].key);
                struct stat status;

                if (!path || lstat(path, &status) < 0 || !(S_ISDIR(status.st_mode) || S_ISREG(status.st_mode)))
                        return error_set(error, JOB_TEMPORARY, "volume %s has not arrived",
                                         session->roots.items[i].name);
        }
        random_secret(&random, sizeof(random));
        copy_id_make(at, random, id);
        manifest = shelf_new_manifest(id, at, (CopyReason)reason, from, session->volumes);
        for (size_t i = 0; i < ARRAY_SIZE(told); i++)
                if (json_object_get(session->request, told[i]) &&
                    json_object_set(manifest, told[i], json_object_get(session->request, told[i])) < 0)
                        return job_out_of_memory(error);
        if (unlinkat(session->lock, NOTE, 0) < 0)
                return error_set_errno(error, -errno, "cannot finish %s", session->folder);
        *ret = json_pack("{ss}", "copy", id);
        return shelf_commit(session->job->shelf, session->folder, manifest, error);
}

/* The note keeps a sender that repeats this step from making the volumes a part again, while the engine counts on them. */
static int note_committed(Session *session, Error *error) {
        if (json_object_set(session->note, "committed", json_object_get(session->request, "asked")) < 0)
                return job_out_of_memory(error);
        return save_note(session, error);
}

static int commit_volumes(Session *session, Error *error) {
        const int r = intake_commit_volumes(session, error);

        return r < 0 ? r : note_committed(session, error);
}

int intake_take_ready(Job *job, json_t *request, Error *error) {
        _cleanup_(session_deinit) Session session = {.lock = -1};
        Error why = ERROR_NONE;
        int r = session_begin(&session, job, request, error);

        if (r < 0)
                return r;
        if (is_committed(&session))
                return 1;
        if (!ready_has_all(job, &session.roots))
                return 0;
        job_tell(json_pack("{ss}", "doing", "takes the copy that it has kept ready"));
        if (intake_rename_volumes(&session, &why) < 0) {
                log_warning("the ready copy cannot be used, so all files are copied: %s", why.text);
                return 0;
        }
        r = file_sync_names(session.folder, error);
        if (r < 0)
                return r;
        r = note_committed(&session, error);
        return r < 0 ? r : 1;
}

static int take_step(Session *session, const char *from, json_t **ret, Error *error) {
        int r;

        if (is_step(session, "open"))
                return open_session(session, from, ret, error);
        if (is_step(session, "problem"))
                return *json_text(session->note, "problem")
                               ? error_set(error, -EREMOTEIO, "%s", json_text(session->note, "problem"))
                               : 0;
        r = check_token(session, error);
        if (r < 0)
                return r;
        if (is_step(session, "sync") && session->generation)
                return intake_sync_volumes(session, error);
        if (is_step(session, "commit") && json_flag(session->note, "incomplete"))
                return error_set(error, -EIO, "its rsync could not write all files");
        if (is_step(session, "commit"))
                return session->generation ? commit_volumes(session, error) : commit_copy(session, from, ret, error);
        return error_set(error, -EINVAL, "it does not know the step \"%s\"", json_text(session->request, "step"));
}

int intake_answer(Job *job, const char *from, json_t *request, json_t **ret, Error *error) {
        _cleanup_(session_deinit) Session session = {.lock = -1};
        json_auto_t *answer = NULL;
        int r = session_begin(&session, job, request, error) ?: take_step(&session, from, &answer, error);

        if (r < 0)
                return r;
        *ret = answer ? take_ptr(answer) : json_object();
        return 0;
}
