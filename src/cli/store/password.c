/* Passwords from the terminal, or a line of standard input. */
#include <errno.h>
#include <unistd.h>

#include "base/secret.h"
#include "base/text-file.h"
#include "cli/store/store.h"
#include "os/hidden-input.h"

enum { PASSWORD_MAX = 4096 };

/* In big-endian UTF-16, the line has the first half of its end. NULL: it is refused, and standard error says why. */
static char *decode(Slice line) {
        Error doubt = ERROR_NONE, error = {.text = "out of memory"};
        char *password = NULL;

        if (line.length % 2 == 1 && line.data[line.length - 1] == '\0')
                line.length--;
        if (text_file_read_password(line, &password, &doubt, &error) < 0)
                (void)fprintf(stderr, "cannot take the password on standard input: %s\n", error.text);
        else if (*doubt.text)
                (void)fprintf(stderr, "warning: the password on standard input: %s\n", doubt.text);
        return password;
}

char *store_ask_password(const char *prompt) {
        _cleanup_secret_ Buffer line = BUFFER_INIT_LIMIT(PASSWORD_MAX);
        Slice text;
        int r;

        hidden_input_begin(STDIN_FILENO);
        printf("%s", prompt);
        (void)fflush(stdout);
        r = hidden_input_read(&line);
        printf("\n");
        (void)fflush(stdout);
        hidden_input_end();
        text = buffer_text(&line);
        if (r == -EINTR || r == -ENOMEM || (r < 0 && text.length == 0))
                return NULL;
        text.length = min_of(text.length, (size_t)PASSWORD_MAX - 1); /* longer passwords were set in this form */
        if (!isatty(STDIN_FILENO))
                return decode(text);
        if (text.length > 0 && text.data[text.length - 1] == '\r')
                text.length--;
        return slice_dup(text);
}

char *store_credentials(const char *name) {
        _cleanup_free_ char *password = NULL;
        char *credentials;

        if (strchr(name, ':'))
                return strdup(name);
        password = store_ask_password("Password: ");
        if (!password) {
                (void)fprintf(stderr, "EOF\n");
                return NULL;
        }
        credentials = str_printf("%s:%s", name, password);
        explicit_bzero(password, strlen(password));
        return credentials;
}
