/*
 * ssh makes a terminal only of all three streams, and then takes the user's keyboard for itself. So most sessions have
 * pipes. A pseudo-terminal here then stands for those of the user's streams that are terminals. It neither echoes
 * nor translates, since the user's own terminal does that.
 */
#include "cli/context/supervise.h"

#include <errno.h>
#include <fcntl.h>
#include <poll.h>
#include <signal.h>
#include <sys/ioctl.h>
#include <sys/prctl.h>
#include <sys/syscall.h>
#include <sys/wait.h>
#include <termios.h>
#include <unistd.h>

#include "os/file.h"

enum { GRACE_MSEC = 30 * 1000, SIGNAL_CODES = 128, END_OF_INPUT = 4 /* Ctrl-D */ };

typedef struct Terminal {
        int master, slave; /* -1: none is needed */
        int screen;        /* the borrowed stream that gets its output */
} Terminal;

static void terminal_deinit(Terminal *terminal) {
        if (terminal->master >= 0)
                (void)close(terminal->master);
        if (terminal->slave >= 0)
                (void)close(terminal->slave);
}

static bool stands_for(const Caller *caller, int fd) {
        return caller->session != CALLER_TERMINAL && caller->is_terminal[fd] &&
               (fd != STDIN_FILENO || caller->session == CALLER_INPUT);
}

static int terminal_open(Terminal *terminal, const Caller *caller, const ScriptSession *session, Error *error) {
        struct termios settings;

        if (!stands_for(caller, STDIN_FILENO) && !stands_for(caller, STDOUT_FILENO) &&
            !stands_for(caller, STDERR_FILENO))
                return 0;
        terminal->screen = session->streams[caller->is_terminal[STDOUT_FILENO] ? STDOUT_FILENO : STDERR_FILENO];
        terminal->master = posix_openpt(O_RDWR | O_NOCTTY | O_CLOEXEC);
        if (terminal->master >= 0 && unlockpt(terminal->master) == 0)
                terminal->slave = open(ptsname(terminal->master) ?: "", O_RDWR | O_NOCTTY | O_CLOEXEC);
        if (terminal->slave < 0 || tcgetattr(terminal->slave, &settings) < 0)
                return error_set_errno(error, -errno, "cannot open a terminal for the command");
        settings.c_lflag &= ~(tcflag_t)ECHO;
        settings.c_oflag &= ~(tcflag_t)OPOST;
        (void)tcsetattr(terminal->slave, TCSANOW, &settings);
        (void)ioctl(terminal->slave, TIOCSWINSZ, &(struct winsize){.ws_row = caller->rows, .ws_col = caller->columns});
        return 0;
}

/* Returns whether there was anything. A screen that has gone shows elsewhere. */
static bool terminal_show(const Terminal *terminal) {
        char piece[FILE_PIECE];
        ssize_t length = 0;

        if (terminal->master >= 0 && poll(&(struct pollfd){terminal->master, POLLIN, 0}, 1, 0) > 0)
                length = read(terminal->master, piece, sizeof(piece));
        if (length > 0)
                (void)file_write_all(terminal->screen, (Slice){piece, (size_t)length});
        return length > 0;
}

/* A process of its own may wait until the command reads. */
static pid_t start_typist(const Terminal *terminal, int keyboard) {
        const pid_t child = fork();
        char piece[FILE_PIECE];
        ssize_t length;

        if (child != 0)
                return child;
        (void)prctl(PR_SET_PDEATHSIG, SIGKILL);
        while ((length = read(keyboard, piece, sizeof(piece))) > 0)
                (void)file_write_all(terminal->master, (Slice){piece, (size_t)length});
        (void)file_write_all(terminal->master, (Slice){&(char){END_OF_INPUT}, 1});
        _exit(0);
}

/* ---- the command's process ---- */

