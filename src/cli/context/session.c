/* The two meet at an abstract socket. Every user of the machine can see its name, so each side checks who the other is. */
#include "cli/context/session.h"

#include <errno.h>
#include <poll.h>
#include <stdio.h>
#include <sys/socket.h>
#include <sys/un.h>
#include <unistd.h>

#include "base/clock.h"
#include "base/encode.h"
#include "base/pass-files.h"
#include "base/random.h"
#include "base/text.h"
#include "os/caller-link.h"

enum { NAME_BYTES = 12, WAIT_SECONDS = 60, BACKLOG = 8, ANSWER_MAX = 1024 };

void script_session_deinit(ScriptSession *session) {
        if (session->socket >= 0)
                (void)close(session->socket);
        for (size_t i = 0; i < SESSION_STREAMS; i++)
                if (session->streams[i] >= 0)
                        (void)close(session->streams[i]);
        *session = SCRIPT_SESSION_INIT;
}

static struct sockaddr_un address_of(const char *name) {
        struct sockaddr_un address = {.sun_family = AF_UNIX};

        (void)snprintf(address.sun_path + 1, sizeof(address.sun_path) - 1, "faering-script-%.64s", name);
        return address;
}

static bool is_peer(int socket, uid_t user) {
        struct ucred peer;
        socklen_t size = sizeof(peer);

        return getsockopt(socket, SOL_SOCKET, SO_PEERCRED, &peer, &size) == 0 && peer.uid == user;
}

static uid_t find_login(void) {
        uint64_t user;

        return str_parse_u64(slice_from(getenv("SUDO_UID") ?: ""), UINT32_MAX, &user) == 0 ? (uid_t)user : getuid();
}

static int accept_login(int listener, Error *error) {
        const Usec end = clock_monotonic() + WAIT_SECONDS * USEC_PER_SEC;

        for (Usec now = clock_monotonic(); now < end; now = clock_monotonic()) {
                _cleanup_close_ int peer = -1;

                if (poll(&(struct pollfd){listener, POLLIN, 0}, 1, (int)((end - now) / USEC_PER_MSEC) + 1) <= 0)
                        continue;
                peer = accept4(listener, NULL, NULL, SOCK_CLOEXEC);
                if (peer >= 0 && is_peer(peer, find_login()))
                        return take_fd(peer);
        }
        return error_set(error, -ETIMEDOUT,
                         "the script's second ssh session has not arrived. Both must reach the same machine and user");
}

int script_session_open(ScriptSession *session, CallerSession kind, Error *error) {
        static const char *const kinds[] = {
                [CALLER_OUTPUT] = "output", [CALLER_INPUT] = "input", [CALLER_TERMINAL] = "terminal"};
        _cleanup_close_ int listener = socket(AF_UNIX, SOCK_SEQPACKET | SOCK_CLOEXEC, 0);
        _cleanup_buffer_ Buffer name = BUFFER_INIT;
        const CallerAnswer *answer;
        struct sockaddr_un address;
        uint8_t secret[NAME_BYTES], byte;
        size_t count = 0;

        random_secret(secret, sizeof(secret));
        (void)encode_hex(&name, secret, sizeof(secret));
        address = address_of(text_of(&name));
        if (listener < 0 || bind(listener, (const struct sockaddr *)&address, sizeof(address)) < 0 ||
            listen(listener, BACKLOG) < 0)
                return error_set_errno(error, -errno, "cannot wait for the script's second session");
        answer = caller_link_ask(ANSWER_MAX, "attach %s %s", text_of(&name), kinds[kind]);
        if (answer->result < 0)
                return caller_link_explain(answer->result, &answer->remark, error);
        session->socket = accept_login(listener, error);
        if (session->socket < 0)
                return session->socket;
        if (pass_files_receive(session->socket, &byte, 1, session->streams, SESSION_STREAMS, &count) != 1 ||
            count != SESSION_STREAMS)
                return error_set(error, -EBADMSG, "the script's second session has brought no streams");
        return 0;
}

void script_session_end(const ScriptSession *session, int code) {
        (void)send(session->socket, &(uint8_t){(uint8_t)code}, 1, MSG_NOSIGNAL);
}

int script_session_attach(const char *name, Error *error) {
        static const int streams[SESSION_STREAMS] = {STDIN_FILENO, STDOUT_FILENO, STDERR_FILENO};
        _cleanup_close_ int link = socket(AF_UNIX, SOCK_SEQPACKET | SOCK_CLOEXEC, 0);
        const struct sockaddr_un address = address_of(name);
        uint8_t code = 0;

        if (link < 0 || connect(link, (const struct sockaddr *)&address, sizeof(address)) < 0 || !is_peer(link, 0))
                return error_set(error, -ENOENT, "no command of the script waits under that name on this machine");
        /* The script drops what the login shell has printed before this line. */
        if (!isatty(STDOUT_FILENO) && dprintf(STDOUT_FILENO, "\n+ %s\n", name) < 0)
                return error_set_errno(error, -errno, "cannot write to the script");
        if (pass_files_send(link, &code, 1, streams, SESSION_STREAMS) != 1 ||
            TEMP_FAILURE_RETRY(read(link, &code, 1)) != 1)
                return error_set(error, -ECONNRESET, "the command was ended on the server");
        return code;
}
