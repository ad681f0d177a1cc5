/*
 * Sends volumes in passes. The first has the whole tree. The next ones have only the files that have changed meanwhile,
 * as long as that makes the rest smaller. The last one is made while nobody writes, and a scan after it proves that.
 * Where files can be cloned, a copy only takes a snapshot in that time, and makes the last pass from the snapshot.
 *
 * Every pass first forces the changed files (scan.h) over, which gives each a new inode on the holder. So rsync's pass
 * over the whole tree never has to change a file that is shared with an older copy.
 */
#include "data/copier/send.h"

#include <errno.h>
#include <inttypes.h>

#include "base/json.h"
#include "data/copier/intake.h"
#include "data/copier/link.h"
#include "data/copier/rsync.h"
#include "data/copier/shelf.h"
#include "data/copier/writers.h"
#include "os/file.h"

enum { BY_DIFFERENCES, WHOLE_FILES };
enum { CATCH_UPS_MAX = 5, FEW_BYTES = 4 << 20, MANY_FILES = 10000, TICK_MSEC = 20 };
enum { SNAPSHOT_NOT_ENOUGH = 1 };

static void sender_deinit(Sender *sender) {
        json_decref(sender->volumes);
        json_decref(sender->left_out);
        json_decref(sender->files);
        json_decref(sender->opened);
        roots_deinit(&sender->roots);
        index_deinit(&sender->known);
        snapshot_deinit(&sender->snapshot);
        free(sender->spare);
        free(sender->view);
        cleanup_close(&sender->lock);
}

static void tell_doing(const Sender *sender, const char *what, uint64_t total) {
        const char *holder =
                link_is_local(sender->job, sender->holder) ? "its own disk" : json_text(sender->holder, "name");

        job_tell(json_pack("{ss++,si,sI}", "doing", what, " to ", holder, "bytes", 0, "total", (json_int_t)total));
}

/* ---- passes ---- */

/* The holder may know better why rsync has failed. */
static int run_rsync(Sender *sender, RsyncPass *pass, Error *error) {
        json_auto_t *request = sender_request(sender, "rsync");
        Error there = ERROR_NONE;
        int r;

        pass->folder = pass->folder ?: sender->view;
        r = request ? rsync_send(sender->job, sender->holder, request, pass, error) : job_out_of_memory(error);
        if (pass->clones) /* nothing watches their disks from here on */
                clones_deinit(pass->clones);
        sender->has_missed_files |= r == RSYNC_PARTIAL;
        if (r == RSYNC_PARTIAL)
                return sender_blame_holder(sender, r, error);
        if (r != JOB_TEMPORARY || pass->deadline)
                return r;
        if (sender_ask(sender, sender_request(sender, "problem"), NULL, &there) == JOB_TEMPORARY || !*there.text)
                return sender_blame_holder(sender, r, error);
        return error_set(error, -EREMOTEIO, "%s", there.text);
}

/* Takes the paths in that root off the front of a scan's list. */
static Slice take_files_of(const Root *root, Slice *files) {
        const size_t length = strlen(root->key);
        Slice taken = {files->data, 0};

        while (taken.length < files->length) {
                const char *path = files->data + taken.length;

                if (!str_starts_with(path, root->key) || (path[length] != '/' && path[length] != '\0'))
                        break;
                taken.length += strlen(path) + 1;
        }
        *files = (Slice){files->data + taken.length, files->length - taken.length};
        return taken;
}

