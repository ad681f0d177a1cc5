/* The loop of waiter.h. It never waits for the engine itself: a short-lived child asks that for each signal. */
#include "app/runner/waiter.h"

#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <poll.h>
#include <signal.h>
#include <stdio.h>
#include <sys/prctl.h>
#include <sys/signalfd.h>
#include <sys/socket.h>
#include <sys/un.h>
#include <sys/wait.h>
#include <unistd.h>

#include "app/runner/unit-output.h"
#include "base/unit-clients.h"

#define VARIABLE "FAERING_WAITER"
#define LAST_WORDS USEC_PER_SEC /* how long the stream may go on after a stop; that of a hung engine never ends */

enum { READ_SIZE = 16384, FRAME_HEADER = 8, FRAME_STDERR = 2, NUMBERS = 5 };

/* ---- signals ---- */

static sigset_t held_signals(void) {
        static const int numbers[] = {SIGTERM, SIGINT, SIGHUP, SIGQUIT, SIGCHLD};
        sigset_t set;

        (void)sigemptyset(&set);
        for (size_t i = 0; i < ARRAY_SIZE(numbers); i++)
                (void)sigaddset(&set, numbers[i]);
        return set;
}

void waiter_hold_signals(void) {
        const sigset_t set = held_signals();

        (void)sigprocmask(SIG_BLOCK, &set, NULL);
        (void)signal(SIGPIPE, SIG_IGN); /* a log that takes nothing does not end the container */
}

bool waiter_must_end(void) {
        sigset_t set;

        return sigpending(&set) == 0 && sigismember(&set, SIGTERM) == 1;
}

void waiter_end(void) {
        sigset_t set;

        (void)sigemptyset(&set);
        (void)sigaddset(&set, SIGTERM);
        (void)signal(SIGTERM, SIG_DFL);
        (void)raise(SIGTERM);
        (void)sigprocmask(SIG_UNBLOCK, &set, NULL);
        _exit(EXIT_FAILURE);
}

/* With $SERVICE_RESULT, the client acts as a unit's ExecStop=, and can stop the container without its engine. */
static pid_t spawn_client(const Waiter *waiter, int number) {
        char option[32];
        const char *const stop[] = {"faering", "containers", "stop", waiter->id, NULL};
        const char *const kill[] = {"faering", "containers", "kill", option, waiter->id, NULL};
        const pid_t child = fork();

        if (child != 0)
                return child;
        (void)snprintf(option, sizeof(option), "--signal=%d", number);
        (void)dup2(open("/dev/null", O_WRONLY | O_CLOEXEC), STDOUT_FILENO);
        (void)setenv("SERVICE_RESULT", "success", 1);
        (void)fexecve(waiter->client, (char *const *)(number == SIGTERM ? stop : kill), environ);
        _exit(EXIT_FAILURE);
}

/*
 * No program can be executed from a disk that has failed, so neither the client nor the unit's ExecStopPost= would stop
 * the container. This child needs no file: it asks the engine at the other end of the stream, and ends with the answer.
 */
static pid_t spawn_plain_stop(const Waiter *waiter) {
        struct sockaddr_un engine;
        socklen_t length = sizeof(engine);
        const pid_t child = fork();
        char byte;
        int fd;

        if (child != 0)
                return child;
        fd = socket(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC, 0);
        if (fd < 0 || getpeername(waiter->stream, (struct sockaddr *)&engine, &length) < 0 ||
            connect(fd, (struct sockaddr *)&engine, length) < 0)
                _exit(EXIT_FAILURE);
        (void)dprintf(fd,
                      "POST /containers/%s/stop?" UNIT_CLIENT_OWN_STOP "=1 HTTP/1.1\r\n"
                      "Host: engine\r\nContent-Length: 0\r\n\r\n",
                      waiter->id);
        _exit(read(fd, &byte, 1) == 1 ? EXIT_SUCCESS : EXIT_FAILURE);
}

/* ---- the loop ---- */

typedef struct Loop {
        const Waiter *waiter;
        UnitOutput output;
        uint8_t header[FRAME_HEADER];
        size_t in_header;
        uint32_t left; /* of the frame */
        bool is_open;  /* the stream is */
        bool is_ending;
        bool client_has_failed;
        pid_t stopper; /* the client that stops the container; 0: none runs */
        Usec deadline; /* of the stream */
} Loop;

static void copy_frames(Loop *loop, Slice bytes) {
        while (bytes.length > 0) {
                size_t taken = min_of(bytes.length, (size_t)loop->left);

                if (taken > 0) {
                        unit_output_write(&loop->output, loop->header[0] == FRAME_STDERR, (Slice){bytes.data, taken});
                        loop->left -= (uint32_t)taken;
                } else {
                        loop->header[loop->in_header++] = (uint8_t)bytes.data[taken++];
                }
                bytes = (Slice){bytes.data + taken, bytes.length - taken};
                if (loop->in_header < FRAME_HEADER)
                        continue;
                for (size_t i = FRAME_HEADER / 2; i < FRAME_HEADER; i++)
                        loop->left = loop->left << 8 | loop->header[i];
                loop->in_header = 0;
        }
}

