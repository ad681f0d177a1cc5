/* Runs "faering" on a voter through the system's ssh, which brings the user's keys, configuration and known hosts. */
#include <errno.h>
#include <fcntl.h>
#include <signal.h>
#include <sys/mman.h>
#include <sys/wait.h>

#include "base/json.h"
#include "base/secret.h"
#include "client/context/context-internal.h"
#include "os/file.h"
#include "os/run-program.h"
#include "os/start-program.h"

#define OUTPUT_MAX ((size_t)16 << 20)

enum { EXIT_USAGE = 2, EXIT_NO_PROGRAM = 127, EXIT_SSH_FAILED = 255, READ_PIECE = 4096 };

/* ---- one ssh ---- */

/* `input`, `output`: descriptors, or -1 for the process's own. */
static int start(const StringList *command, int input, int output, pid_t *ret, Error *error) {
        int r;

        context_ui.flush();
        r = start_program(command->items, environ, input, output, ret);
        return r < 0 ? error_set_errno(error, r, "cannot run ssh, the OpenSSH client") : 0;
}

/* Returns the exit code of the remote command. */
static int finish(const Login *login, pid_t child, Error *error) {
        int status;

        while (waitpid(child, &status, 0) < 0)
                if (errno != EINTR)
                        return error_set_errno(error, -errno, "cannot wait for ssh");
        if (!WIFEXITED(status))
                return error_set(error, -EINTR, "ssh was ended by signal %d", WTERMSIG(status));
        if (WEXITSTATUS(status) == EXIT_SSH_FAILED)
                return error_set(error, -EHOSTUNREACH, "ssh to %s has failed, for the reason above",
                                 login_format(login).text);
        return WEXITSTATUS(status);
}

static int login_run(const Login *login, const char *const *words, Error *error) {
        const bool has_terminal = isatty(STDIN_FILENO) && isatty(STDOUT_FILENO);
        _cleanup_string_list_ StringList command = {0};
        pid_t child = -1;
        int r = login_command(login, has_terminal ? LOGIN_INPUT_TERMINAL : LOGIN_INPUT_NONE, words, &command);

        if (r < 0)
                return r;
        r = start(&command, -1, -1, &child, error);
        return r < 0 ? r : finish(login, child, error);
}

/* Both ends are files in memory, so that a master process of ssh that stays behind keeps nobody waiting. */
static int login_capture(const Login *login, const char *const *words, Slice input, Buffer *output, Error *error) {
        _cleanup_close_ int in = memfd_create("input", MFD_CLOEXEC);
        _cleanup_close_ int out = memfd_create("output", MFD_CLOEXEC);
        _cleanup_string_list_ StringList command = {0};
        ssize_t got = 1;
        pid_t child = -1;
        int code, r = login_command(login, LOGIN_INPUT_PIPE, words, &command);

        if (r < 0)
                return r;
        if (in < 0 || out < 0 || file_write_all(in, input) < 0 || lseek(in, 0, SEEK_SET) < 0)
                return error_set_errno(error, -errno, "cannot prepare the input of ssh");
        r = start(&command, in, out, &child, error);
        if (r < 0)
                return r;
        code = finish(login, child, error);
        while (code == 0 && got > 0) {
                void *room = buffer_reserve(output, READ_PIECE);

                got = room ? pread(out, room, READ_PIECE, (off_t)buffer_length(output)) : -1;
                if (got < 0)
                        return error_set(error, -EIO, "cannot read the answer of %s", login_format(login).text);
                buffer_commit(output, (size_t)got);
        }
        return code;
}

int login_ask(const Login *login, const char *const *words, Slice input, json_t **ret, Error *error) {
        _cleanup_secret_ Buffer output = BUFFER_INIT_LIMIT(OUTPUT_MAX);
        const LoginText where = login_format(login);
        int code = login_capture(login, words, input, &output, error);
        Slice rest = slice_from(text_of(&output)), line;

        if (code < 0)
                return code;
        if (code == EXIT_USAGE)
                return error_set(error, -ENOTSUP, "%s runs a version of Faering without contexts: upgrade it",
                                 where.text);
        if (code == EXIT_NO_PROGRAM)
                return error_set(error, -ENOTSUP, "faering or sudo is not installed at %s", where.text);
        if (code != 0)
                return error_set(error, -EREMOTEIO,
                                 "faering has failed at %s, for the reason above. The login must be on a voter, and be "
                                 "root or may use sudo without a password",
                                 where.text);
        while (slice_split(&rest, '\n', &line)) { /* the login's shell may print a greeting */
                json_auto_t *json = json_loadb(line.data, line.length, 0, NULL);

                if (json_object_get(json, "faering")) {
                        *ret = take_ptr(json);
                        return 0;
                }
        }
        return error_set(error, -EBADMSG, "%s has not answered as faering does", where.text);
}