/* Each volume of a new home is a mount of its own, and no hard link crosses those. So rsync must not see two at once. */
static int run_pass(Sender *sender, const Scan *scan, RsyncPass *pass, Error *error) {
        Slice files = pass->files;
        int worst = 0;

        if (sender_makes_copy(sender) || !scan->has_links)
                return run_rsync(sender, pass, error);
        for (size_t i = 0; i < sender->roots.length; i++) {
                const Root *root = &sender->roots.items[i];
                RsyncPass one = *pass;
                Error why = ERROR_NONE;
                int r;

                one.total = min_of(pass->total, json_amount(scan->sizes, root->name));
                if (files.data)
                        one.files = take_files_of(root, &files);
                else
                        one.only = root->key;
                r = one.only || one.files.length > 0 ? run_rsync(sender, &one, &why) : 0;
                if (r < 0 || r > worst)
                        worst = error_set(error, r, "%s", why.text);
                if (r < 0)
                        break;
        }
        return worst;
}

/* Differences save the network, and whole files save computing. Which is quicker depends on the data and the machines. */
static unsigned quicker_way(const Sender *sender) {
        return link_is_local(sender->job, sender->holder) ||
               (sender->cost[WHOLE_FILES] > 0 && sender->cost[WHOLE_FILES] < sender->cost[BY_DIFFERENCES]);
}

static Usec expected_time(const Sender *sender, unsigned way, uint64_t bytes) {
        return bytes / 1024 * sender->cost[way] / 1000;
}

/* Takes the scan's index over once the holder has its changed files. */
static int send_changed(Sender *sender, Scan *scan, RsyncPass pass, Error *error) {
        const Usec begun = clock_monotonic();
        int r = 0;

        pass.files = buffer_text(&scan->changed);
        pass.total = scan->changed_bytes;
        if (pass.files.length > 0)
                r = run_pass(sender, scan, &pass, error);
        if (scan->changed_bytes >= FEW_BYTES && !pass.from_basis) {
                sender->cost[pass.whole_files] = (clock_monotonic() - begun) * 1000 / (scan->changed_bytes / 1024) + 1;
                sender->measured = scan->changed_bytes;
        }
        if (r == 0 || r == RSYNC_VANISHED) {
                index_deinit(&sender->known);
                sender->known = scan->settled;
                scan->settled = (Index){0};
        }
        return r;
}

/* Without the index, the final job of a move from a full disk would compare every byte while the units are stopped. */
static void remember_progress(const Sender *sender) {
        const char *token = json_text(sender->opened, "token");

        if (json_flag(sender->opened, "hasBasis")) /* only the others are resumed */
                return;
        if (index_save(sender->job->shelf, token, &sender->known) || sender_makes_copy(sender))
                return;
        if (shelf_prepare(sender->spare, NULL) >= 0)
                (void)index_save(sender->spare, token, &sender->known);
}

/* While units run, files come and go. What cannot be sent now is left to the last pass. */
static int send_first_pass(Sender *sender, Error *error) {
        const RsyncPass pass = {.from_basis = json_flag(sender->opened, "hasBasis"),
                                .whole_files = quicker_way(sender)};
        RsyncPass tree = pass;
        _cleanup_scan_ Scan scan = {0};
        int r = sender_scan(sender, (ScanSpec){0}, &scan, error);

        if (r < 0)
                return r;
        tree.total = pass.from_basis ? scan.changed_bytes : scan.bytes;
        tell_doing(sender, "sends the data", tree.total);
        if (json_flag(sender->opened, "empty")) /* there is nothing that a file could be mistaken for */
                buffer_clear(&scan.changed);
        r = send_changed(sender, &scan, pass, error);
        if (r < 0)
                return r;
        memset(sender->cost, 0, sizeof(sender->cost));
        remember_progress(sender);
        return min_of(run_pass(sender, &scan, &tree, error), 0);
}

