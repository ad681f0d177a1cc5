/*
 * Serves one command of a deploy key. This process is root, and never reads the archive. One confined child unpacks that,
 * and another runs the command. Meanwhile this one relays their output, and asks again and again whether the key still counts.
 */
#include <errno.h>
#include <fcntl.h>
#include <poll.h>
#include <sys/socket.h>
#include <sys/wait.h>

#include "app/deploy/ticket.h"
#include "base/log.h"
#include "base/pass-files.h"
#include "base/text.h"
#include "cli/context/script.h"
#include "cli/gate/sent.h"
#include "cli/gate/service/gate.h"
#include "cli/gate/service/jail.h"
#include "cli/gate/service/receive.h"
#include "cli/gate/service/relay.h"
#include "cli/gate/service/slots.h"
#include "cli/verb.h"
#include "os/caller-files.h"
#include "os/caller.h"
#include "os/file.h"

#define CHECK_INTERVAL USEC_PER_SEC
#define DOUBT_MAX (5 * USEC_PER_SEC) /* a session outlasts an election or a restart of fleet, but no lost majority */

enum {
        TURN_MSEC = 50,
        ARCHIVE_MEBIBYTES_MAX = 1024,
        ARCHIVE_ENTRIES_MAX = 100000,
        ARCHIVE_SILENCE_SECONDS = 60,
        ARCHIVE_MINUTES_MAX = 30,
        SECONDS_PER_MINUTE = 60,
};

typedef enum Stage {
        STAGE_UNPACK,
        STAGE_READ,
        STAGE_CHANGE, /* only the key's removal ends it. Otherwise a stolen key could hold the application's lock for ever */
        STAGE_FLUSH, /* there is no child any more */
} Stage;

typedef struct Session {
        GateRequest request;
        int files[GATE_FILES];
        DeployKey key;
        Usec checked, confirmed; /* when the key was last asked for, and when it last counted */
        GateCommand command;
        char *name; /* in the journal. It has no options, because their values may be secrets */
        Ticket ticket;
        Jail jail;
        Relay relay;
} Session;

static void session_deinit(Session *session) {
        deploy_key_deinit(&session->key);
        gate_command_deinit(&session->command);
        relay_deinit(&session->relay);
        free(session->name);
}

/* ---- the children ---- */

static Receiving of_script; /* a stage has no data of its own */

static int unpack_sent(const char *folder, Error *error) {
        Commit commit;

        of_script.path = folder;
        return receive_project(&of_script, &commit, error);
}

/* Returns the exit code, or a negative errno with `error`. */
static int collect(Session *session, const Receiving *receiving, GateStored *stored, Error *error) {
        static const CallerStage mirror = {.root = GATE_PROJECT, .is_mirror = true, .unpack = unpack_sent};
        static ArchiveClaims claims;
        const int r = caller_open(receiving->input, session->files[GATE_FILE_OUTPUT], error);

        if (r < 0)
                return r;
        of_script = *receiving;
        of_script.input = -1;
        of_script.claims = &claims;
        caller_set_stage(&mirror);
        return gate_sent_collect(&session->key, &session->command, stored);
}

/* Returns as collect() does. */
static int unpack(Session *session, Error *error) {
        const Receiving receiving = {.input = session->files[GATE_FILE_INPUT],
                                     .spool = jail_open_spool(error),
                                     .path = GATE_PROJECT,
                                     .application = session->command.application,
                                     .mebibytes_max = ARCHIVE_MEBIBYTES_MAX,
                                     .entries_max = ARCHIVE_ENTRIES_MAX,
                                     .silence_seconds = ARCHIVE_SILENCE_SECONDS};
        const int slots = session->files[GATE_FILE_SLOT];
        _cleanup_buffer_ Buffer listing = BUFFER_INIT;
        _cleanup_(gate_stored_deinit) GateStored stored = {0};
        Commit commit;
        int r;

        if (receiving.spool < 0)
                return receiving.spool;
        if (!slot_try(slots, session->key.id, SLOT_ARCHIVE))
                cli_complain(GATE_PROGRAM, "another deploy of this key runs on this machine; waiting until it ends");
        while (!slot_try(slots, session->key.id, SLOT_ARCHIVE))
                (void)poll(NULL, 0, TURN_MSEC);
        (void)close(slots);
        if (session->ticket.place > 0)
                (void)close(session->ticket.lease.socket);
        (void)alarm(ARCHIVE_MINUTES_MAX * SECONDS_PER_MINUTE);
        r = session->command.is_from_script ? gate_sent_load_stored(&session->key, &session->command, &stored, error)
                                            : 0;
        if (r < 0)
                return r;
        r = jail_enter(&session->jail, JAIL_WITHOUT_FLEET, error);
        if (r < 0)
                return r;
        if (session->command.is_from_script)
                return collect(session, &receiving, &stored, error);
        r = receive_project(&receiving, &commit, error);
        if (r < 0)
                return r;
        commit_write_listing(&commit, &listing);
        return file_replace(DEPLOY_KEY_COMMIT, S_IRUSR, buffer_text(&listing), false, error);
}

