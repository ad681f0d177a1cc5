/* login, logout */
#include "cli/containers/login.h"

#include <errno.h>
#include <unistd.h>

#include "base/json.h"
#include "base/secret.h"
#include "base/text-file.h"
#include "cli/containers/containers.h"
#include "client/docker/credentials.h"
#include "client/docker/docker-config.h"
#include "os/hidden-input.h"

enum { LINE_MAX_BYTES = 4096, PASSWORD_MAX = 32 * 1024 }; /* in base64, it must fit into a request's head */

/* Only the last line break is dropped. */
static int take_as_it_is(const char *program, Slice input, const char *doubt, char **ret) {
        input.length -= input.length > 0 && input.data[input.length - 1] == '\n';
        input.length -= input.length > 0 && input.data[input.length - 1] == '\r';
        cli_complain(program,
                     "warning: the password is taken byte for byte, and a browser may be unable to send it (%s)",
                     doubt);
        *ret = slice_dup(input);
        return *ret ? CLI_OK : cli_fail(program, "out of memory");
}

/* All of the input: some registries take a whole file of keys. */
int login_read_password(const char *program, LoginBytes bytes, char **ret) {
        _cleanup_secret_ Buffer input = BUFFER_INIT;
        Error doubt = ERROR_NONE, error = {.text = "out of memory"};
        _cleanup_secret_text_ char *text = NULL;
        char *room = buffer_reserve(&input, PASSWORD_MAX + 1);

        if (room)
                buffer_commit(&input, fread(room, 1, PASSWORD_MAX + 1, stdin));
        if (buffer_length(&input) > PASSWORD_MAX)
                return cli_fail(program, "the password is longer than %d KiB", PASSWORD_MAX / 1024);
        if (room)
                (void)text_file_read_password(buffer_text(&input), &text, &doubt, &error);
        if (room && bytes == LOGIN_ANY_BYTES && (!text || strchr(text, '\n')) &&
            !memchr(room, '\0', buffer_length(&input)))
                return take_as_it_is(program, buffer_text(&input), text ? "it has several lines" : error.text, ret);
        if (!text)
                return cli_fail(program, "cannot take the password on standard input: %s", error.text);
        if (*doubt.text)
                cli_complain(program, "warning: the password on standard input: %s", doubt.text);
        *ret = take_ptr(text);
        return CLI_OK;
}

/* These two return a heap string, or NULL at the end of the input. */
static char *ask_name(void) {
        char line[LINE_MAX_BYTES];

        (void)fputs("Username: ", stderr);
        return fgets(line, sizeof(line), stdin) ? strndup(line, strcspn(line, "\r\n")) : NULL;
}

static char *ask_password(void) {
        _cleanup_secret_ Buffer line = BUFFER_INIT_LIMIT(PASSWORD_MAX);
        const char *text;

        hidden_input_begin(STDIN_FILENO);
        (void)fputs("Password: ", stderr);
        text = hidden_input_read(&line) == 0 ? buffer_string(&line) : NULL;
        (void)fputc('\n', stderr);
        hidden_input_end();
        return text ? strndup(text, strcspn(text, "\r")) : NULL;
}

int login_complete(const char *program, bool from_stdin, int usage, char **user, char **password) {
        if (from_stdin && !*user) {
                cli_complain(program, "--password-stdin needs --username");
                return usage;
        }
        if (from_stdin && !*password) {
                if (login_read_password(program, LOGIN_TEXT, password) != CLI_OK)
                        return CLI_FAILED;
        } else if (!isatty(STDIN_FILENO) && (!*user || !*password)) {
                return cli_fail(program, "cannot ask for a name and a password without a terminal: give --username and "
                                         "--password-stdin");
        }
        if (!*user)
                *user = ask_name();
        if (*user && !*password)
                *password = ask_password();
        if (*user && **user && *password && **password)
                return CLI_OK;
        return cli_fail(program, "a name and a password are needed");
}

static int log_in(ContainersGroup *group, const char *registry, const char *user, const char *password) {
        json_t *body = json_pack("{s:s, s:s, s:s}", "username", user, "password", password, "serveraddress", registry);
        _cleanup_json_answer_ JsonAnswer answer = {0};
        Error error = ERROR_NONE;
        bool plain;
        int code = body ? docker_request(group->docker, "POST", "/auth", body, &answer) : CLI_FAILED;

        if (!body)
                cli_complain(group->program, "the name and the password must be UTF-8");
        json_decref(body);
        if (code != CLI_OK)
                return code;
        if (credentials_store(registry, user, password, json_text(answer.json, "IdentityToken"), &plain, &error) < 0)
                return cli_fail(group->program, "logged in, but the password cannot be kept: %s", error.text);
        if (plain)
                (void)fputs("WARNING! Your password is stored unencrypted in docker's config.json. A credential helper "
                            "(credsStore) "
                            "prevents that.\n",
                            stderr);
        printf("%s\n", *json_text(answer.json, "Status") ? json_text(answer.json, "Status") : "Login Succeeded");
        return CLI_OK;
}

/* False: none is kept, or the registry refuses it. */
static bool log_in_again(ContainersGroup *group, const char *registry) {
        json_auto_t *kept = credentials_get(registry);
        const char *user = json_text(kept, "username"), *password = json_text(kept, "password");

        if (!*user || !*password)
                return false;
        printf("Authenticating with existing credentials...\n");
        return log_in(group, registry, user, password) == CLI_OK;
}

int containers_verb_login(void *userdata, VerbCall *call) {
        ContainersGroup *group = userdata;
        _cleanup_free_ char *user = NULL, *password = NULL, *registry = NULL;
        bool from_stdin = false;
        const Option options[] = {
                LOGIN_OPTIONS(&user, &from_stdin),
                {"password", 'p', OPTION_STRING, "TEXT", NULL, "password; others on this machine can see it there",
                 &password, NULL},
                {0},
        };
        int code;

        if (!verb_read(call, options))
                return call->exit_code;
        registry = docker_config_key(call->arguments.length > 0 ? call->arguments.items[0] : "");
        if (!registry)
                return CLI_FAILED;
        if (!user && !password && !from_stdin && log_in_again(group, registry))
                return CLI_OK;
        code = login_complete(group->program, from_stdin, CONTAINERS_BAD_ARGUMENTS, &user, &password);
        return code != CLI_OK ? code : log_in(group, registry, user, password);
}

int containers_verb_logout(void *userdata, VerbCall *call) {
        const ContainersGroup *group = userdata;
        _cleanup_free_ char *registry = NULL;
        Error error = ERROR_NONE;
        int r;

        if (!verb_read(call, NULL))
                return call->exit_code;
        registry = docker_config_key(call->arguments.length > 0 ? call->arguments.items[0] : "");
        r = registry ? credentials_forget(registry, &error) : -ENOMEM;
        if (r < 0)
                return cli_fail(group->program, "%s", error.text[0] ? error.text : strerror(-r));
        printf(r > 0 ? "Not logged in to %s\n" : "Removing login credentials for %s\n", registry);
        return CLI_OK;
}
