/* Logins, and the command lines of ssh for them. */
#include "client/context/login.h"

#include <errno.h>
#include <stdio.h>

#define NAME_CHARACTERS "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789._-"

/* sh runs it, whatever the user's login shell is. The context that root has chosen over there must not count. */
#define AS_ROOT                                                                                                        \
        "set -- env FAERING_CONTEXT=default faering \"$@\"; [ \"$(id -u)\" = 0 ] || set -- sudo -n \"$@\"; exec "      \
        "\"$@\""

static bool is_made_of(const char *text, const char *characters) {
        return *text && *text != '-' && !text[strspn(text, characters)];
}

bool login_user_is_valid(const char *user) {
        return strlen(user) < LOGIN_USER_MAX && is_made_of(user, NAME_CHARACTERS "@");
}

static bool copy_part(char *to, size_t size, const char *from, size_t length) {
        if (length >= size)
                return false;
        memcpy(to, from, length);
        to[length] = '\0';
        return true;
}

/* An address of IPv6 needs brackets only in front of a port. */
static bool parse_host(const char *text, Login *login) {
        const char *colon = strchr(text, ':'), *end;
        uint64_t port;

        if (*text == '[') {
                end = strchr(++text, ']');
                if (!end || (end[1] && end[1] != ':'))
                        return false;
                colon = end[1] ? end + 1 : NULL;
        } else {
                colon = colon && !strchr(colon + 1, ':') ? colon : NULL;
                end = colon ?: text + strlen(text);
        }
        if (colon && (str_parse_u64(slice_from(colon + 1), UINT16_MAX, &port) < 0 || port == 0))
                return false;
        login->port = colon ? (uint16_t)port : 0;
        return copy_part(login->host, sizeof(login->host), text, (size_t)(end - text)) &&
               is_made_of(login->host, NAME_CHARACTERS ":");
}

int login_parse(const char *text, Login *ret, Error *error) {
        const char *start = text + (str_starts_with(text, "ssh://") ? strlen("ssh://") : 0), *at = strrchr(start, '@');
        Login login = {0};

        if ((at && !(copy_part(login.user, sizeof(login.user), start, (size_t)(at - start)) &&
                     login_user_is_valid(login.user))) ||
            !parse_host(at ? at + 1 : start, &login))
                return error_set(error, -EINVAL, "\"%s\" is not a login such as root@m1 or core@10.0.0.1:2222", text);
        *ret = login;
        return 0;
}

LoginText login_format(const Login *login) {
        const bool has_brackets = strchr(login->host, ':');
        char port[sizeof(":65535")] = "";
        LoginText all;

        if (login->port)
                (void)snprintf(port, sizeof(port), ":%u", login->port);
        (void)snprintf(all.text, sizeof(all.text), "%s%s%s%s%s%s", login->user, *login->user ? "@" : "",
                       has_brackets ? "[" : "", login->host, has_brackets ? "]" : "", port);
        return all;
}

/* Backslashes stand outside of the quotes, because fish reads them inside, too. */
static void append_quoted(Buffer *line, const char *word) {
        (void)buffer_append_string(line, " '");
        for (; *word; word++)
                if (*word == '\'' || *word == '\\')
                        (void)buffer_printf(line, "'\\%c'", *word);
                else
                        (void)buffer_append_byte(line, *word);
        (void)buffer_append_byte(line, '\'');
}

int login_command(const Login *login, LoginInput input, const char *const *words, StringList *ret) {
        static const char *const inputs[] = {
                [LOGIN_INPUT_NONE] = "-nT", [LOGIN_INPUT_PIPE] = "-T", [LOGIN_INPUT_TERMINAL] = "-t"};
        _cleanup_buffer_ Buffer line = BUFFER_INIT;

        (void)buffer_append_string(&line, "sh -c");
        append_quoted(&line, AS_ROOT);
        append_quoted(&line, "faering");
        for (; *words; words++)
                append_quoted(&line, *words);
        if (buffer_failed(&line) < 0 || string_list_add(ret, "ssh") < 0 || string_list_add(ret, inputs[input]) < 0 ||
            string_list_add(ret, "-oConnectTimeout=10") < 0 || string_list_add(ret, "-oLogLevel=ERROR") < 0 ||
            (*login->user && string_list_take(ret, str_printf("-l%s", login->user)) < 0) ||
            (login->port && string_list_take(ret, str_printf("-p%u", login->port)) < 0))
                return -ENOMEM;
        if (*login->address && (string_list_take(ret, str_printf("-oHostName=%s", login->address)) < 0 ||
                                string_list_take(ret, str_printf("-oHostKeyAlias=%s", login->host)) < 0))
                return -ENOMEM;
        if (string_list_add(ret, "--") < 0 || string_list_add(ret, login->host) < 0)
                return -ENOMEM;
        return string_list_take(ret, buffer_steal_string(&line, NULL));
}