/* Returns the exit code. Descriptor 2 stays the journal's, for the last words of a crash. */
static int run_child(Session *session, Stage stage, int socket) {
        const int null = open("/dev/null", O_RDWR | O_CLOEXEC);
        Error error = ERROR_NONE;
        int r;

        if (relay_redirect(socket) < 0 || dup2(null, STDIN_FILENO) < 0 || dup2(null, STDOUT_FILENO) < 0)
                return CLI_FAILED;
        (void)close(null);
        if (stage != STAGE_UNPACK || !session->command.is_from_script)
                (void)close(session->files[GATE_FILE_OUTPUT]);
        (void)close(session->files[GATE_FILE_ERRORS]);
        /* A push that took the key's slot out of turn would wait for an earlier one that needs the slot. */
        if (stage == STAGE_UNPACK && gate_command_await(&session->key, &session->command, &session->ticket) != 0)
                return CLI_FAILED;
        if (stage == STAGE_UNPACK) {
                r = unpack(session, &error);
                return r < 0 ? cli_fail(GATE_PROGRAM, "%s", error.text) : r;
        }
        (void)close(session->files[GATE_FILE_INPUT]);
        (void)close(session->files[GATE_FILE_SLOT]);
        if (jail_enter(&session->jail, JAIL_WITH_FLEET, &error) < 0)
                return cli_fail(GATE_PROGRAM, "%s", error.text);
        return gate_command_run(&session->key, &session->command, &session->ticket);
}

/* ---- watching over them ---- */

static int check_key(Session *session, Error *error) {
        _cleanup_deploy_key_ DeployKey key = {0};
        int r;

        if (clock_monotonic() - session->checked < CHECK_INTERVAL)
                return 0;
        r = gate_load_key(session->key.id, &key, error);
        if (r >= 0)
                r = gate_command_confirm(&key, &session->command, error);
        session->checked = clock_monotonic();
        if (r < 0)
                return r == -ENOKEY || session->checked - session->confirmed > DOUBT_MAX ? r : 0;
        if (!str_equals(key.application, session->key.application) || key.is_read_only > session->key.is_read_only)
                return error_set(error, -ENOKEY, "an administrator has changed what this key opens");
        session->confirmed = session->checked;
        return 0;
}

/* Relays to the end of the stage. After an error the child must be killed. */
static int watch(Session *session, Stage stage, int from, Error *error) {
        for (;;) {
                const RelayEvent event = relay_turn(&session->relay, from, TURN_MSEC);
                int r;

                if (event == RELAY_ENDED)
                        return 0;
                if (event == RELAY_CLIENT_GONE)
                        return error_set(error, -EPIPE, "the client has gone");
                if (stage == STAGE_READ || stage == STAGE_CHANGE)
                        (void)jail_follow_fleet(&session->jail, NULL); /* the next turn tries again */
                r = check_key(session, error);
                if (r == -ENOKEY && stage == STAGE_CHANGE)
                        return error_prefix(error, r, "the command was interrupted");
                if (r < 0 && stage != STAGE_CHANGE)
                        return r;
        }
}

static int explain_signal(int number, Error *error) {
        if (number == SIGALRM)
                return error_set(error, -ETIMEDOUT, "the archive was not sent and unpacked within %d minutes",
                                 ARCHIVE_MINUTES_MAX);
        if (number == SIGKILL)
                return error_set(error, -ENOMEM, "the command was killed, probably because it needed too much memory");
        return error_set(error, -EINTR, "the command was ended by a signal: %s", strsignal(number));
}

/* Returns the child's exit code, or a negative errno with `error`. */
static int run_stage(Session *session, Stage stage, Error *error) {
        _cleanup_close_ int ours = -1;
        int ends[2], status, r;
        pid_t child;

        if (socketpair(AF_UNIX, SOCK_SEQPACKET | SOCK_CLOEXEC, 0, ends) < 0)
                return error_set_errno(error, -errno, "cannot start the command");
        ours = ends[0];
        child = fork();
        if (child == 0) {
                (void)close(ours);
                status = run_child(session, stage, ends[1]);
                (void)fflush(NULL);
                _exit(status);
        }
        r = child < 0 ? error_set_errno(error, -errno, "cannot start the command") : 0;
        (void)close(ends[1]);
        if (r < 0)
                return r;
        r = watch(session, stage, ours, error);
        if (r < 0)
                (void)kill(child, SIGKILL);
        if (waitpid(child, &status, 0) < 0)
                return error_set_errno(error, -errno, "cannot wait for the command");
        if (r < 0)
                return r;
        return WIFEXITED(status) ? WEXITSTATUS(status) : explain_signal(WTERMSIG(status), error);
}