static void read_stream(Loop *loop) {
        const WaiterJob job = loop->waiter->job;
        char bytes[READ_SIZE];
        const ssize_t n = read(loop->waiter->stream, bytes, sizeof(bytes));

        if (n < 0 && (errno == EAGAIN || errno == EINTR))
                return;
        if (n <= 0 || job == WAITER_RESTS)
                loop->is_open = false;
        else if (job == WAITER_COPIES)
                copy_frames(loop, (Slice){bytes, (size_t)n});
        else if (job == WAITER_COPIES_TERMINAL)
                unit_output_write(&loop->output, false, (Slice){bytes, (size_t)n});
}

static void reap_children(Loop *loop) {
        int status;

        for (pid_t child; (child = waitpid(-1, &status, WNOHANG)) > 0;) {
                if (child != loop->stopper)
                        continue;
                loop->stopper = 0;
                if (status == 0 || loop->client_has_failed)
                        continue;
                loop->client_has_failed = true;
                loop->stopper = spawn_plain_stop(loop->waiter);
                loop->stopper = max_of(loop->stopper, 0);
        }
}

static void take_signal(Loop *loop, int number) {
        const bool rests = loop->waiter->job == WAITER_RESTS;

        if (number == SIGTERM && !loop->is_ending) {
                loop->is_ending = true;
                loop->is_open &= !rests && loop->waiter->stream >= 0;
                loop->stopper = rests ? 0 : spawn_client(loop->waiter, number);
                loop->stopper = max_of(loop->stopper, 0); /* without a child, the unit's ExecStopPost= does it */
        } else if (number == SIGCHLD) {
                reap_children(loop);
        } else if (number != SIGTERM && !rests) {
                (void)spawn_client(loop->waiter, number);
        }
        if (loop->is_ending && loop->stopper == 0)
                loop->deadline = min_of(loop->deadline, clock_monotonic() + LAST_WORDS);
}

static int milliseconds_until(Usec at) {
        const Usec now = clock_monotonic();

        if (at == USEC_INFINITY)
                return -1;
        return at > now ? (int)((at - now) / USEC_PER_MSEC) + 1 : 0;
}

void waiter_wait(const Waiter *waiter) {
        const sigset_t set = held_signals();
        _cleanup_close_ int signals = signalfd(-1, &set, SFD_CLOEXEC | SFD_NONBLOCK);
        Loop loop = {.waiter = waiter, .is_open = true, .deadline = USEC_INFINITY};

        if (signals < 0) { /* the unit could not be stopped */
                perror("faering-waiter: cannot wait for signals");
                _exit(EXIT_FAILURE);
        }
        unit_output_init(&loop.output);
        while (loop.stopper > 0 || (loop.is_open && clock_monotonic() < loop.deadline)) {
                struct pollfd polled[] = {{.fd = signals, .events = POLLIN},
                                          {.fd = loop.is_open ? waiter->stream : -1, .events = POLLIN}};
                struct signalfd_siginfo info;

                (void)poll(polled, ARRAY_SIZE(polled), milliseconds_until(min_of(loop.deadline, loop.output.due)));
                if (polled[1].revents)
                        read_stream(&loop);
                if (polled[0].revents && read(signals, &info, sizeof(info)) == sizeof(info))
                        take_signal(&loop, (int)info.ssi_signo);
                unit_output_tend(&loop.output);
        }
        unit_output_deinit(&loop.output);
        if (loop.is_ending)
                waiter_end();
}

/* ---- from one program to the other ---- */

int waiter_pass(const Waiter *waiter, int program, char *const *argv) {
        _cleanup_free_ char *text = str_printf("%d %d %d %d %" PRId64 " %s %s", (int)waiter->job, waiter->stream,
                                               waiter->client, waiter->program, waiter->begun, waiter->id, waiter->run);

        if (!text || setenv(VARIABLE, text, 1) < 0)
                return -ENOMEM;
        (void)fexecve(program, argv, environ);
        return -errno;
}

bool waiter_receive(Waiter *ret) {
        char *rest = getenv(VARIABLE);
        long long numbers[NUMBERS];
        int length;

        if (!rest)
                return false;
        for (size_t i = 0; i < NUMBERS; i++)
                numbers[i] = strtoll(rest, &rest, 10);
        *ret = (Waiter){.job = (WaiterJob)numbers[0],
                        .stream = (int)numbers[1],
                        .client = (int)numbers[2],
                        .program = (int)numbers[3],
                        .begun = numbers[4]};
        rest += *rest == ' ';
        length = (int)strcspn(rest, " ");
        (void)snprintf(ret->id, sizeof(ret->id), "%.*s", length, rest);
        (void)snprintf(ret->run, sizeof(ret->run), "%s", rest + length + (rest[length] == ' '));
        (void)prctl(PR_SET_NAME, "faering"); /* the kernel has named the process after a descriptor */
        return true;
}
