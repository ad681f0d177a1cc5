/* The end of the program counts, not that of its pipes: a command may leave something running that holds them. */
#include "data/copier/child.h"

#include <errno.h>
#include <fcntl.h>
#include <poll.h>
#include <signal.h>
#include <stdio.h>
#include <sys/pidfd.h>
#include <sys/prctl.h>
#include <sys/wait.h>

enum {
        WATCH_MSEC = 5,
        WAIT_MSEC_MAX = 60000,
        COMPLAINTS_MAX = 400,
        FIRST_KEPT = 3,
        NOT_EXECUTED = 127,
        SIGNALLED = 128
};
enum { POLL_END, POLL_OUTPUT, POLL_COMPLAINTS, POLLS };

typedef struct Pipe {
        int ends[2];
} Pipe;

static void pipe_close(Pipe *pipe) {
        cleanup_close(&pipe->ends[0]);
        cleanup_close(&pipe->ends[1]);
}

static _Noreturn void become(const ChildSpec *spec, pid_t parent, int output, int complaints) {
        bool ready = prctl(PR_SET_PDEATHSIG, SIGKILL) == 0 && getppid() == parent &&
                     (!spec->own_group || setpgid(0, 0) == 0);

        ready = ready && dup2(complaints, STDERR_FILENO) >= 0;
        if (spec->input != STDIN_FILENO)
                ready = ready && dup2(spec->input, STDIN_FILENO) >= 0 &&
                        dup2(spec->output ? output : STDERR_FILENO, STDOUT_FILENO) >= 0;
        for (size_t i = 0; ready && i < spec->n_kept; i++)
                ready = fcntl(i == 0 ? dup2(spec->kept[i], FIRST_KEPT) : spec->kept[i], F_SETFD, 0) >= 0;
        (void)signal(SIGPIPE, SIG_DFL);
        if (ready)
                (void)execvp(spec->argv[0], (char *const *)(uintptr_t)spec->argv);
        (void)dprintf(STDERR_FILENO, "cannot run %s: %s%s\n", spec->argv[0], strerror(errno),
                      errno == ENOENT ? ". Install that package" : "");
        _exit(NOT_EXECUTED);
}

/* False: there is nothing more to read now. */
static bool read_some(const ChildSpec *spec, struct pollfd *polls, size_t which, Buffer *complaints) {
        char bytes[4096];
        const ssize_t length = polls[which].revents ? read(polls[which].fd, bytes, sizeof(bytes)) : -1;

        if (length == 0)
                polls[which].fd = -1;
        if (length <= 0)
                return false;
        if (which == POLL_OUTPUT && spec->output)
                spec->output(spec->userdata, (Slice){bytes, (size_t)length});
        else
                (void)buffer_append(complaints, bytes,
                                    min_of((size_t)length, COMPLAINTS_MAX - buffer_length(complaints)));
        return true;
}

static int follow(const ChildSpec *spec, struct pollfd *polls, Buffer *complaints, Error *error) {
        for (;;) {
                const Usec now = clock_monotonic(), deadline = spec->deadline ?: USEC_INFINITY;
                const Usec most = spec->watch ? WATCH_MSEC : WAIT_MSEC_MAX;
                int r = spec->watch ? spec->watch(spec->userdata, error) : 0;
                bool more;

                if (r < 0)
                        return r;
                if (now >= deadline)
                        return error_set(error, -ETIMEDOUT, "%s has not ended in time", spec->argv[0]);
                if (poll(polls, POLLS, (int)min_of((deadline - now) / USEC_PER_MSEC + 1, most)) < 0 && errno != EINTR)
                        return error_set_errno(error, -errno, "cannot wait for %s", spec->argv[0]);
                (void)read_some(spec, polls, POLL_OUTPUT, complaints);
                more = read_some(spec, polls, POLL_COMPLAINTS, complaints);
                if (polls[POLL_END].revents && (!more || buffer_length(complaints) == COMPLAINTS_MAX))
                        return 0;
        }
}

int copier_child_run(const ChildSpec *spec, Error *error) {
        _cleanup_(pipe_close) Pipe output = {{-1, -1}}, errors = {{-1, -1}};
        _cleanup_buffer_ Buffer complaints = BUFFER_INIT;
        _cleanup_close_ int end = -1;
        const pid_t parent = getpid();
        const pid_t pid = pipe2(output.ends, O_CLOEXEC) < 0 || pipe2(errors.ends, O_CLOEXEC) < 0 ? -1 : fork();
        int status = 0, r;
        Slice said;

        if (pid < 0)
                return error_set_errno(error, -errno, "cannot start %s", spec->argv[0]);
        if (pid == 0)
                become(spec, parent, output.ends[1], errors.ends[1]);
        (void)close(take_fd(output.ends[1]));
        (void)close(take_fd(errors.ends[1]));
        end = pidfd_open(pid, 0);
        r = end < 0 ? error_set_errno(error, -errno, "cannot follow %s", spec->argv[0])
                    : follow(spec,
                             (struct pollfd[POLLS]){
                                     {end, POLLIN, 0}, {output.ends[0], POLLIN, 0}, {errors.ends[0], POLLIN, 0}},
                             &complaints, error);
        (void)kill(pid, SIGKILL);
        if (spec->own_group)
                (void)kill(-pid, SIGKILL);
        (void)waitpid(pid, &status, 0);
        if (r < 0)
                return r;
        said = slice_trim(buffer_text(&complaints));
        (void)error_set(error, 0, "%.*s", (int)said.length, said.data);
        for (char *at = error->text; (at = strchr(at, '\n')); at++)
                *at = ' ';
        return WIFEXITED(status) ? WEXITSTATUS(status) : SIGNALLED + WTERMSIG(status);
}