/* *ret_left: the bytes of the files that keep changing. */
static int catch_up(Sender *sender, uint64_t *ret_left, Error *error) {
        uint64_t before = UINT64_MAX;

        for (unsigned count = 0;; count++) {
                const bool tries_whole = sender->cost[BY_DIFFERENCES] > 0 && sender->cost[WHOLE_FILES] == 0;
                RsyncPass pass = {.whole_files = tries_whole || quicker_way(sender)};
                _cleanup_scan_ Scan scan = {0};
                int r = sender_scan(sender, (ScanSpec){0}, &scan, error);

                if (r < 0)
                        return r;
                *ret_left = scan.changed_bytes;
                if (count == CATCH_UPS_MAX || scan.changed_bytes < FEW_BYTES ||
                    (scan.changed_bytes > before / 4 * 3 && !tries_whole))
                        return 0;
                before = scan.changed_bytes;
                if (tries_whole) /* it is given up as soon as it is the slower way */
                        pass.deadline = clock_monotonic() + expected_time(sender, BY_DIFFERENCES, before);
                tell_doing(sender, "sends what has changed meanwhile", before);
                r = send_changed(sender, &scan, pass, error);
                if (r < 0 && !(r == -ETIMEDOUT && tries_whole))
                        return r;
                remember_progress(sender);
        }
}

/* Without their engine, containers cannot be paused. */
static int fail_for_writer(const char *file, const Pause *pause, Error *error) {
        const int r = writers_check_engines(error);

        if (r < 0)
                return r;
        return error_set(error, JOB_TEMPORARY,
                         "%.300s has changed although the volume's units were %s. Another program writes there", file,
                         pause ? "paused" : "stopped");
}

static int check_unchanged(const Sender *sender, const Pause *pause, const Scan *scan, Error *error) {
        _cleanup_scan_ Scan after = {0};
        const int r = scan_run(&(ScanSpec){.folder = sender->view, .roots = &sender->roots}, &after, error);

        if (r < 0)
                return r;
        if (sender->lock < 0 && after.fingerprint != scan->fingerprint) /* a stored copy only gains and loses links */
                return fail_for_writer(after.latest ?: "a file", pause, error);
        return 0;
}

static bool has_snapshot(const Sender *sender) {
        return sender->snapshot.can_clone && !sender->snapshot.is_broken;
}

/* Nothing may be missing now, and nothing may change. What a snapshot keeps is left to send_snapshot(). */
static int send_last_pass(Sender *sender, const Pause *pause, Usec deadline, Scan *scan, Error *error) {
        const ScanSpec spec = {.still = true,
                               .pause = pause,
                               .visit = has_snapshot(sender) ? snapshot_take : NULL,
                               .userdata = &sender->snapshot};
        RsyncPass pass = {.whole_files = quicker_way(sender), .deadline = deadline};
        Error why = ERROR_NONE;
        int sent = 0, r = sender_scan(sender, spec, scan, error);

        if (r < 0)
                return r;
        pass.total = scan->changed_bytes;
        if (!has_snapshot(sender)) {
                clones_deinit(&sender->snapshot.clones);
                sent = send_changed(sender, scan, pass, &why) ?: run_pass(sender, scan, &pass, &why);
        } else if (buffer_length(&sender->snapshot.missed) > 0) {
                pass.files = buffer_text(&sender->snapshot.missed);
                sent = run_rsync(sender, &pass, &why);
        } else { /* a writer that is not paused shows in the ctimes only after a tick of the clock */
                (void)usleep(TICK_MSEC * USEC_PER_MSEC);
        }
        if (sent < 0)
                return error_set(error, sent, "%s", why.text);
        r = check_unchanged(sender, pause, scan, error);
        if (r < 0)
                return r;
        return sent > 0 ? error_set(error, -EIO, "%s", why.text) : 0;
}

/* ---- a copy ---- */

/*
 * After the contents, the holder has the bytes of every file, and the outline only brings names and attributes in order.
 * SNAPSHOT_NOT_ENOUGH: it has asked for more, for example because its file system rounds times.
 */
