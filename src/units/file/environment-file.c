#include "units/file/environment-file.h"

#include <errno.h>

#include "base/buffer.h"
#include "base/encode.h"
#include "base/text-file.h"
#include "units/file/exec-line.h"

typedef struct Reader {
        Slice rest;
        unsigned line; /* of the next character */
        Error *doubt;  /* gets the first line that does not do what it seems to; may be NULL */
} Reader;

static void note_doubt(Reader *reader, unsigned line, const char *why) {
        (void)error_set(take_ptr(reader->doubt), 0, "line %u %s", line, why);
}

static bool at_end(const Reader *reader) {
        return reader->rest.length == 0;
}

static char take(Reader *reader) {
        char c = *reader->rest.data;

        if (c == '\n')
                reader->line++;
        reader->rest.data++;
        reader->rest.length--;
        return c;
}

static bool is_blank(char c) {
        return c == ' ' || c == '\t' || c == '\r';
}

static bool is_line_end(char c) {
        return c == '\n';
}

/* A comment goes on behind a backslash at the end of its line. */
static void skip_comment(Reader *reader) {
        while (!at_end(reader)) {
                char c = take(reader);

                if (c == '\\' && !at_end(reader))
                        (void)take(reader);
                else if (is_line_end(c))
                        return;
        }
}

/* Up to the closing quote, or to the end of the text. */
static int read_quoted(Reader *reader, char quote, Buffer *value) {
        unsigned line = reader->line;
        int r = 0;

        while (r >= 0 && !at_end(reader)) {
                char c = take(reader);

                if (c == quote)
                        return 0;
                if (c == '\\' && quote == '"' && !at_end(reader)) {
                        char next = take(reader);

                        if (is_line_end(next))
                                continue;
                        if (!strchr("\"\\`$", next))
                                r = buffer_append_byte(value, '\\');
                        c = next;
                }
                if (r >= 0)
                        r = buffer_append_byte(value, c);
        }
        note_doubt(reader, line, "opens a quote that is never closed, so the rest of the file is part of its value");
        return r;
}

/* Up to the end of the line. Blanks at the end go, but not those that were quoted. */
static int read_value(Reader *reader, Buffer *value) {
        size_t keep = 0;
        int r = 0;

        while (!at_end(reader) && is_blank(*reader->rest.data))
                (void)take(reader);
        while (r >= 0 && !at_end(reader)) {
                char c = take(reader);

                if (is_line_end(c))
                        break;
                if (c == '\'' || c == '"') {
                        r = read_quoted(reader, c, value);
                        keep = buffer_length(value);
                        continue;
                }
                if (c == '\\') {
                        if (at_end(reader))
                                break;
                        c = take(reader);
                        if (is_line_end(c))
                                continue;
                        r = buffer_append_byte(value, c);
                        keep = buffer_length(value);
                        continue;
                }
                if (c == '#' && keep < buffer_length(value))
                        note_doubt(reader, reader->line, "has a comment that is part of its value: put it on a line of its own");
                r = buffer_append_byte(value, c);
                if (!is_blank(c))
                        keep = buffer_length(value);
        }
        buffer_truncate(value, keep);
        return r;
}

static bool value_is_printable(Slice value) {
        for (size_t i = 0; i < value.length; i++) {
                unsigned char c = (unsigned char)value.data[i];

                if ((c < ' ' && c != '\t' && c != '\n') || c == 0x7f)
                        return false;
        }
        return utf8_is_valid(value);
}

static int add_entry(Slice name, Buffer *value, unsigned line, StringList *list, Error *error) {
        Slice text = buffer_slice(value);
        char *entry;

        if (!environment_name_is_valid(name))
                return 0;
        if (!value_is_printable(text))
                return error_set(error, -EINVAL, "line %u: the value of %.*s is not valid text", line,
                                 (int)min_of(name.length, (size_t)64), name.data);
        if (list->length >= ENVIRONMENT_FILE_ENTRIES_MAX)
                return error_set(error, -EMSGSIZE, "line %u: more than %d variables", line, ENVIRONMENT_FILE_ENTRIES_MAX);
        entry = str_printf("%.*s=%s", (int)name.length, name.data, buffer_string(value) ? buffer_string(value) : "");
        return string_list_take(list, entry);
}

static int read_line(Reader *reader, StringList *list, Error *error) {
        _cleanup_buffer_ Buffer value = BUFFER_INIT;
        unsigned line = reader->line;
        Slice name = {reader->rest.data, 0};
        int r;

        while (!at_end(reader) && *reader->rest.data != '=' && !is_line_end(*reader->rest.data)) {
                (void)take(reader);
                name.length++;
        }
        if (at_end(reader) || !environment_name_is_valid(slice_trim(name)) || *reader->rest.data != '=')
                note_doubt(reader, line, "is ignored: write NAME=value, without \"export\"");
        if (at_end(reader) || take(reader) != '=')
                return 0; /* no assignment */
        r = read_value(reader, &value);
        return r < 0 ? r : add_entry(slice_trim(name), &value, line, list, error);
}

static int parse(Slice text, StringList *list, Error *doubt, Error *error) {
        Reader reader = {.rest = text, .line = 1, .doubt = doubt};
        int r = 0;

        while (r >= 0 && !at_end(&reader)) {
                char c = *reader.rest.data;

                if (is_blank(c) || is_line_end(c))
                        (void)take(&reader);
                else if (c == '#' || c == ';')
                        skip_comment(&reader);
                else
                        r = read_line(&reader, list, error);
        }
        return r;
}

static int parse_file(Slice text, StringList *list, Error *doubt, Error *error) {
        _cleanup_string_list_ StringList entries = {0};
        _cleanup_buffer_ Buffer plain = BUFFER_INIT;
        int r;

        if (text.length > ENVIRONMENT_FILE_MAX)
                return error_set(error, -EMSGSIZE, "longer than %zu bytes", ENVIRONMENT_FILE_MAX);
        r = text_refuse_utf16(text, error) ?: text_file_decode(text, &plain, error); /* systemd cannot read UTF-16 */
        if (r < 0)
                return r;
        if (doubt)
                (void)text_file_find_invisible(buffer_text(&plain), TEXT_VARIABLES, doubt);
        r = parse(buffer_slice(&plain), &entries, doubt, error);
        for (size_t i = 0; r >= 0 && i < entries.length; i++) {
                r = string_list_take(list, entries.items[i]);
                entries.items[i] = NULL;
        }
        return r;
}

int environment_file_parse(Slice text, StringList *list, Error *error) {
        return parse_file(text, list, NULL, error);
}

int environment_file_check(Slice text, Error *error) {
        _cleanup_string_list_ StringList entries = {0};
        Error doubt = ERROR_NONE;
        int r = parse_file(text, &entries, &doubt, error);

        return r < 0 || !doubt.text[0] ? r : error_set(error, -EINVAL, "%s", doubt.text);
}
