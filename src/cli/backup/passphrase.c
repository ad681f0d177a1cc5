/* Passphrases: from the terminal without echo, or from a file. */
#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <unistd.h>

#include "base/encode.h"
#include "base/text-file.h"
#include "cli/backup/backup.h"
#include "os/file.h"
#include "os/hidden-input.h"
#include "os/user-file.h"

enum { PASSPHRASE_MAX = 4096 };

void passphrase_deinit(Buffer *passphrase) {
        if (buffer_length(passphrase) > 0)
                explicit_bzero(buffer_data(passphrase), buffer_length(passphrase));
        buffer_deinit(passphrase);
}

static Slice first_line(Slice text) {
        Slice line = text;

        (void)slice_split(&text, '\n', &line);
        return line;
}

/* A line of random bytes is no text. It counts as it is, but for a mark and CRs at its end. */
static Slice find_passphrase(Slice file, Buffer *decoded) {
        const bool is_wide = text_refuse_utf16(file, NULL) < 0;
        Slice line = first_line(file);

        if ((is_wide || !memchr(line.data, '\0', line.length)) &&
            text_file_decode(is_wide ? file : line, decoded, NULL) >= 0 && utf8_is_valid(buffer_text(decoded)))
                return first_line(buffer_text(decoded));
        if (is_wide)
                return line;
        line = text_skip_mark(line);
        while (line.length > 0 && line.data[line.length - 1] == '\r')
                line.length--;
        return line;
}

/* Doubts are no errors: regular backups with such a file have to go on, and to open again. */
static int read_file(const char *path, Buffer *ret, Buffer *ret_bytes, Error *error) {
        _cleanup_passphrase_ Buffer file = BUFFER_INIT, decoded = BUFFER_INIT;
        Error doubt = ERROR_NONE;
        Slice line, bytes;
        int r = user_file_read(path, PASSPHRASE_MAX, &file, error);

        if (r < 0)
                return r;
        bytes = first_line(buffer_text(&file));
        line = find_passphrase(buffer_text(&file), &decoded);
        if ((ret_bytes ? bytes : line).length == 0)
                return error_set(error, -EINVAL, "the first line of %s is empty", path);
        if (!utf8_is_valid(line))
                (void)error_set(&doubt, 0, "line 1 is not UTF-8");
        if (*doubt.text || text_file_find_invisible(line, TEXT_PASSWORD, &doubt) != INVISIBLE_NONE)
                (void)fprintf(stderr,
                              "warning: %s: %s, so the passphrase differs from what you would type. Keep this file for "
                              "the backups made with it\n",
                              path, doubt.text);
        r = buffer_append(ret, line.data, line.length);
        return r < 0 || !ret_bytes ? r : buffer_append(ret_bytes, bytes.data, bytes.length);
}

/* ---- the terminal ---- */

static int ask(int terminal, const char *prompt, Buffer *ret, Error *error) {
        int r = file_write_all(terminal, slice_from(prompt));

        buffer_clear(ret);
        if (r >= 0)
                r = hidden_input_read(ret);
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

static int ask_terminal(bool new, Buffer *ret, Error *error) {
        _cleanup_close_ int terminal = open("/dev/tty", O_RDWR | O_CLOEXEC | O_NOCTTY);
        int r;

        if (terminal < 0 || !isatty(terminal))
                return error_set(error, -ENOTTY,
                                 "there is no terminal to ask for the passphrase: use --passphrase-file");
        ret->limit = PASSPHRASE_MAX;
        hidden_input_begin(terminal);
        r = new ? ask_twice(terminal, ret, error) : ask(terminal, "Passphrase of the backup: ", ret, error);
        hidden_input_end();
        return r >= 0 && buffer_length(ret) == 0 ? error_set(error, -EINVAL, "the passphrase is empty") : r;
}

int passphrase_get(const char *file, Buffer *ret, Buffer *ret_bytes, Error *error) {
        return file ? read_file(file, ret, ret_bytes, error) : ask_terminal(!ret_bytes, ret, error);
}
