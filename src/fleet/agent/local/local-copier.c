/*
 * Each job is a process in a group of its own, which dies with the daemon. It reads its job from descriptor 3, and writes
 * its news to standard output, one JSON object a line.
 */
#include "fleet/agent/local/local-copier.h"

#include <errno.h>
#include <signal.h>
#include <sys/mman.h>
#include <sys/socket.h>
#include <sys/stat.h>
#include <sys/wait.h>

#include "base/json.h"
#include "base/log.h"
#include "base/standby-files.h"
#include "net/stream.h"
#include "os/file.h"
#include "os/folder.h"
#include "os/process.h"

enum { NEWS_MAX = 64 << 10, UNPROTECTED = 0 };

#define READ_AGAIN (60 * USEC_PER_SEC) /* a change within a copy does not show in the time of the shelf */

struct LocalCopier {
        Copier base;
        uv_loop_t *loop;
        LocalCopierConfig config;
        char *shelf, *pauses;
        List jobs;
        bool closed;
        json_t *copies;          /* as last listed; NULL: never */
        struct timespec changed; /* of the directory then */
        bool settled;            /* that time was long enough ago to differ from any later change */
        Usec read_again;
};

struct CopierJob {
        ListNode link;
        LocalCopier *copier;
        const CopierEvents *events; /* NULL: nobody listens */
        void *userdata;
        char *session;
        Process process;
        pid_t group;
        Stream news;
        Buffer line;
        unsigned open; /* of the process and the stream */
        int code, status;
        bool thaws, has_problem;
};

static void end_abandoned_pauses(LocalCopier *copier);

/* ---- a process ---- */

static void tell_death(CopierJob *job) {
        json_auto_t *news = json_pack("{so,sb}", "problem",
                                      json_sprintf(job->code == CLD_EXITED ? "faering-copy has ended with status %d"
                                                                           : "faering-copy was killed by signal %d",
                                                   job->status),
                                      "temporary", job->code != CLD_EXITED);

        if (news)
                job->events->told(job->userdata, news);
}

static void release(CopierJob *job) {
        const bool succeeded = job->code == CLD_EXITED && job->status == 0;
        LocalCopier *copier = job->copier;

        if (--job->open > 0)
                return;
        list_unlink(&job->link);
        if (job->events && !succeeded && !job->has_problem)
                tell_death(job);
        if (job->events)
                job->events->ended(job->userdata, succeeded);
        else if (!copier->closed)
                copier->config.changed(copier->config.userdata);
        if (!succeeded && !job->thaws && !copier->closed)
                end_abandoned_pauses(copier);
        buffer_deinit(&job->line);
        free(job->session);
        free(job);
}

/* The first process is not reaped yet, or was a moment ago, so the number of its group has gone to no other. */
static void kill_job(CopierJob *job) {
        if (job->group <= 0)
                return;
        (void)process_kill(&job->process, SIGKILL); /* it may not have its group yet */
        (void)kill(-job->group, SIGKILL);
}

static void on_exited(Process *process, int code, int status) {
        CopierJob *job = process->owner;

        job->code = code;
        job->status = status;
        kill_job(job);
        job->group = 0;
        process_close(process);
}

static void on_process_closed(Process *process) {
        release(process->owner);
}

static void on_input(Stream *stream, const char *bytes, size_t length) {
        CopierJob *job = stream->owner;
        const char *end;

        if (buffer_append(&job->line, bytes, length) < 0)
                kill_job(job);
        while ((end = memchr(buffer_text(&job->line).data, '\n', buffer_length(&job->line)))) {
                const size_t used = (size_t)(end - buffer_data(&job->line));
                json_auto_t *news = json_loadb(buffer_data(&job->line), used, 0, NULL);

                buffer_consume(&job->line, used + 1);
                job->has_problem |= *json_text(news, "problem") != '\0';
                if (job->events && json_is_object(news))
                        job->events->told(job->userdata, news);
                else if (job->thaws && *json_text(news, "problem"))
                        log_warning("cannot end the pause of a copy: %s", json_text(news, "problem"));
        }
}

static void on_stream_failed(Stream *stream, int r) {
        (void)r;
        stream_close(stream);
}

static void on_stream_closed(Stream *stream) {
        release(stream->owner);
}