static int send_snapshot(Sender *sender, Scan *scan, Error *error) {
        Snapshot *snapshot = &sender->snapshot;
        RsyncPass contents = {.folder = snapshot->contents,
                              .files = buffer_text(&snapshot->kept),
                              .whole_files = quicker_way(sender),
                              .total = scan->changed_bytes,
                              .clones = &snapshot->clones};
        int r;

        tell_doing(sender, "sends the cloned files", contents.total);
        r = contents.files.length > 0 ? run_rsync(sender, &contents, error) : 0;
        clones_deinit(&snapshot->clones);
        if (r != 0)
                return r < 0 ? r : -EIO;
        /* An attempt that resumes this one must trust no file, since the holder may get zeros from the outline. */
        index_remove(sender->job->shelf, json_text(sender->opened, "token"));
        index_deinit(&sender->known);
        r = run_rsync(sender, &(RsyncPass){.folder = snapshot->outline}, error);
        if (r != 0)
                return r < 0 ? r : -EIO;
        if (snapshot_outline_was_read(snapshot)) {
                snapshot->is_broken = true;
                return error_set(&snapshot->obstacle, SNAPSHOT_NOT_ENOUGH, "%s has lost a file or its exact time",
                                 json_text(sender->holder, "name"));
        }
        sender->known = scan->settled;
        scan->settled = (Index){0};
        return 0;
}

static int fail_for_bound(const Sender *sender, uint64_t entries, uint64_t bytes, Error *error) {
        const double seconds = (double)json_amount(sender->job->json, "pauseMsec") / 1000;
        const Snapshot *snapshot = &sender->snapshot;
        const bool clones_all = has_snapshot(sender) && snapshot->missed_bytes == 0;
        const char *advice = clones_all ? ""
                                        : ", or put the volumes on a file system that can clone files, such as XFS or "
                                          "Btrfs (docs/xfs.md shows how)";
        _cleanup_buffer_ Buffer work = BUFFER_INIT;

        if (*snapshot->obstacle.text)
                advice = ". Clones would shorten the pause, but ";
        if (entries >= MANY_FILES)
                (void)buffer_printf(&work, "check %" PRIu64 " files, and to ", entries);
        (void)buffer_printf(&work, "%s %s", clones_all ? "clone" : "send",
                            entries >= MANY_FILES ? "those" : "the files");
        return error_set(
                error, -ETIMEDOUT,
                "a pause of %g s is too short to %s that keep changing (%.0f MB). Raise CopyPause= (--copy-pause)%s%s",
                seconds, buffer_string(&work) ?: "", (double)bytes / 1e6, advice, snapshot->obstacle.text);
}

static int rehearse(Sender *sender, Error *error) {
        _cleanup_scan_ Scan scan = {0};

        snapshot_deinit(&sender->snapshot);
        return sender_scan(sender, (ScanSpec){.visit = snapshot_rehearse, .userdata = &sender->snapshot}, &scan, error);
}

/* Does all that shortens the pause. The units are spared a pause that cannot suffice. */
static int prepare_pause(Sender *sender, Error *error) {
        const Usec bound = json_amount(sender->job->json, "pauseMsec") * USEC_PER_MSEC;
        uint64_t left = 0;
        int r;

        if (has_snapshot(sender) && sender->snapshot.missed_bytes < FEW_BYTES)
                return 0;
        clones_deinit(&sender->snapshot.clones);
        r = catch_up(sender, &left, error);
        if (r < 0)
                return r;
        if (has_snapshot(sender)) {
                r = rehearse(sender, error);
                if (r < 0)
                        return r;
                left = min_of(left, sender->snapshot.missed_bytes);
        }
        if (sender->measured >= left / 2 && expected_time(sender, quicker_way(sender), left) > 2 * bound)
                return fail_for_bound(sender, 0, left, error);
        return 0;
}

static int add_texts(json_t *array, StringList *list) {
        json_t *text;
        size_t i;

        json_array_foreach (array, i, text)
                if (string_list_add(list, json_as_text(text)) < 0)
                        return -ENOMEM;
        return 0;
}

