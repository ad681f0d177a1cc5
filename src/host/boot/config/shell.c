#include "host/boot/config/shell.h"

#include <errno.h>

int shell_add_call(const char *command, const Slice *words, size_t length, Buffer *to) {
        (void)buffer_append_string(to, command);
        for (size_t i = 0; i < length; i++) {
                (void)buffer_append_byte(to, ' ');
                (void)shell_quote(words[i], to);
        }
        return buffer_append_byte(to, '\n');
}

static int add_words(const ConfigNode *words, const char *key, Buffer *to, Error *error) {
        for (size_t i = 0; i < words->length; i++) {
                const ConfigNode *word = words->entries[i].value;

                if (word->kind != CONFIG_SCALAR)
                        return error_set(
                                error, -EINVAL,
                                "line %u: a command of %s has a list inside of its list: write each argument as text",
                                word->line, key);
                if (i > 0)
                        (void)buffer_append_byte(to, ' ');
                (void)shell_quote(word->text, to);
        }
        return buffer_append_byte(to, '\n');
}

int shell_add_commands(const ConfigNode *list, const char *key, Buffer *to, size_t *ret_length, Error *error) {
        size_t length = 0;
        int r = 0;

        if (list->kind != CONFIG_SEQUENCE)
                return error_set(error, -EINVAL, "line %u: %s must be a list of commands: begin each with \"- \"",
                                 list->line, key);
        for (size_t i = 0; i < list->length && r >= 0; i++) {
                const ConfigNode *one = list->entries[i].value;

                if (one->kind == CONFIG_SCALAR && one->type == SCALAR_NULL)
                        continue;
                length++;
                if (one->kind == CONFIG_SEQUENCE)
                        r = add_words(one, key, to, error);
                else if (one->kind == CONFIG_SCALAR)
                        r = buffer_printf(to, "%.*s\n", (int)one->text.length, one->text.data);
                else
                        r = error_set(
                                error, -EINVAL,
                                "line %u: a command of %s reads as a key and its value: put it into quotes, because it "
                                "has a colon and a blank",
                                one->line, key);
        }
        *ret_length = length;
        return r;
}