/* A file in memory with the job and what the program must know of this machine. */
static int write_job(const LocalCopier *copier, json_t *job) {
        const LocalCopierConfig *config = &copier->config;
        const bool has_tls = flag_is_given(config->tls->cert_file);
        json_auto_t *whole = json_pack(
                "{ss,ss,ss,ss,ss,ss,ss*,ss*,ss*}", "machine", config->machine, "hostname", config->hostname ?: "",
                "stateDir", config->state_dir, "volumesDir", config->volumes_dir, "shelf", copier->shelf, "pauses",
                copier->pauses, "certFile", has_tls ? config->tls->cert_file : NULL, "keyFile",
                has_tls ? config->tls->key_file : NULL, "caFile", has_tls ? config->tls->ca_file : NULL);
        _cleanup_close_ int fd = memfd_create("job", MFD_CLOEXEC);

        if (fd < 0)
                return -errno;
        if (!whole || json_object_update_missing(whole, job) < 0 || json_dumpfd(whole, fd, JSON_COMPACT) < 0)
                return -ENOMEM;
        return take_fd(fd);
}

/* Returns our end of its standard input and output. */
static int spawn(LocalCopier *copier, json_t *json, CopierJob *job, Error *error) {
        static const ProcessEvents events = {.exited = on_exited, .closed = on_process_closed};
        static const char *const places[] = {"faering-copy", "../data/copier/faering-copy",
                                             "../libexec/faering/faering-copy"};
        _cleanup_free_ char *program = file_beside_program(places, ARRAY_SIZE(places));
        _cleanup_close_ int job_fd = write_job(copier, json), ours = -1, theirs = -1;
        int pair[2], r;

        if (!program)
                return error_set(error, -ENOENT, "the program faering-copy is missing; install Faering again");
        if (copier->closed)
                return error_set(error, -ECANCELED, "fleet is restarting");
        if (job_fd < 0 || socketpair(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC, 0, pair) < 0)
                return error_set_errno(error, job_fd < 0 ? job_fd : -errno, "cannot start faering-copy");
        ours = pair[0];
        theirs = pair[1];
        r = process_spawn(&job->process, copier->loop, process_reaper_of_program(),
                          &(ProcessOptions){.path = program,
                                            .argv = (const char *const[]){program, NULL},
                                            .environment = (const char *const *)environ,
                                            .set_oom_score = true,
                                            .oom_score = UNPROTECTED,
                                            .fds = {theirs, theirs, STDERR_FILENO},
                                            .passed_fds = &job_fd,
                                            .n_passed_fds = 1,
                                            .new_session = true,
                                            .parent_death_signal = SIGKILL},
                          &events, job, error);
        if (r < 0)
                return r;
        job->copier = copier;
        job->group = job->process.pid;
        job->line = BUFFER_INIT_LIMIT(NEWS_MAX);
        job->open = 1;
        list_append(&copier->jobs, &job->link);
        return take_fd(ours);
}

/* ---- the seam ---- */

static int start_job(Copier *base, json_t *json, const CopierEvents *events, void *userdata, CopierJob **ret,
                     Error *error) {
        static const StreamEvents stream_events = {
                .input = on_input, .input_end = stream_close, .failed = on_stream_failed, .closed = on_stream_closed};
        LocalCopier *copier = container_of(base, LocalCopier, base);
        _cleanup_free_ CopierJob *job = calloc(1, sizeof(*job));
        int fd;

        if (!job)
                return error_set(error, -ENOMEM, "out of memory");
        fd = spawn(copier, json, job, error);
        if (fd < 0)
                return fd;
        job->events = events;
        job->userdata = userdata;
        if (stream_take(&job->news, copier->loop, fd, &stream_events, job) < 0) {
                kill_job(job);
        } else {
                job->open++;
                if (stream_start_reading(&job->news) < 0)
                        stream_close(&job->news);
        }
        *ret = take_ptr(job);
        return 0;
}

static void cancel_job(CopierJob *job, bool unheard) {
        if (unheard)
                job->events = NULL;
        kill_job(job);
}

/* A copy whose files somebody has deleted must not pass for one, nor put the next one off. */
static bool is_emptied(const char *shelf, const CopyManifest *copy) {
        _cleanup_free_ char *path = str_printf("%s/%s/data", shelf, copy->id);
        _cleanup_(closedirp) DIR *data = path ? opendir(path) : NULL;
        size_t entries = 0;

        if (!data)
                return path && errno == ENOENT;
        while (readdir(data))
                entries++;
        return entries <= 2; /* "." and ".." */
}

