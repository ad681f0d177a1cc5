/* Breaks the paragraphs and lists of --help into lines. */
#include "base/help.h"

#include <stdarg.h>

#include "base/str.h"

enum {
        MARGIN = 2,     /* on each side of a term */
        COLUMN_MIN = 8, /* deeper than any term begins, so that a further line of a description is not taken for one */
        COLUMN_MAX = 32,
};

static size_t width_of(Slice text) {
        size_t width = 0;

        for (size_t i = 0; i < text.length; i++)
                width += ((uint8_t)text.data[i] & 0xc0) != 0x80;
        return width;
}

/* The length of what stays on one line: a word, or "(default:" with its value. A list wider than `room` ends at a comma. */
static size_t measure_piece(const char *text, size_t room) {
        const size_t lead = str_starts_with(text, "(default: ") ? strlen("(default: ") : 0;
        const size_t length = lead + strcspn(text + lead, " ");

        if (width_of((Slice){text, length}) <= room)
                return length;
        return lead > 0 ? lead - 1 : min_of(length, strcspn(text, ",") + 1);
}

/* The current line has `at` columns already, which is at most `indent`. */
static void wrap_from(Buffer *to, size_t at, size_t indent, const char *text) {
        for (text += strspn(text, " "); *text; text += strspn(text, " ")) {
                const Slice piece = {text, measure_piece(text, HELP_COLUMNS - indent)};
                size_t blanks = at > indent ? text[-1] == ' ' : indent - at;

                if (at > indent && at + blanks + width_of(piece) > HELP_COLUMNS) {
                        (void)buffer_append_byte(to, '\n');
                        at = 0;
                        blanks = indent;
                }
                (void)buffer_printf(to, "%*s%.*s", (int)blanks, "", (int)piece.length, piece.data);
                at += blanks + width_of(piece);
                text += piece.length;
        }
        (void)buffer_append_byte(to, '\n');
}

void help_wrap(Buffer *to, size_t indent, const char *text) {
        wrap_from(to, 0, indent, text);
}

size_t help_widen(size_t column, const char *term) {
        const size_t needed = MARGIN + str_width(term) + MARGIN;

        column = max_of(column, (size_t)COLUMN_MIN);
        return needed > COLUMN_MAX ? column : max_of(column, needed);
}

void help_row(Buffer *to, size_t column, const char *term, const char *description) {
        size_t at = MARGIN + str_width(term);

        (void)buffer_printf(to, "%*s%s", MARGIN, "", term);
        if (at + MARGIN > column) {
                (void)buffer_append_byte(to, '\n');
                at = 0;
        }
        wrap_from(to, at, column, description);
}

void help_begin(Buffer *to, const char *about, const char *usage, ...) {
        va_list args;

        (void)buffer_append_string(to, "Usage: ");
        va_start(args, usage);
        (void)buffer_vprintf(to, usage, args);
        va_end(args);
        (void)buffer_append_string(to, "\n\n");
        help_wrap(to, 0, about);
}
