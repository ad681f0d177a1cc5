/* The login shell of deploy keys. It has no rights, and only hands the session to the service behind the gate's socket. */
#include <errno.h>
#include <fcntl.h>
#include <poll.h>
#include <sys/prctl.h>
#include <sys/socket.h>
#include <sys/un.h>

#include "base/encode.h"
#include "base/pass-files.h"
#include "base/text.h"
#include "cli/context/script.h"
#include "cli/gate/service/gate.h"
#include "cli/gate/service/slots.h"
#include "cli/verb.h"
#include "os/caller.h"

enum { LOOK_MSEC = 200 };

static bool take_slot(int slots, const GateRequest *request) {
        for (unsigned slot = 0; slot < SLOTS_OF_COMMANDS; slot++)
                if (slot_try(slots, request->id, slot))
                        return true;
        return false;
}

/* Returns false if the client has gone meanwhile. Of two that arrive together, the second looks again before it complains. */
static bool wait_for_slot(int slots, const GateRequest *request) {
        const SlotLine line = slot_line_join(slots, request->id, clock_monotonic());

        for (unsigned looks = 0; !slot_line_is_first(slots, line) || !take_slot(slots, request); looks++) {
                if (looks == 1)
                        cli_complain(GATE_PROGRAM, "this key runs %d commands on this machine; waiting until one ends",
                                     SLOTS_OF_COMMANDS);
                if (poll(&(struct pollfd){.fd = STDOUT_FILENO}, 1, LOOK_MSEC) > 0)
                        return false;
        }
        slot_line_leave(slots, line);
        return true;
}

static int fail_closed(int number) {
        return cli_fail(GATE_PROGRAM,
                        "this machine takes no commands of deploy keys (%s). An administrator learns why by running "
                        "\"faering app allow\" again",
                        strerror(number));
}

static void append_word(Buffer *text, const char *word) {
        (void)shell_quote(slice_from(word), text);
        (void)buffer_append_byte(text, ' ');
}

/* The script sends its words through the link. One that is too long is cut so that it is still too long. */
static int read_command(GateRequest *request, Error *error) {
        const char *given = getenv("SSH_ORIGINAL_COMMAND") ?: "";
        _cleanup_buffer_ Buffer text = BUFFER_INIT;
        const Caller *caller;

        TEXT_COPY(request->command, given);
        if (!str_equals(given, "script serve"))
                return 0;
        if (caller_open(STDIN_FILENO, STDOUT_FILENO, error) < 0)
                return -EBADMSG;
        caller = caller_get();
        (void)buffer_append_string(&text, GATE_SCRIPT_WORDS " ");
        append_word(&text, caller->cluster);
        append_word(&text, caller->members);
        for (size_t i = 0; i < caller->words.length; i++)
                append_word(&text, caller->words.items[i]);
        TEXT_COPY(request->command, text_of(&text));
        return buffer_failed(&text);
}

int gate_shell(const char *id) {
        const struct sockaddr_un address = {.sun_family = AF_UNIX, .sun_path = GATE_SOCKET};
        _cleanup_close_ int slots = open(SLOTS_FILE, O_WRONLY | O_CLOEXEC), service = -1;
        const int files[GATE_FILES] = {STDIN_FILENO, STDOUT_FILENO, STDERR_FILENO, slots};
        Error error = {.text = "out of memory"};
        GateRequest request = {0};
        uint8_t code;
        ssize_t sent;

        if (slots < 0)
                return fail_closed(errno);
        if (!deploy_key_is_id(id))
                return cli_refuse(GATE_PROGRAM, "this user has no shell, and only serves deploy keys");
        (void)prctl(PR_SET_DUMPABLE, 0); /* the sessions of all keys have the same user */
        TEXT_COPY(request.id, id);
        if (str_equals(getenv("SSH_ORIGINAL_COMMAND") ?: "", "faering context script"))
                return cli_end(script_print_installer(GATE_PROGRAM));
        if (read_command(&request, &error) < 0)
                return cli_fail(GATE_PROGRAM, "%s", error.text);
        if (!wait_for_slot(slots, &request))
                return CLI_FAILED;
        service = socket(AF_UNIX, SOCK_SEQPACKET | SOCK_CLOEXEC, 0);
        if (service < 0 || connect(service, (const struct sockaddr *)&address, sizeof(address)) < 0)
                return fail_closed(errno);
        sent = pass_files_send(service, &request, sizeof(request.id) + strlen(request.command), files, GATE_FILES);
        if (sent < 0)
                return fail_closed((int)-sent);
        if (read(service, &code, 1) != 1)
                return cli_fail(GATE_PROGRAM, "the command was interrupted on this machine. Run it again");
        return code;
}