/* ---- a session ---- */

/* Nobody reads the script's answer. */
static void tell_script(Session *session, const char *verb, const char *rest) {
        const char *const parts[] = {"+ ", verb, rest, "\n"};

        for (size_t i = 0; i < ARRAY_SIZE(parts); i++)
                relay_print(&session->relay, parts[i]);
}

static void end_link(Session *session) {
        _cleanup_string_list_ StringList requests = {0};

        script_describe_cluster(&requests);
        for (size_t i = 0; i < requests.length; i++)
                tell_script(session, requests.items[i], "");
        if (session->command.changes)
                tell_script(session, "parting ",
                            "the command goes on in the cluster, because a deploy key cannot cancel it");
        tell_script(session, "relay", "");
}

/* A restored copy has the same keys. The script then tries its next voter. */
static bool refuses_context(Session *session) {
        const GateCommand *command = &session->command;
        Error why;

        if (!command->is_from_script || script_check_cluster(command->cluster, command->members, &why) == 0)
                return false;
        tell_script(session, "refuse ", why.text);
        return true;
}

/* Returns as run_stage() does. */
static int run_command(Session *session, Error *error) {
        const GateCommand *command = &session->command;
        int r = gate_command_confirm(&session->key, command, error);

        if (r < 0)
                return r;
        r = gate_command_enqueue(&session->key, command, &session->ticket, error);
        if (r < 0)
                return r;
        r = jail_build(&session->jail, command->takes_archive, error);
        if (r < 0)
                return r;
        r = command->takes_archive ? run_stage(session, STAGE_UNPACK, error) : 0;
        if (r != 0)
                return r;
        r = jail_follow_fleet(&session->jail, error);
        if (r < 0)
                return r;
        if (command->is_from_script)
                end_link(session);
        return run_stage(session, command->changes ? STAGE_CHANGE : STAGE_READ, error);
}

/* Returns as run_stage() does. */
static int run_request(Session *session, Error *error) {
        const DeployKey *key = &session->key;
        int r = gate_load_key(session->request.id, &session->key, error);

        if (r < 0)
                return r;
        session->checked = session->confirmed = clock_monotonic();
        r = gate_command_parse(session->request.command, key, &session->command, error);
        session->name = str_printf("key %s, %s %s", key->name,
                                   r < 0 || session->command.help ? "asking about" : session->command.words.items[0],
                                   session->command.application ?: key->application);
        if (refuses_context(session))
                return CLI_FAILED;
        if (r == -EINVAL) {
                relay_complain(&session->relay, "%s", error->text);
                return CLI_USAGE;
        }
        if (r == -ENOMEM || !session->name)
                return error_set(error, -ENOMEM, "out of memory");
        if (r < 0)
                return r;
        if (session->command.changes)
                session->relay.name = session->name;
        log_info("%s: begins", session->name);
        return run_command(session, error);
}

static bool take_request(Session *session) {
        GateRequest *request = &session->request;
        const int *files = session->files;
        size_t count = 0;
        const ssize_t length =
                pass_files_receive(STDIN_FILENO, request, sizeof(*request) - 1, session->files, GATE_FILES, &count);

        if (length < (ssize_t)sizeof(request->id) || count != GATE_FILES || request->id[sizeof(request->id) - 1])
                return false;
        session->relay = (Relay){.client = {files[GATE_FILE_OUTPUT], files[GATE_FILE_ERRORS]}, .shell = STDIN_FILENO};
        return fcntl(files[GATE_FILE_OUTPUT], F_SETFL, O_NONBLOCK) == 0 &&
               fcntl(files[GATE_FILE_ERRORS], F_SETFL, O_NONBLOCK) == 0;
}

int gate_serve(void) {
        _cleanup_(session_deinit) Session session = {0};
        Error error = ERROR_NONE;
        uint8_t code;
        int r;

        if (!take_request(&session))
                return cli_fail("faering-gate", "this is not a request of the login shell");
        r = run_request(&session, &error);
        code = r < 0 ? CLI_FAILED : (uint8_t)r;
        if (r < 0)
                relay_complain(&session.relay, "%s", error.text);
        if (session.relay.dropped > 0)
                relay_complain(&session.relay,
                               "%zu bytes of the output were left out, because the client read too slowly",
                               session.relay.dropped);
        ticket_deinit(&session.ticket);
        jail_deinit(&session.jail);
        slot_release(session.files[GATE_FILE_SLOT], session.request.id, SLOT_ARCHIVE);
        log_info("%s: ended with exit code %d", session.name ?: "a key that is not confirmed", code);
        if (watch(&session, STAGE_FLUSH, -1, &error) < 0 && code == CLI_OK && !session.command.changes)
                code = CLI_FAILED;
        (void)file_write_all(STDIN_FILENO, (Slice){(const char *)&code, 1});
        return CLI_OK;
}