/* ssh's terminal belongs to the second session so far, and root may take it. */
static int become_command(const Caller *caller, const ScriptSession *session, const Terminal *terminal) {
        _cleanup_close_ int null = open("/dev/null", O_RDONLY | O_CLOEXEC);

        if (null < 0 || setsid() < 0 || prctl(PR_SET_PDEATHSIG, SIGHUP) < 0)
                return -errno;
        for (int fd = STDIN_FILENO; fd <= STDERR_FILENO; fd++) {
                int stream = session->streams[fd == STDERR_FILENO && caller->has_one_output ? STDOUT_FILENO : fd];

                if (fd == STDIN_FILENO && caller->session == CALLER_OUTPUT)
                        stream = null;
                if (dup2(stands_for(caller, fd) ? terminal->slave : stream, fd) < 0)
                        return -errno;
        }
        return isatty(STDIN_FILENO) && ioctl(STDIN_FILENO, TIOCSCTTY, 1) < 0 ? -errno : 0;
}

/* ---- watching over it ---- */

static void send_signal(pid_t command, int number) {
        if (kill(-command, number) < 0)
                (void)kill(command, number);
}

/* Ctrl-C ends only the link. A lost connection also ends the second session, and then nobody waits for the command. */
static void watch(pid_t command, int ended, const ScriptSession *session, const Terminal *terminal, int link) {
        enum { ENDED, OUTPUT, LINK, ERRORS, SOCKET };
        struct pollfd waits[] = {
                [ENDED] = {.fd = ended, .events = POLLIN},  [OUTPUT] = {.fd = terminal->master, .events = POLLIN},
                [LINK] = {.fd = link, .events = POLLRDHUP}, [ERRORS] = {.fd = session->streams[STDERR_FILENO]},
                [SOCKET] = {.fd = session->socket},
        };

        while (!waits[ENDED].revents) {
                const bool is_forsaken = waits[SOCKET].fd < 0;

                if (TEMP_FAILURE_RETRY(poll(waits, ARRAY_SIZE(waits), is_forsaken ? GRACE_MSEC : -1)) <= 0) {
                        send_signal(command, SIGKILL);
                        return;
                }
                if (waits[ERRORS].revents || waits[SOCKET].revents) {
                        waits[LINK].fd = waits[ERRORS].fd = waits[SOCKET].fd = waits[OUTPUT].fd = -1;
                        send_signal(command, SIGHUP);
                } else if (waits[LINK].revents) {
                        waits[LINK].fd = -1;
                        send_signal(command, SIGINT);
                } else if (waits[OUTPUT].revents) {
                        (void)terminal_show(terminal);
                }
        }
}

static int await_command(pid_t command, const Caller *caller, const ScriptSession *session, const Terminal *terminal,
                         int link) {
        _cleanup_close_ int ended = (int)syscall(SYS_pidfd_open, command, 0);
        const pid_t typist =
                stands_for(caller, STDIN_FILENO) ? start_typist(terminal, session->streams[STDIN_FILENO]) : 0;
        int status = 0;

        if (ended < 0 || typist < 0)
                send_signal(command, SIGKILL);
        else
                watch(command, ended, session, terminal, link);
        (void)TEMP_FAILURE_RETRY(waitpid(command, &status, 0));
        while (terminal_show(terminal))
                continue;
        if (typist > 0 && kill(typist, SIGKILL) == 0)
                (void)waitpid(typist, NULL, 0);
        return WIFEXITED(status) ? WEXITSTATUS(status) : SIGNAL_CODES + WTERMSIG(status);
}

int script_supervise(const Caller *caller, const ScriptSession *session, int link, int *ret_code, Error *error) {
        _cleanup_(terminal_deinit) Terminal terminal = {-1, -1, -1};
        int r = terminal_open(&terminal, caller, session, error);
        pid_t command;

        if (r < 0)
                return r;
        if (poll(&(struct pollfd){link, POLLRDHUP, 0}, 1, 0) > 0) { /* the user has pressed Ctrl-C already */
                *ret_code = SIGNAL_CODES + SIGINT;
                return SUPERVISE_HAS_ENDED;
        }
        command = fork();
        if (command < 0)
                return error_set_errno(error, -errno, "cannot start the command");
        if (command > 0) {
                *ret_code = await_command(command, caller, session, &terminal, link);
                return SUPERVISE_HAS_ENDED;
        }
        r = become_command(caller, session, &terminal);
        return r < 0 ? error_set_errno(error, r, "cannot give the command its streams") : SUPERVISE_IS_COMMAND;
}
