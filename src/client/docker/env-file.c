/* Reads an --env-file as editors on Windows and people used to shells write it. */
#include "client/docker/env-file.h"

#include <errno.h>

#include "base/encode.h"
#include "base/secret.h"
#include "base/text-file.h"

#define BLANKS " \t"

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

/* Release 0.2.0 took such a line as it stood. One without a name or a value gave no variable. */
static int tolerate(const char *line, StringList *variables) {
        return line[0] != '=' && strchr(line, '=') ? string_list_add(variables, line) : 0;
}

static int warn(StringList *warnings, const char *what, const char *outcome) {
        return string_list_take(warnings, str_printf("%s; %s", what, outcome));
}

static int read_lines(Slice text, EnvFileRules rules, StringList *variables, StringList *warnings, Error *error) {
        Slice part;

        for (size_t number = 1; text.length > 0 && slice_split(&text, '\n', &part); number++) {
                _cleanup_free_ char *copy = slice_dup(part);
                const size_t before = variables->length;
                char *line = copy, *variable = NULL;
                Error refusal = ERROR_NONE;
                const char *problem;
                bool is_valid;

                if (!copy)
                        return -ENOMEM;
                line[strcspn(line, "\r")] = '\0';
                line += strspn(line, BLANKS);
                if (!*line || *line == '#')
                        continue;
                is_valid = utf8_is_valid(slice_from(line));
                problem = is_valid ? read_line(line, &variable) : "it is not UTF-8";
                if (!problem && string_list_take(variables, variable) < 0)
                        return -ENOMEM;
                if (!problem)
                        continue;
                (void)error_set(&refusal, 0, "line %zu: %s", number, problem);
                if (rules == ENV_FILE_STRICT || (!is_valid && strchr(line, '=')))
                        return error_set(error, -EINVAL, "%s", refusal.text);
                if (tolerate(line, variables) < 0 ||
                    warn(warnings, refusal.text,
                         variables->length > before ? "all before the \"=\" is taken as the name" : "it is left out") <
                            0)
                        return -ENOMEM;
        }
        return 0;
}

int env_file_parse(Slice bytes, EnvFileRules rules, StringList *variables, StringList *warnings, Error *error) {
        _cleanup_secret_ Buffer text = BUFFER_INIT;
        Error doubt = ERROR_NONE;
        const int r = text_file_decode(bytes, &text, &doubt);

        if (r == -EINVAL && rules == ENV_FILE_TOLERANT) {
                if (warn(warnings, doubt.text, "each line is read up to its first NUL") < 0)
                        return -ENOMEM;
                return read_lines(bytes, rules, variables, warnings, error);
        }
        if (r < 0)
                return error_set(error, r, "%s", r == -EINVAL ? doubt.text : "out of memory");
        if (text_file_find_invisible(buffer_text(&text), TEXT_RAW_VARIABLES, &doubt) != INVISIBLE_NONE &&
            warn(warnings, doubt.text, "remove that unless it is meant") < 0)
                return -ENOMEM;
        return read_lines(buffer_text(&text), rules, variables, warnings, error);
}