/* fleet counts the time from here against the budget of retries. A wait for a silent engine pauses nobody. */
static void announce_pause(void) {
        job_tell(json_pack("{sb}", "paused", true));
}

static int begin_pause(const Sender *sender, Usec bound, Pause **ret, Error *error) {
        _cleanup_string_list_ StringList names = {0}, paths = {0}, units = {0};
        const json_t *job = sender->job->json;

        for (size_t i = 0; i < sender->roots.length; i++)
                if (string_list_add(&names, sender->roots.items[i].name) < 0 ||
                    string_list_add(&paths, sender->roots.items[i].files) < 0)
                        return job_out_of_memory(error);
        if (add_texts(json_object_get(job, "units"), &units) < 0)
                return job_out_of_memory(error);
        return file_make_folder(json_text(job, "pauses"), 0700, error)
                       ?: pause_begin(&(PauseSpec){&names, &paths, &units, json_text(job, "machine"),
                                                   json_text(job, "pauses"), bound, announce_pause},
                                      ret, error);
}

/* Adds the facts of the moment to the request that commits it. May return SNAPSHOT_NOT_ENOUGH. */
static int send_paused(Sender *sender, json_t *commit, Error *error) {
        const Usec bound = json_amount(sender->job->json, "pauseMsec") * USEC_PER_MSEC;
        _cleanup_scan_ Scan scan = {0};
        Error ending = ERROR_NONE;
        Usec deadline, length = 0;
        WallUsec at;
        Pause *pause;
        int ended, r = prepare_pause(sender, error);

        if (r < 0)
                return r;
        clones_prepare(&sender->snapshot.clones);
        deadline = clock_monotonic() + bound;
        r = has_snapshot(sender) ? snapshot_mount(&sender->snapshot, sender->job->shelf, deadline, error) : 0;
        if (r < 0)
                return r;
        tell_doing(sender, "pauses the units, and sends the rest", 0);
        r = begin_pause(sender, bound, &pause, error);
        if (r < 0)
                return error_prefix(error, r == -ETIMEDOUT ? r : JOB_TEMPORARY, "cannot pause the units");
        at = clock_wall();
        r = send_last_pass(sender, pause, deadline, &scan, error);
        ended = pause_end(pause, &length, &ending);
        job_tell(json_pack("{sb}", "paused", false));
        if (r == -ETIMEDOUT || ended == -ETIMEDOUT)
                return fail_for_bound(sender, scan.entries, scan.changed_bytes, error);
        if (ended < 0)
                return error_set(error, JOB_TEMPORARY, "%s", ending.text);
        if (r == 0 && has_snapshot(sender))
                r = send_snapshot(sender, &scan, error);
        if (r != 0)
                return r;
        return json_object_update_new(
                       commit, json_pack("{sI,sI,sI,sO,sO}", "at", (json_int_t)(at / (WallUsec)USEC_PER_MSEC),
                                         "pauseMsec", (json_int_t)(length / USEC_PER_MSEC), "bytes",
                                         (json_int_t)scan.bytes, "sizes", scan.sizes, "fileCounts", scan.counts)) < 0
                       ? job_out_of_memory(error)
                       : 0;
}

