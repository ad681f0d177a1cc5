/* From making to the end: the runtime's calls, and what follows from each. */
#include <errno.h>
#include <fcntl.h>
#include <poll.h>
#include <signal.h>
#include <stdio.h>
#include <sys/wait.h>
#include <unistd.h>

#include "containers/shim/oom-kills.h"
#include "containers/shim/runtime-call.h"
#include "containers/shim/shim.h"

#define RUNTIME_LOG "runtime.log"
#define PID_FILE "pid"

enum { RUNTIME_ARGS_MAX = 20, PATH_TEXT_MAX = 1024 };

static void stage_clear(Shim *shim);

/* ---- small files ---- */

static ssize_t read_small(int directory, const char *name, char *text, size_t size) {
        _cleanup_close_ int fd = openat(directory, name, O_RDONLY | O_CLOEXEC);
        ssize_t n = fd < 0 ? -1 : read(fd, text, size - 1);

        text[n > 0 ? n : 0] = '\0';
        return n;
}

static int read_pid(Shim *shim, pid_t *ret) {
        char text[32];
        uint64_t pid;

        if (read_small(shim->directory, PID_FILE, text, sizeof(text)) <= 0 ||
            str_parse_u64(slice_trim(slice_from(text)), INT32_MAX, &pid) < 0)
                return -EBADMSG;
        *ret = (pid_t)pid;
        return 0;
}

static uint64_t count_oom_kills(const Shim *shim) {
        _cleanup_close_ int fd = shim->options->memory_group ? oom_kills_open(shim->options->memory_group) : -1;

        return fd < 0 ? 0 : oom_kills_read(fd);
}

/* The last call: whoever reads the file finds all of it or nothing. An engine that listens syncs the status itself. */
static void write_exit(Shim *shim) {
        _cleanup_buffer_ Buffer text = BUFFER_INIT;
        _cleanup_close_ int fd =
                openat(shim->directory, SHIM_EXIT ".new", O_WRONLY | O_CREAT | O_TRUNC | O_CLOEXEC, 0600);

        if (fd < 0 || shim_exit_format(&shim->exit, &text) < 0)
                return;
        if (write(fd, buffer_data(&text), buffer_length(&text)) == (ssize_t)buffer_length(&text) &&
            (shim_has_engine(shim) || fsync(fd) == 0))
                (void)renameat(shim->directory, SHIM_EXIT ".new", shim->directory, SHIM_EXIT);
}

/* ---- calls ---- */

/* The runtime changes its directory before it opens some of what it is told of: paths are whole. */
static const char *whole_path(const Shim *shim, const char *name, char text[static PATH_TEXT_MAX]) {
        (void)snprintf(text, PATH_TEXT_MAX, "%s/%s", shim->options->directory, name);
        return text;
}

static int call_runtime(Shim *shim, const int fds[3], const char *const *words) {
        const ShimOptions *options = shim->options;
        char log[PATH_TEXT_MAX];
        const char *argv[RUNTIME_ARGS_MAX] = {
                options->runtime, "--root", options->runtime_root, "--log", whole_path(shim, RUNTIME_LOG, log),
                "--log-format",   "json"};
        RuntimeCall call = {
                .hide = options->hide, .argv = (char *const *)(uintptr_t)argv, .fds = {fds[0], fds[1], fds[2]}};
        /* A runtime does nothing if it cannot open its log. Clearing up must also work on a disk that takes no file. */
        size_t n = shim->stage == SHIM_STAGE_CLEARING ? 3 : 7;

        while (*words && n + 1 < ARRAY_SIZE(argv))
                argv[n++] = *words++;
        argv[n] = NULL;
        (void)unlink(RUNTIME_LOG);
        return runtime_call_start(&call, &shim->runtime, NULL);
}

/* These calls pass their streams to nobody, so the host's /dev/null will do; one of their own costs a mount. */
static int call_without_streams(Shim *shim, const char *const *words) {
        _cleanup_close_ int null = open("/dev/null", O_RDWR | O_CLOEXEC);

        return call_runtime(shim, (const int[]){null, null, null}, words);
}

/* The terminal's socket by a path that is short, wherever our directory is. */
static void console_path(const Shim *shim, char *path, size_t size) {
        (void)snprintf(path, size, "/proc/%d/fd/%d/console.sock", (int)getpid(), shim->directory);
}

static int stage_fail(Shim *shim) {
        shim->failed = true;
        (void)read_small(shim->directory, RUNTIME_LOG, shim->reason, sizeof(shim->reason));
        if (!shim->reason[0])
                (void)snprintf(shim->reason, sizeof(shim->reason), "the runtime %s could not be run",
                               shim->options->runtime);
        stage_clear(shim);
        return -ECANCELED;
}

/* A terminal gets its size before the program starts. Without one, a single call of the runtime does all. */
static bool creates_first(const Shim *shim) {
        return shim->options->tty && !shim->options->exec;
}

/* The call that makes the process, and gets its streams. */
static int call_for_process(Shim *shim) {
        const ShimOptions *options = shim->options;
        char console[64], source[PATH_TEXT_MAX], pid[PATH_TEXT_MAX];
        const char *words[10] = {options->exec ? "exec" : creates_first(shim) ? "create" : "run"};
        size_t n = 1;
        int r;

        if (!creates_first(shim))
                words[n++] = "--detach";
        words[n++] = options->exec ? "--process" : "--bundle";
        words[n++] = whole_path(shim, options->exec ?: "bundle", source);
        words[n++] = "--pid-file";
        words[n++] = whole_path(shim, PID_FILE, pid);
        if (options->tty) {
                console_path(shim, console, sizeof(console));
                words[n++] = "--console-socket";
                words[n++] = console;
        }
        words[n] = options->id;
        r = call_runtime(shim, shim->theirs, words);
        shim_close_theirs(shim);
        return r;
}

