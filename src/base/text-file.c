/* The rules of text-file.h, on top of utf16.c and the line ends of encode.c. */
#include "base/text-file.h"

#include <errno.h>

#include "base/encode.h"
#include "base/secret.h"
#include "base/utf16.h"

int text_file_decode(Slice bytes, Buffer *to, Error *error) {
        _cleanup_secret_ Buffer utf8 = BUFFER_INIT, plain = BUFFER_INIT;
        Slice rest, line;
        int r = utf16_decode_file(bytes, &utf8, error);

        if (r < 0)
                return r;
        if (memchr(buffer_text(&utf8).data, '\0', buffer_length(&utf8)))
                return error_set(error, -EINVAL, "it has a NUL byte: save it as UTF-8");
        r = text_normalize(buffer_text(&utf8), &plain, error);
        if (r < 0)
                return r;
        for (rest = buffer_text(&plain); slice_split(&rest, '\n', &line);) {
                while (text_skip_mark(line).length < line.length) /* files that were joined have several */
                        line = text_skip_mark(line);
                (void)buffer_append(to, line.data, line.length);
                if (rest.data)
                        (void)buffer_append_byte(to, '\n');
        }
        return buffer_failed(to);
}

/* ---- invisible characters ---- */

static bool has_no_width(uint32_t code) {
        return (code < ' ' && code != '\t' && code != '\033') || code == 0x7f || code == 0x85 || code == 0xad ||
               code == 0x200b || code == 0x200e || code == 0x200f || (code >= 0x2028 && code <= 0x202e) ||
               code == 0x2060 || code == 0xfeff;
}

/* The last two join letters or emoji, and are at home within a word. */
static bool is_special_blank(uint32_t code) {
        return code == 0xa0 || code == 0x1680 || (code >= 0x2000 && code <= 0x200a) || code == 0x202f ||
               code == 0x205f || code == 0x3000 || code == 0x200c || code == 0x200d;
}

/* A byte that is not UTF-8 stands for a visible character. */
static uint32_t take_character(Slice *text) {
        const size_t length = max_of(utf8_sequence_length(text->data, text->length), (size_t)1);
        const uint8_t first = (uint8_t)text->data[0];
        uint32_t code = first < 0x80 ? first : '?';

        if (length > 1)
                code = first & (0xffU >> (length + 1));
        for (size_t i = 1; i < length; i++)
                code = code << 6 | ((uint8_t)text->data[i] & 0x3f);
        *text = (Slice){text->data + length, text->length - length};
        return code;
}

static bool is_in_word(uint32_t code) {
        return code > ' ' && code != '"' && code != '\'' && !is_special_blank(code);
}

/* Returns the first such character, or 0. The value begins at `value`. */
static uint32_t find_in_line(Slice line, const char *value) {
        uint32_t before = 0;

        while (line.length > 0) {
                const bool is_within = line.data > value && is_in_word(before);
                const uint32_t code = take_character(&line);
                Slice ahead = line;

                if (has_no_width(code) ||
                    (is_special_blank(code) && !(is_within && line.length > 0 && is_in_word(take_character(&ahead)))))
                        return code;
                before = code;
        }
        return 0;
}

static bool is_space(char c) {
        return c == ' ' || c == '\t';
}

Invisible text_file_find_invisible(Slice text, TextKind kind, Error *doubt) {
        Invisible found = INVISIBLE_NONE;
        Slice line;

        for (size_t number = 1; text.length > 0 && slice_split(&text, '\n', &line); number++) {
                const char *equals = kind == TEXT_PASSWORD ? NULL : memchr(line.data, '=', line.length);
                const char *value = equals ? equals + 1 : line.data, *end;
                const Slice trimmed = slice_trim(line);
                uint32_t code;

                if (kind != TEXT_PASSWORD && (trimmed.length == 0 || trimmed.data[0] == '#'))
                        continue;
                line.length -= line.length > 0 && line.data[line.length - 1] == '\r'; /* Compose reads CRLF itself */
                end = line.data + line.length;
                code = find_in_line(line, value);
                if (code != 0) {
                        (void)error_set(doubt, 0, "line %zu has the invisible character U+%04X", number, code);
                        return INVISIBLE_OTHER;
                }
                if (found != INVISIBLE_NONE || kind == TEXT_VARIABLES || (kind == TEXT_RAW_VARIABLES && !equals) ||
                    value >= end)
                        continue;
                /* A password of several lines is a file of keys, and may be indented. */
                if (is_space(end[-1]) || (is_space(value[0]) && (kind != TEXT_PASSWORD || number == 1))) {
                        (void)error_set(doubt, 0, "line %zu has a blank at an end of its value", number);
                        found = INVISIBLE_SPACE;
                }
        }
        return found;
}

int text_file_read_password(Slice bytes, char **ret, Error *doubt, Error *error) {
        _cleanup_secret_ Buffer decoded = BUFFER_INIT;
        Error found = ERROR_NONE;
        Slice text;
        const int r = text_file_decode(bytes, &decoded, error);

        if (r < 0)
                return r;
        text = buffer_text(&decoded);
        while (text.length > 0 && text.data[0] == '\n')
                text = (Slice){text.data + 1, text.length - 1};
        while (text.length > 0 && text.data[text.length - 1] == '\n')
                text.length--;
        if (!utf8_is_valid(text))
                return error_set(error, -EINVAL, "it is not UTF-8: save it as that");
        if (text_file_find_invisible(text, TEXT_PASSWORD, &found) == INVISIBLE_OTHER)
                return error_set(error, -EINVAL, "%s: remove that", found.text);
        *doubt = found;
        *ret = slice_dup(text);
        return *ret ? 0 : -ENOMEM;
}