static int finish_copy(Sender *sender, const char *warning, Error *error) {
        const json_t *job = sender->job->json;
        json_auto_t *commit = sender_request(sender, "commit"), *answer = NULL;
        int r;

        if (json_object_update_new(commit,
                                   json_pack("{ss,sI,so,sO,sO*}", "reason", json_text(job, "reason"), "keepSec",
                                             (json_int_t)json_amount(job, "keepSec"), "warning", job_string(warning),
                                             "leftOut", sender->left_out, "after", json_object_get(job, "after"))) < 0)
                return job_out_of_memory(error);
        r = send_paused(sender, commit, error);
        if (r == SNAPSHOT_NOT_ENOUGH)
                r = send_paused(sender, commit, error);
        if (r < 0)
                return r;
        r = sender_check_marks(sender, error);
        if (r < 0)
                return r;
        tell_doing(sender, "waits until all is written", 0);
        r = sender_ask(sender, take_ptr(commit), &answer, error);
        if (r < 0)
                return r;
        if (!str_equals(json_text(job, "reason"), copy_reason_names[COPY_EXPORT])) { /* that is never a basis */
                (void)index_save(sender->job->shelf, json_text(answer, "copy"), &sender->known);
                index_remove(sender->job->shelf, json_text(sender->opened, "base"));
        }
        index_remove(sender->job->shelf, json_text(sender->opened, "token"));
        job_tell(json_pack("{ss}", "copy", json_text(answer, "copy")));
        return 0;
}

/* ---- volumes ---- */

static int finish_volumes(Sender *sender, Error *error) {
        _cleanup_scan_ Scan scan = {0};
        int r = sender->lock < 0 ? roots_check_unused(&sender->roots, error) : 0;

        if (r == 0 && json_flag(sender->opened, "empty"))
                r = send_first_pass(sender, error);
        if (r < 0)
                return r;
        tell_doing(sender, "sends the rest", 0);
        r = send_last_pass(sender, NULL, 0, &scan, error) ?: sender_check_marks(sender, error);
        if (r < 0)
                return r;
        tell_doing(sender, "waits until all is written", 0);
        r = sender_ask(sender, sender_request(sender, "commit"), NULL, error);
        if (r != 0)
                return r;
        index_remove(sender->job->shelf, json_text(sender->opened, "token"));
        index_remove(sender->spare, json_text(sender->opened, "token"));
        return 0;
}

/* 1: the job is to fill this machine's volumes from its own copy, and the ready trees have done that. */
static int take_ready(const Sender *sender, Error *error) {
        Job *job = sender->job;
        json_auto_t *request = NULL;

        if (sender_makes_copy(sender) || !*json_text(job->json, "copy") || json_object_get(job->json, "sources") ||
            json_object_get(job->json, "into") ||
            !link_is_local(job, json_array_get(json_object_get(job->json, "holders"), 0)))
                return 0;
        request = json_pack("{ss}", "step", "open");
        if (json_object_update(request, job->json) < 0)
                return job_out_of_memory(error);
        return intake_take_ready(job, request, error);
}

static int send_all(Sender *sender, Error *error) {
        Job *job = sender->job;
        _cleanup_buffer_ Buffer warning = BUFFER_INIT;
        uint64_t left = 0;
        int r = take_ready(sender, error);

        if (r != 0)
                return min_of(r, 0);
        sender_run_hooks(job, &warning);
        job_tell(json_pack("{ss}", "doing", "looks at the files"));
        r = sender_open_source(sender, error) ?: sender_choose_holder(sender, error);
        if (r < 0 || json_flag(sender->opened, "complete"))
                return r;
        job_tell(json_pack("{ss}", "holder", json_text(sender->holder, "id")));
        if (json_flag(job->json, "final"))
                return finish_volumes(sender, error);
        /* A move that could not finish must not get as far as stopping the units. */
        r = sender_makes_copy(sender) ? 0 : writers_check_engines(error);
        if (r < 0)
                return r;
        r = send_first_pass(sender, error);
        if (r < 0)
                return r;
        if (sender_makes_copy(sender))
                return rehearse(sender, error) ?: finish_copy(sender, buffer_string(&warning) ?: "", error);
        /* The sync may be long, and it comes before the units stop. */
        return sender_ask(sender, sender_request(sender, "sync"), NULL, error) ?: catch_up(sender, &left, error);
}

int send_run(Job *job, Error *error) {
        _cleanup_(sender_deinit) Sender sender = {.job = job, .lock = -1};
        const int r = send_all(&sender, error);

        return r < 0 ? sender_blame_source(&sender, r, error) : r;
}
