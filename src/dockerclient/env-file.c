/* Reads an --env-file as editors on Windows and people used to shells write it. */
#include "dockerclient/env-file.h"

#include <errno.h>
#include <jansson.h>

#include "base/utf16.h"

#define BLANKS " \t"
#define BYTE_ORDER_MARK "\xef\xbb\xbf"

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
        int r = utf16_decode_file(bytes, &text, error);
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
