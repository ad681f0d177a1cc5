/* Reads an --env-file as editors on Windows and people used to shells write it. */
#include "cli/containers/env-file.h"

#include <errno.h>
#include <jansson.h>

#include "base/buffer.h"

#define BLANKS " \t"
#define BYTE_ORDER_MARK "\xef\xbb\xbf"

static void append_utf8(Buffer *to, uint32_t code) {
        static const uint8_t first[] = {0, 0xc0, 0xe0, 0xf0};
        unsigned more = (code >= 0x80) + (code >= 0x800) + (code >= 0x10000);

        (void)buffer_append_byte(to, (char)(first[more] | code >> 6 * more));
        while (more-- > 0)
                (void)buffer_append_byte(to, (char)(0x80 | (code >> 6 * more & 0x3f)));
}

static uint32_t unit_at(const uint8_t *bytes, bool big_endian) {
        return (uint32_t)bytes[big_endian] | (uint32_t)bytes[!big_endian] << 8;
}

/* UTF-16 begins with its mark, or with a character of ASCII. Half a surrogate pair becomes invalid UTF-8. */
static int decode(Slice bytes, Buffer *to, Error *error) {
        const uint8_t *data = (const uint8_t *)bytes.data;
        const bool big_endian = bytes.length >= 2 && (data[0] == 0 || unit_at(data, true) == 0xfeff);

        if (bytes.length < 2 || (!big_endian && data[1] != 0 && unit_at(data, false) != 0xfeff))
                return buffer_append(to, bytes.data, bytes.length);
        if (bytes.length % 2)
                return error_set(error, -EINVAL, "it begins as UTF-16, but has an odd length: save it as UTF-8");
        for (size_t i = 0; i < bytes.length; i += 2) {
                uint32_t code = unit_at(data + i, big_endian);

                if (code >> 10 == 0x36 && i + 2 < bytes.length && unit_at(data + i + 2, big_endian) >> 10 == 0x37) {
                        i += 2;
                        code = 0x10000 + ((code & 0x3ff) << 10 | (unit_at(data + i, big_endian) & 0x3ff));
                }
                append_utf8(to, code);
        }
        return buffer_failed(to);
}

/* `line` begins with no blank. Returns why it is refused, or NULL. */
static const char *read_line(const char *line, char **ret) {
        const size_t before_equals = strcspn(line, "="), word = strcspn(line, "=" BLANKS);
        const char *name = line, *after, *value;
        Slice plain;
        int length;

        if (before_equals == 0)
                return "it has no name before the \"=\"";
        if (word == before_equals) {
                *ret = strdup(line);
                return NULL;
        }
        after = line + word + strspn(line + word, BLANKS);
        if (word == strlen("export") && str_starts_with(line, "export") && *after && *after != '=')
                name = after;
        length = (int)strcspn(name, "=" BLANKS);
        after = name + length + strspn(name + length, BLANKS);
        if (*after && *after != '=')
                return "the name has a blank in it: write NAME=VALUE";
        value = after + (*after == '=');
        plain = slice_trim(slice_from(value));
        if (strcspn(plain.data, "\"'$`\\;" BLANKS) < plain.length)
                return "it is written for a shell, but values are taken as they stand: write NAME=VALUE, without "
                       "\"export\", quotes and blanks around the \"=\"";
        *ret = str_printf("%.*s%s%.*s", length, name, *after ? "=" : "", (int)plain.length, plain.data);
        return NULL;
}

int env_file_parse(Slice bytes, StringList *variables, Error *error) {
        _cleanup_buffer_ Buffer text = BUFFER_INIT;
        int r = decode(bytes, &text, error);
        Slice rest = buffer_slice(&text), part;

        if (r < 0)
                return r;
        for (size_t number = 1; rest.length > 0 && slice_split(&rest, '\n', &part); number++) {
                _cleanup_free_ char *copy = slice_dup(part);
                json_auto_t *valid = json_stringn(part.data, part.length);
                const char *problem;
                char *line = copy, *variable = NULL;

                if (!copy)
                        return -ENOMEM;
                if (strlen(copy) < part.length)
                        return error_set(error, -EINVAL, "line %zu has a NUL byte: save the file as UTF-8", number);
                line[strcspn(line, "\r")] = '\0';
                line += str_starts_with(line, BYTE_ORDER_MARK) ? strlen(BYTE_ORDER_MARK) : 0;
                line += strspn(line, BLANKS);
                if (!*line || *line == '#')
                        continue;
                problem = valid ? read_line(line, &variable) : "it is not UTF-8";
                if (problem)
                        return error_set(error, -EINVAL, "line %zu: %s", number, problem);
                if (string_list_take(variables, variable) < 0)
                        return -ENOMEM;
        }
        return 0;
}
