/* faering-copy: the work on files for copies and transfers. fleet starts it once for each job; see data/copier/job.h. */
#include <errno.h>
#include <signal.h>
#include <stdio.h>
#include <sys/prctl.h>

#include "base/json.h"
#include "base/log.h"
#include "data/copier/archive-job.h"
#include "data/copier/clear.h"
#include "data/copier/images.h"
#include "data/copier/intake.h"
#include "data/copier/link.h"
#include "data/copier/ready.h"
#include "data/copier/rsync.h"
#include "data/copier/send.h"
#include "data/copier/shelf.h"
#include "data/copier/writers.h"

static int delete_copies(Job *job, Error *error) {
        int r = shelf_prepare(job->shelf, error);
        json_t *id;
        size_t i;

        json_array_foreach (json_object_get(job->json, "copies"), i, id)
                r = r ?: shelf_delete(job->shelf, json_as_text(id), error);
        return r;
}

static int stand_by(Job *job, Error *error) {
        const int r = images_spare(job, error);

        return r < 0 ? r : ready_tidy(job, error);
}

static int end_abandoned_pauses(Job *job, Error *error) {
        return pause_end_abandoned(json_text(job->json, "pauses"), error);
}

static int serve_intake(Job *job, Error *error) {
        json_t *request = json_object_get(job->json, "request"), *answer = NULL;
        int r;

        if (str_equals(json_text(request, "step"), "rsync")) { /* the sender asks for the problem later */
                (void)intake_receive(job, request, error);
                return 0;
        }
        r = intake_answer(job, json_text(job->json, "from"), request, &answer, error);
        job_tell(answer);
        return r;
}

static int do_job(Job *job, Error *error) {
        static const struct {
                const char *name;
                int (*run)(Job *job, Error *error);
        } kinds[] = {
                {"send", send_run},           {"intake", serve_intake},
                {"aside", clear_set_aside},   {"drop", clear_drop},
                {"sweep", clear_sweep},       {"delete", delete_copies},
                {"ready", ready_update},      {"images", images_provide},
                {"standby", stand_by},        {"thaw", end_abandoned_pauses},
                {"archive", archive_job_run}, {"writers", writers_list},
        };

        for (size_t i = 0; i < ARRAY_SIZE(kinds); i++)
                if (str_equals(json_text(job->json, "do"), kinds[i].name))
                        return kinds[i].run(job, error);
        return error_set(error, -EINVAL, "faering-copy does not know the job \"%s\"; restart fleet",
                         json_text(job->json, "do"));
}

static int be_remote_shell(Job *job, int argc, char **argv, Error *error) {
        json_t *request = json_object_get(job->json, "request");

        (void)prctl(PR_SET_PDEATHSIG, SIGKILL);
        return rsync_note_options(request, argc, argv, error)
                       ?: link_pipe(job, json_object_get(job->json, "holder"), request, error);
}

int main(int argc, char **argv) {
        const bool is_shell = argc > 1 && str_equals(argv[1], RSYNC_SHELL_ARGUMENT);
        _cleanup_(job_deinit) Job job = {0};
        Error error = ERROR_NONE;
        int r;

        log_init("faering-copy", LOG_LEVEL_INFO);
        (void)signal(SIGPIPE, SIG_IGN);
        r = job_read(&job, &error) ?: is_shell ? be_remote_shell(&job, argc, argv, &error) : do_job(&job, &error);
        if (r >= 0)
                return EXIT_SUCCESS;
        if (is_shell || !job.json)
                (void)fprintf(stderr, "%s\n", error.text);
        else
                job_tell(json_pack("{so,sb,so*}", "problem", job_string(*error.text ? error.text : strerror(-r)),
                                   "temporary", r == JOB_TEMPORARY, "unreadable",
                                   job.is_unreadable ? json_true() : NULL));
        return EXIT_FAILURE;
}
