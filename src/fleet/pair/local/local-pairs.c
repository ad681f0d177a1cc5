/* Starts "faering-mirror job NAME JOB", and hears from its standard output why it has failed. */
#include "fleet/pair/local/local-pairs.h"

#include <errno.h>
#include <signal.h>
#include <sys/mman.h>
#include <sys/statvfs.h>
#include <sys/wait.h>

#include "fleet/disk/bounded-call.h"
#include "fleet/pair/local/offer.h"
#include "fleet/registry/address-plan.h"
#include "os/process.h"

typedef struct Job {
        ListNode link;
        Process process;
        int output;         /* a file in memory */
        PairJobEnded ended; /* NULL: nobody listens */
        void *userdata;
} Job;

static PairSite site_of(const LocalPairs *pairs, const char *name, const PairRecord *record) {
        return (PairSite){.name = name,
                          .machine = pairs->machine,
                          .volumes_dir = local_volumes_folder(pairs->volumes),
                          .state_dir = pairs->volumes->state_dir,
                          .record = *record,
                          .store = pairs->store};
}

/* One more than the free bytes, so 0 means that they are not known. */
static void measure_room(const char *point, void *result) {
        struct statvfs info;

        if (statvfs(point, &info) == 0)
                *(uint64_t *)result = (uint64_t)info.f_bavail * info.f_frsize + 1;
}

/* What XFS takes for itself counts as used. */
static int look(PairHost *host, const char *name, const PairRecord *record, PairDevice *ret, Error *error) {
        const PairSite site = site_of(container_of(host, LocalPairs, base), name, record);
        const int r = pair_site_look(&site, ret, error);
        uint64_t room = 0;

        if (r < 0 || ret->mounted == 0 || ret->drbd.is_frozen)
                return r;
        if (bounded_call(measure_room, pair_run_path(&site, PAIR_MOUNT_POINT).text, &room, sizeof(room)) >= 0 &&
            room > 0)
                ret->used = ret->filled - min_of(ret->filled, room - 1);
        return 0;
}

static int offer(PairHost *host, PairOffer *ret) {
        return pair_offer_find(local_volumes_folder(container_of(host, LocalPairs, base)->volumes), ret);
}

static void on_exited(Process *process, int code, int status) {
        Job *job = process->owner;
        const bool has_succeeded = code == CLD_EXITED && status == 0;
        Error problem = ERROR_NONE;

        if (!has_succeeded && pread(job->output, problem.text, sizeof(problem.text) - 1, 0) <= 0)
                (void)error_set(&problem, 0, "faering-mirror has ended with %s %d",
                                code == CLD_EXITED ? "the status" : "the signal", status);
        if (job->ended)
                job->ended(job->userdata, has_succeeded ? NULL : problem.text);
        process_close(process);
}

static void on_closed(Process *process) {
        Job *job = process->owner;

        list_unlink(&job->link);
        (void)close(job->output);
        free(job);
}

static int save_site(const LocalPairs *pairs, const PairOrder *order, Error *error) {
        const AddressText address = address_text(order->address, 0), peer = address_text(order->peer_address, 0);
        PairSite site = site_of(pairs, order->name, order->record);

        site.address = order->address ? address.text : "";
        site.peer_address = order->peer_address ? peer.text : "";
        return pair_site_save(&site, error);
}

static int start(PairHost *host, const PairOrder *order, PairJobEnded ended, void *userdata, Error *error) {
        static const ProcessEvents events = {.exited = on_exited, .closed = on_closed};
        LocalPairs *pairs = container_of(host, LocalPairs, base);
        _cleanup_free_ char *program = pair_find_program();
        _cleanup_free_ Job *job = calloc(1, sizeof(*job));
        _cleanup_close_ int output = memfd_create("problem", MFD_CLOEXEC);
        int r;

        if (!job || output < 0)
                return error_set(error, -ENOMEM, "out of memory");
        if (!program)
                return error_set(error, -ENOENT, "the program faering-mirror is not installed");
        if (pairs->is_closed)
                return error_set(error, -ECANCELED, "fleet is restarting");
        r = save_site(pairs, order, error);
        if (r < 0)
                return r;
        r = process_spawn(&job->process, pairs->loop, process_reaper_of_program(),
                          &(ProcessOptions){.path = program,
                                            .argv = (const char *const[]){program, "job", order->name,
                                                                          pair_jobs[order->job].name, NULL},
                                            .fds = {-1, output, STDERR_FILENO},
                                            .new_session = true,
                                            .parent_death_signal = SIGKILL},
                          &events, job, error);
        if (r < 0)
                return r;
        job->output = take_fd(output);
        job->ended = ended;
        job->userdata = userdata;
        list_append(&pairs->jobs, &take_ptr(job)->link);
        return 0;
}

static void draw_secret(_unused_ PairHost *host, char ret[static PAIR_TEXT_SIZE]) {
        pair_draw_token(ret);
}

static WallUsec read_wall(_unused_ PairHost *host) {
        return clock_wall();
}

void local_pairs_init(LocalPairs *pairs) {
        pairs->base =
                (PairHost){.look = look, .start = start, .offer = offer, .draw_secret = draw_secret, .wall = read_wall};
        list_init(&pairs->jobs);
}

/* A job may be stuck in a frozen device, so the daemon does not wait for its end. */
void local_pairs_close(LocalPairs *pairs) {
        if (!pairs->base.start || pairs->is_closed)
                return;
        pairs->is_closed = true;
        list_foreach (&pairs->jobs, node) {
                Job *job = container_of(node, Job, link);

                job->ended = NULL;
                if (!process_is_running(&job->process))
                        continue;
                (void)process_kill(&job->process, SIGKILL);
                process_leave(&job->process);
        }
}