/* ---- choosing voters ---- */

static bool is_known_host(const char *host) {
        return run_program((const char *const[]){"ssh-keygen", "-F", host, NULL}, slice_from(""), NULL) >= 0;
}

/* Other voters are reached at their addresses, since their names may mean other machines on this computer. */
static Login login_at(const Context *context, const Machine *machine) {
        Login login = {.port = context->login.port};

        if (str_equals(machine->key, context->machine))
                return context->login;
        TEXT_COPY(login.user, context->user);
        TEXT_COPY(login.host, machine->address);
        if (machine_name_check(machine->name, NULL) >= 0 && !is_known_host(machine->address) &&
            is_known_host(machine->name)) {
                TEXT_COPY(login.host, machine->name);
                TEXT_COPY(login.address, machine->address);
        }
        return login;
}

/* Tries the voters at these addresses in turn, until one answers. */
static int ask_any(const Context *context, const StringList *addresses, const char *const *words, Slice input,
                   json_t **ret, Error *error) {
        int r = error_set(error, -EHOSTUNREACH, "none of the voters that the context remembers answers");

        for (size_t i = 0; i < addresses->length && r < 0 && r != -EINTR; i++) {
                const Machine *machine = roster_find_address(&context->roster, addresses->items[i]);
                Login login;

                if (!machine)
                        continue;
                login = login_at(context, machine);
                r = login_ask(&login, words, input, ret, error);
        }
        return r;
}

int context_renew(Context *context, const StringList *addresses, Error *error) {
        static const char *const words[] = {"cert", "create", "--renew", NULL};
        const Machine *first = roster_find_key(&context->roster, context->machine);
        _cleanup_buffer_ Buffer certificate = BUFFER_INIT;
        _cleanup_string_list_ StringList ordered = {0};
        json_auto_t *answer = NULL;
        int r = context_read_file(context, CLIENT_FILE_CERTIFICATE, &certificate, error);

        if (r < 0)
                return r;
        if (first && string_list_contains(addresses, first->address) && string_list_add(&ordered, first->address) < 0)
                return -ENOMEM;
        for (size_t i = 0; i < addresses->length; i++)
                if (!string_list_contains(&ordered, addresses->items[i]) &&
                    string_list_add(&ordered, addresses->items[i]) < 0)
                        return -ENOMEM;
        r = ask_any(context, &ordered, words, buffer_slice(&certificate), &answer, error);
        if (r >= 0 && json_flag(answer, "revoked"))
                return context_fail_revoked(context, error);
        if (r >= 0 && *json_text(answer, "refusal"))
                r = error_set(error, json_flag(answer, "busy") ? -EBUSY : -EREMOTEIO, "%s",
                              json_text(answer, "refusal"));
        if (r >= 0)
                r = context_take_answer(context, answer, error);
        if (r < 0)
                return error_prefix(
                        error, r,
                        "the certificate of the context \"%s\" has expired or was replaced, and cannot be renewed",
                        context->name);
        ui_complain(&context_ui, "renewed the certificate of the context \"%s\"", context->name);
        return 0;
}

/* While the CA is being replaced, voters may be alive that refuse the certificate: see reach(). */
static int prepare(Context *context, Error *error) {
        int r;

        if (context->client.read_only)
                return error_set(error, -EPERM, "the context \"%s\" is read-only, and this command needs full access",
                                 context->name);
        r = context_reach(context, CONTEXT_LOGIN, error);
        return r == -EHOSTUNREACH && context->alive.length > 0 ? 0 : r;
}

int context_ask(Context *context, const char *const *words, Slice input, json_t **ret, Error *error) {
        int r = prepare(context, error);

        return r < 0 ? r : ask_any(context, &context->alive, words, input, ret, error);
}

int context_run(Context *context, const char *const *words, const char *except, Error *error) {
        int r = prepare(context, error);

        if (r < 0)
                return r;
        r = error_set(error, -EHOSTUNREACH, "no other voter of the context \"%s\" answers", context->name);
        for (size_t i = 0; i < context->alive.length && r == -EHOSTUNREACH; i++) {
                const Machine *machine = roster_find_address(&context->roster, context->alive.items[i]);
                Login login;

                if (!machine || (except && (machine == roster_find(&context->roster, except) ||
                                            str_equals(machine->address, except))))
                        continue;
                login = login_at(context, machine);
                r = login_run(&login, words, error);
        }
        return r;
}
