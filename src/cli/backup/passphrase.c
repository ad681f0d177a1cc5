/* Passphrases: from the terminal without echo, or from a file. */
#include <errno.h>
#include <fcntl.h>
#include <signal.h>
#include <stdio.h>
#include <termios.h>

#include "base/encode.h"
#include "cli/backup/backup.h"
#include "os/file.h"

enum { PASSPHRASE_MAX = 4096 };

static volatile sig_atomic_t interrupted;

void passphrase_deinit(Buffer *passphrase) {
        if (buffer_length(passphrase) > 0)
                explicit_bzero(buffer_data(passphrase), buffer_length(passphrase));
        buffer_deinit(passphrase);
}

Slice passphrase_clean(Slice line) {
        Slice text = text_skip_mark(line);

        if (text_refuse_utf16(line, NULL) < 0)
                return line;
        while (text.length > 0 && text.data[text.length - 1] == '\r')
                text.length--;
        return text;
}

static int read_file(const char *path, bool new, Buffer *ret, Error *error) {
        const char *end;
        int r = file_read(path, PASSPHRASE_MAX, ret, error);

        if (r < 0)
                return r;
        end = buffer_length(ret) > 0 ? memchr(buffer_data(ret), '\n', buffer_length(ret)) : NULL;
        if (end)
                buffer_truncate(ret, (size_t)(end - buffer_data(ret)));
        if ((new ? passphrase_clean(buffer_slice(ret)) : buffer_slice(ret)).length == 0)
                return error_set(error, -EINVAL, "the first line of %s is empty", path);
        /* Not an error: regular backups with such a file have to go on, and to open again. */
        if (text_refuse_utf16(buffer_slice(ret), NULL) < 0)
                (void)fprintf(stderr,
                              "warning: %s is in UTF-16, so its passphrase differs from the same text typed or in "
                              "UTF-8; save it as UTF-8, and keep this file for the backups made with it\n",
                              path);
        return 0;
}

/* ---- the terminal ---- */

static void on_interrupt(int number) {
        interrupted = number;
}

/* A line without its end. */
static int read_line(int terminal, Buffer *ret) {
        char byte = '\0';
        ssize_t got = 0;

        buffer_clear(ret);
        while (!interrupted && (got = file_read_byte_unless(terminal, &interrupted, &byte)) != 0) {
                if (got < 0 && errno != EINTR)
                        return -errno;
                if (got > 0 && byte == '\n')
                        return 0;
                if (got > 0 && buffer_append_byte(ret, byte) < 0)
                        return -ENOMEM;
        }
        return interrupted ? -EINTR : -ENODATA;
}

static int ask(int terminal, const char *prompt, Buffer *ret, Error *error) {
        int r = file_write_all(terminal, slice_from(prompt));

        if (r >= 0)
                r = read_line(terminal, ret);
        (void)file_write_all(terminal, slice_from("\n"));
        return r < 0 ? error_set_errno(error, r, "no passphrase was entered") : 0;
}

static int ask_twice(int terminal, Buffer *ret, Error *error) {
        _cleanup_passphrase_ Buffer again = BUFFER_INIT_LIMIT(PASSPHRASE_MAX);
        int r = ask(terminal, "New passphrase for the backup: ", ret, error);

        if (r < 0 || buffer_length(ret) == 0)
                return r;
        r = ask(terminal, "Repeat the passphrase: ", &again, error);
        if (r >= 0 && !str_equals(buffer_string(ret) ?: "", buffer_string(&again) ?: ""))
                r = error_set(error, -EINVAL, "the two passphrases differ");
        return r;
}

/* Signals wait until the terminal echoes again. */
static int ask_terminal(bool new, Buffer *ret, Error *error) {
        _cleanup_close_ int terminal = open("/dev/tty", O_RDWR | O_CLOEXEC | O_NOCTTY);
        struct sigaction catch = {.sa_handler = on_interrupt}, on_int, on_term;
        struct termios before, quiet;
        int r;

        if (terminal < 0 || tcgetattr(terminal, &before) < 0)
                return error_set(error, -ENOTTY,
                                 "there is no terminal to ask for the passphrase: use --passphrase-file");
        ret->limit = PASSPHRASE_MAX;
        (void)sigaction(SIGINT, &catch, &on_int);
        (void)sigaction(SIGTERM, &catch, &on_term);
        quiet = before;
        quiet.c_lflag &= ~(tcflag_t)ECHO;
        (void)tcsetattr(terminal, TCSAFLUSH, &quiet);
        r = new ? ask_twice(terminal, ret, error) : ask(terminal, "Passphrase of the backup: ", ret, error);
        (void)tcsetattr(terminal, TCSAFLUSH, &before);
        (void)sigaction(SIGINT, &on_int, NULL);
        (void)sigaction(SIGTERM, &on_term, NULL);
        if (interrupted)
                (void)raise(interrupted);
        return r >= 0 && buffer_length(ret) == 0 ? error_set(error, -EINVAL, "the passphrase is empty") : r;
}

int passphrase_get(const char *file, bool new, Buffer *ret, Error *error) {
        return file ? read_file(file, new, ret, error) : ask_terminal(new, ret, error);
}