static json_t *read_copies(const char *shelf, bool warns) {
        _cleanup_(closedirp) DIR *folder = opendir(shelf);
        const struct dirent *entry;
        json_t *copies;

        if (!folder)
                return errno == ENOENT ? json_object() : NULL;
        copies = json_object();
        while ((entry = readdir(folder))) {
                _cleanup_free_ char *path = str_printf("%s/%s/copy.json", shelf, entry->d_name);
                json_auto_t *json = path && copy_id_is_valid(entry->d_name) ? json_load_file(path, 0, NULL) : NULL;
                _cleanup_copy_manifest_ CopyManifest manifest = {0};
                const int r = copy_manifest_read(json, &manifest);

                if (r >= 0 && copy_is_regular(&manifest) && is_emptied(shelf, &manifest))
                        continue;
                if (r >= 0 && str_equals(manifest.id, entry->d_name))
                        (void)json_object_set(copies, entry->d_name, json);
                else if (warns && copy_id_is_valid(entry->d_name) && path && access(path, F_OK) == 0)
                        log_warning("%s is left alone: %s", path,
                                    r == -EPROTONOSUPPORT ? "a later release wrote it" : "it is damaged");
        }
        return copies;
}

static json_t *list_copies(Copier *base, bool *ret_changed) {
        LocalCopier *copier = container_of(base, LocalCopier, base);
        struct stat status = {0};
        json_t *copies;
        bool is_same;

        (void)stat(copier->shelf, &status); /* one that is missing has the time 0 */
        *ret_changed = false;
        is_same = copier->copies && copier->settled && status.st_ctim.tv_sec == copier->changed.tv_sec &&
                  status.st_ctim.tv_nsec == copier->changed.tv_nsec;
        if (is_same && clock_monotonic() < copier->read_again)
                return copier->copies;
        copier->read_again = clock_monotonic() + READ_AGAIN;
        copier->changed = status.st_ctim;
        copier->settled = clock_wall() / (WallUsec)USEC_PER_SEC != status.st_ctim.tv_sec;
        copies = read_copies(copier->shelf, !is_same);
        *ret_changed = !json_equal(copies, copier->copies);
        json_decref(copier->copies);
        copier->copies = copies;
        return copies;
}

static bool stands_by(Copier *base) {
        _cleanup_free_ char *folder = str_printf("%s/" STANDBY_FOLDER, container_of(base, LocalCopier, base)->shelf);

        return folder && access(folder, F_OK) == 0;
}

static WallUsec read_wall(Copier *base) {
        (void)base;
        return clock_wall();
}

/* ---- the rest ---- */

static void end_abandoned_pauses(LocalCopier *copier) {
        json_auto_t *json = access(copier->pauses, F_OK) == 0 ? json_pack("{ss}", "do", "thaw") : NULL;
        Error error = ERROR_NONE;
        CopierJob *job;

        if (!json)
                return;
        if (start_job(&copier->base, json, NULL, NULL, &job, &error) < 0)
                log_warning("cannot end the pause of a copy: %s", error.text);
        else
                job->thaws = true;
}

int local_copier_serve(LocalCopier *copier, json_t *json, const char *session, Error *error) {
        _cleanup_free_ CopierJob *job = calloc(1, sizeof(*job));
        _cleanup_free_ char *name = strdup(session);
        int fd;

        if (!job || !name)
                return error_set(error, -ENOMEM, "out of memory");
        list_foreach (&copier->jobs, node) {
                CopierJob *other = container_of(node, CopierJob, link);

                if (*session && other->session && str_equals(other->session, session))
                        kill_job(other);
        }
        fd = spawn(copier, json, job, error);
        if (fd >= 0)
                take_ptr(job)->session = take_ptr(name);
        return fd;
}

Copier *local_copier_seam(LocalCopier *copier) {
        return &copier->base;
}

LocalCopier *local_copier_new(uv_loop_t *loop, const LocalCopierConfig *config) {
        LocalCopier *copier = calloc(1, sizeof(*copier));

        if (!copier)
                return NULL;
        *copier = (LocalCopier){
                .base = {.start = start_job,
                         .cancel = cancel_job,
                         .list = list_copies,
                         .stands_by = stands_by,
                         .wall = read_wall},
                .loop = loop,
                .config = *config,
                .shelf = str_printf("%s/copies", config->state_dir),
                .pauses = str_printf("%s/pauses", config->run_dir),
        };
        list_init(&copier->jobs);
        if (!copier->shelf || !copier->pauses)
                return local_copier_free(copier);
        end_abandoned_pauses(copier);
        return copier;
}

bool local_copier_is_closed(const LocalCopier *copier) {
        return copier->closed;
}

void local_copier_close(LocalCopier *copier) {
        if (!copier)
                return;
        copier->closed = true;
        list_foreach (&copier->jobs, node) {
                CopierJob *job = container_of(node, CopierJob, link);

                if (!job->thaws)
                        cancel_job(job, true);
        }
}

LocalCopier *local_copier_free(LocalCopier *copier) {
        if (!copier)
                return NULL;
        free(copier->shelf);
        free(copier->pauses);
        json_decref(copier->copies);
        free(copier);
        return NULL;
}