int shim_make(Shim *shim) {
        int r = shim_open_streams(shim);

        shim->stage = creates_first(shim) ? SHIM_STAGE_MAKING : SHIM_STAGE_MADE;
        if (r >= 0 && creates_first(shim))
                r = call_for_process(shim);
        return r < 0 ? stage_fail(shim) : 0;
}

int shim_start(Shim *shim) {
        const char *const start[] = {"start", shim->options->id, NULL};
        int r;

        shim->stage = SHIM_STAGE_STARTING;
        r = creates_first(shim) ? call_without_streams(shim, start) : call_for_process(shim);
        return r < 0 ? stage_fail(shim) : 0;
}

void shim_tell_outcome(Shim *shim) {
        _cleanup_buffer_ Buffer text = BUFFER_INIT;

        if (shim->failed)
                shim_tell_engine(shim, SHIM_FAILED, shim->reason, strlen(shim->reason));
        else if (shim_exit_format(&shim->exit, &text) >= 0)
                shim_tell_engine(shim, SHIM_EXITED, buffer_data(&text), buffer_length(&text));
}

static void stage_finish(Shim *shim) {
        shim->stage = SHIM_STAGE_DONE;
        if (!shim->failed)
                write_exit(shim);
        shim_tell_outcome(shim);
}

/* Removes what the runtime keeps of it; an exec leaves nothing. */
static void stage_clear(Shim *shim) {
        const char *const words[] = {"delete", "--force", shim->options->id, NULL};

        shim->stage = SHIM_STAGE_CLEARING;
        if (shim->options->exec || call_without_streams(shim, words) < 0)
                stage_finish(shim);
}

void shim_undo(Shim *shim) {
        if (shim->stage != SHIM_STAGE_MADE) {
                shim->undo = true; /* once the call under way is done */
                return;
        }
        shim->failed = true;
        stage_clear(shim);
}

/* ---- ends of processes ---- */

static int exit_status(int status) {
        return WIFSIGNALED(status) ? 128 + WTERMSIG(status) : WEXITSTATUS(status);
}

/* All that it has written is in the pipes by now: nothing of its pid namespace lives. */
static void drain_output(Shim *shim) {
        for (unsigned i = 0; i < 2; i++)
                while (shim->output[i] >= 0) {
                        struct pollfd ready = {.fd = shim->output[i], .events = POLLIN};

                        if (poll(&ready, 1, 0) <= 0)
                                break;
                        shim_read_output(shim, i);
                }
}

bool shim_has_background_output(const Shim *shim) {
        return shim->options->exec && shim->process_ended && (shim->output[0] >= 0 || shim->output[1] >= 0);
}

static void process_ended(Shim *shim, int status) {
        shim->process_ended = true;
        shim->exit = (ShimExit){.status = exit_status(status), .at = clock_wall()};
        drain_output(shim);
        if (shim_has_background_output(shim))
                shim->linger_until = clock_monotonic() + SHIM_LINGER_SEC * USEC_PER_SEC;
        else
                shim_report_end(shim);
}

void shim_report_end(Shim *shim) {
        shim->linger_until = 0;
        if (shim->has_log)
                log_file_close(&shim->log, clock_wall());
        shim->has_log = false;
        for (size_t i = 0; i < shim->n_clients; i++)
                if (shim->clients[i].fd >= 0 && shim->clients[i].streams)
                        shim_tell(&shim->clients[i], SHIM_EXITED, NULL, 0);
        shim->exit.oom_kills = count_oom_kills(shim);
        stage_clear(shim);
}

static void process_known(Shim *shim) {
        for (size_t i = 0; i < shim->n_early; i++)
                if (shim->early[i].pid == shim->process) {
                        process_ended(shim, shim->early[i].status);
                        return;
                }
}

static void runtime_ended(Shim *shim, int status) {
        bool ok = WIFEXITED(status) && WEXITSTATUS(status) == 0;

        shim->runtime = 0;
        switch (shim->stage) {
        case SHIM_STAGE_MAKING:
                if (!ok || read_pid(shim, &shim->process) < 0) {
                        (void)stage_fail(shim);
                        return;
                }
                shim->stage = SHIM_STAGE_MADE;
                shim_tell_u32(shim, SHIM_MADE, (uint32_t)shim->process);
                if (shim->undo)
                        shim_undo(shim);
                else
                        process_known(shim);
                return;
        case SHIM_STAGE_STARTING:
                if (!ok || (!creates_first(shim) && read_pid(shim, &shim->process) < 0)) {
                        (void)stage_fail(shim);
                        return;
                }
                shim->stage = SHIM_STAGE_RUNNING;
                if (shim->console >= 0)
                        (void)shim_console_accept(shim);
                shim_tell_u32(shim, SHIM_STARTED, (uint32_t)shim->process);
                shim_write_input(shim);
                if (shim->undo)
                        (void)kill(shim->process, SIGKILL);
                process_known(shim);
                return;
        case SHIM_STAGE_CLEARING:
                stage_finish(shim);
                return;
        default:
                return;
        }
}

void shim_reap(Shim *shim) {
        int status;
        pid_t pid;

        while ((pid = waitpid(-1, &status, WNOHANG)) > 0) {
                if (pid == shim->runtime)
                        runtime_ended(shim, status);
                else if (pid == shim->process && shim->stage == SHIM_STAGE_RUNNING)
                        process_ended(shim, status);
                else if (shim->stage < SHIM_STAGE_RUNNING && shim->n_early < SHIM_EARLY_MAX) {
                        shim->early[shim->n_early].pid = pid;
                        shim->early[shim->n_early++].status = status;
                }
        }
}
