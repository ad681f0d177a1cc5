/* Writes the excerpt of a container's output, with the prefixes of sd-daemon(3) where it goes to the journal. */
#include "app/runner/unit-output.h"

#include <stdint.h>
#include <stdio.h>
#include <sys/stat.h>
#include <unistd.h>

#include "os/file.h"

#define LEVEL_NOTICE "<5>"
#define LEVEL_INFO "<6>" /* journald takes only one prefix off, so a container's own "<3>" stays */

/* See $JOURNAL_STREAM in systemd.exec(5). */
static bool is_journal(int fd) {
        _cleanup_free_ char *own = NULL;
        struct stat info;

        if (fstat(fd, &info) < 0)
                return false;
        own = str_printf("%ju:%ju", (uintmax_t)info.st_dev, (uintmax_t)info.st_ino);
        return own && str_equals(own, getenv("JOURNAL_STREAM") ?: "");
}

/* `cookie` holds the line that has not ended. A copy must not get into the middle of it. */
static ssize_t write_remarks(void *cookie, const char *bytes, size_t length) {
        Buffer *line = cookie;

        for (size_t i = 0; i < length; i++) {
                if (buffer_length(line) == 0)
                        (void)buffer_append_string(line, LEVEL_NOTICE);
                (void)buffer_append_byte(line, bytes[i]);
                if (bytes[i] != '\n')
                        continue;
                (void)file_write_all(STDERR_FILENO, buffer_slice(line));
                buffer_clear(line);
        }
        return (ssize_t)length;
}

void unit_output_mark_remarks(void) {
        static Buffer line;
        FILE *marked = is_journal(STDERR_FILENO)
                               ? fopencookie(&line, "w", (cookie_io_functions_t){.write = write_remarks})
                               : NULL;

        if (marked && setvbuf(marked, NULL, _IONBF, 0) == 0)
                stderr = marked; /* glibc allows that */
}

void unit_output_init(UnitOutput *output) {
        *output = (UnitOutput){.excerpt.prefix = is_journal(STDOUT_FILENO) ? LEVEL_INFO : NULL, .due = USEC_INFINITY};
}

static void release(UnitOutput *output, bool is_end) {
        _cleanup_buffer_ Buffer text = BUFFER_INIT;

        output->due = USEC_INFINITY;
        excerpt_release(&output->excerpt, is_end, &text);
        (void)file_write_all(STDOUT_FILENO, buffer_text(&text));
}

void unit_output_tend(UnitOutput *output) {
        if (clock_monotonic() >= output->due)
                release(output, false);
}

void unit_output_deinit(UnitOutput *output) {
        release(output, true);
        excerpt_deinit(&output->excerpt);
}

void unit_output_write(UnitOutput *output, bool is_error, Slice bytes) {
        _cleanup_buffer_ Buffer text = BUFFER_INIT;

        excerpt_feed(&output->excerpt, is_error, bytes, clock_monotonic(), &text);
        (void)file_write_all(STDOUT_FILENO, buffer_text(&text));
        if (output->excerpt.n_last > 0)
                output->due = min_of(output->due, clock_monotonic() + EXCERPT_HOLD_SEC * USEC_PER_SEC);
}
