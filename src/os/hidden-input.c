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
        struct termios settings;
        struct sigaction actions[ARRAY_SIZE(signals)];
} saved;

static void on_signal(int number) {
        interrupted = number;
}

void hidden_input_begin(int fd) {
        const struct sigaction action = {.sa_handler = on_signal};
        struct termios quiet;

        interrupted = 0;
        for (size_t i = 0; i < ARRAY_SIZE(signals); i++)
                (void)sigaction(signals[i], &action, &saved.actions[i]);
        saved.fd = fd;
        saved.is_terminal = tcgetattr(fd, &saved.settings) == 0;
        if (!saved.is_terminal)
                return;
        caller_set_echo(false);
        quiet = saved.settings;
        quiet.c_lflag &= ~(tcflag_t)ECHO;
        (void)tcsetattr(fd, TCSAFLUSH, &quiet);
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
                (void)tcsetattr(saved.fd, TCSAFLUSH, &saved.settings);
                caller_set_echo(true);
        }
        for (size_t i = 0; i < ARRAY_SIZE(signals); i++)
                (void)sigaction(signals[i], &saved.actions[i], NULL);
        if (interrupted)
                (void)raise(interrupted);
}
