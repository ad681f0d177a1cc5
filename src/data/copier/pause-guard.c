/*
 * The process that holds a pause. It does the freezing as well as the thawing, so that no order of stops and kills of
 * its parent can freeze something after the guard has left. It has a session of its own and blocks all signals while
 * anything is frozen.
 */
#include <errno.h>
#include <fcntl.h>
#include <signal.h>
#include <sys/prctl.h>
#include <sys/socket.h>

#include "data/copier/pause-internal.h"

#define CHECK_STEP (50 * USEC_PER_MSEC)
#define RELEASE_TIME (200 * USEC_PER_MSEC) /* for the engine, before it is bypassed */
#define LINGER_TIME (3600 * USEC_PER_SEC)

enum { LINK_FD = 3, LOCK_FD = 4 };

/* Leaves /dev/null as 0 to 2, the link and the lock. */
static int detach(int link, int lock) {
        int null = open("/dev/null", O_RDWR);

        link = fcntl(link, F_DUPFD, LOCK_FD + 1);
        lock = fcntl(lock, F_DUPFD, LOCK_FD + 1);
        if (null < 0 || link < 0 || lock < 0 || setsid() < 0 || chdir("/") < 0)
                return -errno;
        for (int fd = 0; fd <= LOCK_FD; fd++)
                if (dup2(fd == LINK_FD ? link : fd == LOCK_FD ? lock : fd == 0 ? null : 0, fd) < 0)
                        return -errno;
        closefrom(LOCK_FD + 1);
        (void)prctl(PR_SET_NAME, "faering-pause");
        return 0;
}

static void report(const GuardReport *message) {
        (void)send(LINK_FD, message, sizeof(*message), MSG_NOSIGNAL | MSG_DONTWAIT);
}

static int hold(const PauseSet *set, pid_t parent, Usec bound, Usec deadline, Error *error) {
        for (;;) {
                /* A child of the parent may keep the link open after the parent's death. */
                bool asked =
                        pause_await(LINK_FD, min_of(deadline, clock_monotonic() + CHECK_STEP)) || getppid() != parent;
                int r = pause_check(set, error);

                if (r < 0 || asked)
                        return r;
                if (clock_monotonic() >= deadline)
                        return error_set(error, -ETIMEDOUT, "the pause reached its bound of %g s",
                                         (double)bound / (double)USEC_PER_SEC);
        }
}

static void guard(PauseSet *set, pid_t parent, Usec bound, const char *note) {
        const Usec begin = clock_monotonic(), end = begin + min_of(bound, USEC_INFINITY / 2),
                   deadline = end - min_of(bound / 10, RELEASE_TIME);
        GuardReport message = {0};
        sigset_t none;

        message.r = pause_freeze(set, deadline, &message.error);
        if (message.r >= 0) {
                report(&message);
                message.r = hold(set, parent, bound, deadline, &message.error);
        }
        pause_release(set, min_of(end - (end - deadline) / 4, clock_monotonic() + RELEASE_TIME));
        message.over = true;
        message.length = clock_monotonic() - begin;
        message.lingers = !pause_is_settled(set);
        report(&message);

        (void)signal(SIGTERM, SIG_DFL);
        (void)sigemptyset(&none);
        (void)sigprocmask(SIG_SETMASK, &none, NULL);
        if (pause_settle(set, clock_monotonic() + LINGER_TIME))
                (void)unlink(note);
}

int pause_guard_start(PauseSet *set, Usec bound, const char *note, int lock, pid_t *ret_pid, int *ret_link) {
        _cleanup_close_ int ours = -1, theirs = -1;
        const pid_t parent = getpid();
        sigset_t all, before;
        int pair[2], r;
        pid_t pid;

        if (socketpair(AF_UNIX, SOCK_SEQPACKET | SOCK_CLOEXEC, 0, pair) < 0)
                return -errno;
        ours = pair[0];
        theirs = pair[1];
        (void)sigfillset(&all);
        (void)sigprocmask(SIG_SETMASK, &all, &before);
        pid = fork();
        if (pid == 0) {
                if (detach(theirs, lock) < 0)
                        _exit(EXIT_FAILURE);
                guard(set, parent, bound, note);
                _exit(EXIT_SUCCESS);
        }
        r = pid < 0 ? -errno : 0;
        (void)sigprocmask(SIG_SETMASK, &before, NULL);
        if (r < 0)
                return r;
        *ret_pid = pid;
        *ret_link = take_fd(ours);
        return 0;
}
