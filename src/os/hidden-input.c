/* The state is static, because signal handlers belong to the whole process. */
#include "os/hidden-input.h"

#include <errno.h>
#include <signal.h>
#include <termios.h>

#include "os/caller.h"
#include "os/file.h"

static const int signals[] = {SIGINT, SIGTERM, SIGQUIT};
static volatile sig_atomic_t interrupted;

static struct {
        int fd;
        bool is_terminal;
        struct termios settings, quiet;
        struct sigaction actions[ARRAY_SIZE(signals)], resuming;
} saved;

static void on_signal(int number) {
        interrupted = number;
}

/* The shell has turned the echo on after Ctrl-Z, and "fg" leaves it so. */
static void on_resume(int number) {
        const int saved_errno = errno;

        (void)number;
        (void)tcsetattr(saved.fd, TCSANOW, &saved.quiet);
        errno = saved_errno;
}

void hidden_input_begin(int fd) {
        const struct sigaction action = {.sa_handler = on_signal};

        interrupted = 0;
        for (size_t i = 0; i < ARRAY_SIZE(signals); i++)
                (void)sigaction(signals[i], &action, &saved.actions[i]);
        saved.fd = fd;
        saved.is_terminal = tcgetattr(fd, &saved.settings) == 0;
        if (!saved.is_terminal)
                return;
        caller_set_echo(false);
        saved.quiet = saved.settings;
        saved.quiet.c_lflag &= ~(tcflag_t)ECHO;
        (void)sigaction(SIGCONT, &(struct sigaction){.sa_handler = on_resume, .sa_flags = SA_RESTART}, &saved.resuming);
        (void)tcsetattr(fd, TCSAFLUSH, &saved.quiet);
}

int hidden_input_read(Buffer *line) {
        for (;;) {
                char byte = '\0';
                const ssize_t got = file_read_byte_unless(saved.fd, &interrupted, &byte);

                if (got < 0 && errno == EINTR && !interrupted)
                        continue;
                if (got < 0)
                        return -errno;
                if (got == 0)
                        return -ENODATA;
                if (byte == '\n')
                        return 0;
                if (buffer_append_byte(line, byte) < 0)
                        return buffer_failed(line);
        }
}

void hidden_input_end(void) {
        if (saved.is_terminal) {
                (void)sigaction(SIGCONT, &saved.resuming, NULL);
                (void)tcsetattr(saved.fd, TCSAFLUSH, &saved.settings);
                caller_set_echo(true);
        }
        for (size_t i = 0; i < ARRAY_SIZE(signals); i++)
                (void)sigaction(signals[i], &saved.actions[i], NULL);
        if (interrupted)
                (void)raise(interrupted);
}
