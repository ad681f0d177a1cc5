/* Talks to the running HAProxy: changes its instances, counts their requests, and ends the requests that wait for a dead machine. */
#include <errno.h>
#include <netdb.h>
#include <poll.h>
#include <sys/socket.h>
#include <sys/un.h>

#include "base/json.h"
#include "base/text.h"
#include "fleet/entrance/rules/haproxy.h"
#include "fleet/entrance/rules/open-requests.h"
#include "fleet/entrance/task.h"

enum {
        ANSWER_SECONDS = 20, /* a worker that is starting answers only when it has read all certificates */
        PROBE_MSEC = 3500,   /* the kernel sends its third attempt to connect after 3 s */
};

int entrance_task_command(const char *path, const char *line, Buffer *answer) {
        _cleanup_close_ int fd = socket(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC, 0);
        struct sockaddr_un address = {.sun_family = AF_UNIX};
        const struct timeval patience = {.tv_sec = ANSWER_SECONDS};
        char piece[4096];
        ssize_t length;

        TEXT_COPY(address.sun_path, path);
        if (fd < 0 || setsockopt(fd, SOL_SOCKET, SO_RCVTIMEO, &patience, sizeof(patience)) < 0 ||
            setsockopt(fd, SOL_SOCKET, SO_SNDTIMEO, &patience, sizeof(patience)) < 0 ||
            connect(fd, (const struct sockaddr *)&address, sizeof(address)) < 0 ||
            send(fd, line, strlen(line), MSG_NOSIGNAL) < 0 || shutdown(fd, SHUT_WR) < 0)
                return -errno;
        while ((length = read(fd, piece, sizeof(piece))) > 0)
                (void)buffer_append(answer, piece, (size_t)length);
        return 0;
}

/* ---- open requests ---- */

/* An old worker can be reached only through the master. `pid` NULL: the current worker. */
static int ask_worker(const char *pid, const char *command, Buffer *answer) {
        _cleanup_free_ char *line = pid ? str_printf("@!%s %s\n", pid, command) : str_printf("%s\n", command);

        buffer_clear(answer);
        return line ? entrance_task_command(pid ? ENTRANCE_MASTER_SOCKET : ENTRANCE_STATS_SOCKET, line, answer)
                    : -ENOMEM;
}

static bool has_any_use(const json_t *uses, const json_t *questions) {
        for (size_t i = 0; i < json_array_size(questions); i++)
                if (haproxy_is_in_use(uses, json_item(questions, i)))
                        return true;
        return false;
}

/* Removes the questions whose instances that worker still uses. Its sessions are listed only if there are any. */
static int drop_busy(const char *pid, json_t *questions) {
        _cleanup_buffer_ Buffer answer = BUFFER_INIT;
        json_auto_t *uses = json_object();
        int r = ask_worker(pid, "show stat -1 4 -1", &answer);

        if (r < 0)
                return r;
        r = haproxy_count_uses(text_of(&answer), !pid, uses);
        if (r < 0 || !has_any_use(uses, questions))
                return r;
        r = ask_worker(pid, "show sess", &answer);
        if (r < 0)
                return r;
        haproxy_discount_tunnels(text_of(&answer), uses);
        for (size_t i = json_array_size(questions); i-- > 0;)
                if (haproxy_is_in_use(uses, json_item(questions, i)))
                        (void)json_array_remove(questions, i);
        return 0;
}

/* The current worker is asked first. If a reload replaces it meanwhile, the master then lists it among the old ones. */
static int keep_finished(json_t *questions) {
        _cleanup_string_list_ StringList workers = {0};
        _cleanup_buffer_ Buffer answer = BUFFER_INIT;
        int r = drop_busy(NULL, questions);

        if (r < 0 || json_array_size(questions) == 0)
                return r;
        r = entrance_task_command(ENTRANCE_MASTER_SOCKET, "show proc\n", &answer);
        if (r < 0)
                return r;
        r = haproxy_list_old_workers(text_of(&answer), &workers);
        for (size_t i = 0; i < workers.length && r == 0; i++)
                r = drop_busy(workers.items[i], questions);
        return r;
}

/* A worker may end, or the master reload, at any moment. Nothing counts as finished then, and the daemon asks again. */
static int answer_questions(const json_t *questions, json_t *result) {
        json_auto_t *finished = json_deep_copy(questions);

        if (json_array_size(finished) == 0 || keep_finished(finished) < 0)
                return 0;
        return json_object_set(result, "finished", finished) < 0 ? -ENOMEM : 0;
}

/* ---- steering ---- */

int entrance_task_steer(const json_t *input, json_t *result, Error *error) {
        _cleanup_string_list_ StringList lines = {0};
        _cleanup_buffer_ Buffer answer = BUFFER_INIT;
        int r;

        /* A HAProxy that starts later is followed by a load, and each load by this task. One that is between two workers
         * may have requests, but one that has not been able to start has no master either. */
        if (entrance_task_command(ENTRANCE_STATS_SOCKET, "show servers state\n", &answer) < 0) {
                if (entrance_task_command(ENTRANCE_MASTER_SOCKET, "show proc\n", &answer) < 0)
                        (void)json_object_set(result, "finished", json_object_get(input, "questions"));
                return 0;
        }
        if (buffer_length(&answer) == 0)
                return error_set(error, -ETIMEDOUT, "HAProxy does not say which instances it uses");
        r = haproxy_steer(json_object_get(input, "routes"), text_of(&answer), &lines, error);
        if (r < 0)
                return r;
        for (size_t i = 0; i < lines.length; i++) {
                const char *line = lines.items[i];

                buffer_clear(&answer);
                r = entrance_task_command(ENTRANCE_STATS_SOCKET, line, &answer);
                if (r < 0)
                        return error_set_errno(error, r, "cannot tell HAProxy of a change of instances");
                if (!haproxy_has_obeyed(text_of(&answer)))
                        return error_set(error, -EIO, "HAProxy refuses \"%.*s\": %.*s", (int)strcspn(line, "\n"), line,
                                         (int)strcspn(text_of(&answer), "\n"), text_of(&answer));
        }
        return answer_questions(json_object_get(input, "questions"), result);
}

/* ---- dead machines ---- */

/* Begins to connect to the address that a server's name begins with. Returns the socket, or -1 if that tells nothing. */
static int begin_probe(const char *server) {
        const struct addrinfo hints = {.ai_flags = AI_NUMERICHOST | AI_NUMERICSERV, .ai_socktype = SOCK_STREAM};
        _cleanup_free_ char *address = slice_dup((Slice){server, strcspn(server, "-")});
        char *colon = address ? strrchr(address, ':') : NULL;
        _cleanup_close_ int fd = -1;
        struct addrinfo *found;
        bool has_begun;

        if (!colon)
                return -1;
        *colon = '\0';
        if (getaddrinfo(address, colon + 1, &hints, &found) != 0)
                return -1;
        fd = socket(found->ai_family, SOCK_STREAM | SOCK_CLOEXEC | SOCK_NONBLOCK, 0);
        has_begun = fd >= 0 && (connect(fd, found->ai_addr, found->ai_addrlen) == 0 || errno == EINPROGRESS);
        freeaddrinfo(found);
        return has_begun ? take_fd(fd) : -1;
}

/* An instance that is stopping accepts or refuses, and may finish its requests. Closes `fd`. */
static bool is_dead(int fd, Usec deadline) {
        _cleanup_close_ int taken = fd;
        struct pollfd waiting = {.fd = taken, .events = POLLOUT};
        const Usec now = clock_monotonic();
        int failure = 0, ready;

        if (taken < 0)
                return false;
        ready = poll(&waiting, 1, now < deadline ? (int)((deadline - now) / USEC_PER_MSEC) : 0);
        (void)getsockopt(taken, SOL_SOCKET, SO_ERROR, &failure, &(socklen_t){sizeof(failure)});
        return ready == 0 || failure == EHOSTUNREACH || failure == ENETUNREACH;
}

int entrance_task_end_stuck(void) {
        _cleanup_string_list_ StringList lingering = {0};
        _cleanup_buffer_ Buffer answer = BUFFER_INIT;
        json_auto_t *probes = json_object(); /* a server's name → its socket, and then whether it is dead */
        const char *server;
        json_t *probe;
        Usec deadline;

        (void)entrance_task_command(ENTRANCE_STATS_SOCKET, "show stat -1 4 -1\n", &answer);
        if (haproxy_list_lingering(text_of(&answer), &lingering) < 0)
                return -ENOMEM;
        for (size_t i = 0; i < lingering.length; i++) {
                server = strchr(lingering.items[i], '/') + 1;
                if (!json_object_get(probes, server) &&
                    json_object_set_new(probes, server, json_integer(begin_probe(server))) < 0)
                        return -ENOMEM;
        }
        deadline = clock_monotonic() + PROBE_MSEC * USEC_PER_MSEC;
        json_object_foreach (probes, server, probe)
                (void)json_object_set(probes, server, json_boolean(is_dead((int)json_integer_value(probe), deadline)));
        for (size_t i = 0; i < lingering.length; i++) {
                _cleanup_free_ char *line = str_printf("shutdown sessions server %s\n", lingering.items[i]);

                if (!line)
                        return -ENOMEM;
                if (json_flag(probes, strchr(lingering.items[i], '/') + 1))
                        (void)entrance_task_command(ENTRANCE_STATS_SOCKET, line, &answer);
        }
        return 0;
}
