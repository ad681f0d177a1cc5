/* The values of a cloud-config, in the forms that cloud-init accepts. */
#include "host/boot/config/values.h"

#include <errno.h>
#include <strings.h>

int value_refuse(const ConfigEntry *entry, const char *expected, Error *error) {
        config_use_all(entry->value);
        return error_set(error, -EINVAL, "line %u: %s must be %s", entry->line, entry->written, expected);
}

bool value_is_bool(const ConfigNode *node, bool *ret) {
        static const char *const words[][2] = {{"false", "true"}, {"no", "yes"}, {"off", "on"}, {"0", "1"}};
        Slice text;

        if (node->kind != CONFIG_SCALAR)
                return false;
        if (node->type == SCALAR_BOOL) {
                *ret = scalar_is_true(node->text);
                return true;
        }
        text = slice_trim(node->text);
        for (size_t i = 0; i < ARRAY_SIZE(words); i++)
                for (size_t truth = 0; truth < 2; truth++)
                        if (text.length == strlen(words[i][truth]) &&
                            strncasecmp(text.data, words[i][truth], text.length) == 0) {
                                *ret = truth == 1;
                                return true;
                        }
        return false;
}

int value_bool(const ConfigNode *map, const char *name, bool *value, Error *error) {
        const ConfigEntry *entry = config_entry(map, name);

        if (!entry || config_is_null(entry->value) || value_is_bool(entry->value, value))
                return 0;
        return value_refuse(entry, "true or false", error);
}

int value_number(const ConfigNode *map, const char *name, uint64_t max, uint64_t *value, Error *error) {
        const ConfigEntry *entry = config_entry(map, name);
        const ConfigNode *node;
        int64_t number;

        if (!entry || config_is_null(entry->value))
                return 0;
        node = entry->value;
        if (node->kind == CONFIG_SCALAR && node->type == SCALAR_STRING &&
            str_parse_u64(slice_trim(node->text), max, value) >= 0)
                return 0;
        if (node->kind == CONFIG_SCALAR && node->type == SCALAR_INT && scalar_parse_int(node->text, &number) >= 0 &&
            number >= 0 && (uint64_t)number <= max) {
                *value = (uint64_t)number;
                return 0;
        }
        config_use_all(node);
        return error_set(error, -EINVAL, "line %u: %s must be a whole number from 0 to %ju", entry->line,
                         entry->written, (uintmax_t)max);
}

static bool is_text(const ConfigNode *node) {
        return node->kind == CONFIG_SCALAR && strlen(node->text.data) == node->text.length;
}

int value_text(const ConfigNode *map, const char *name, Slice *value, Error *error) {
        const ConfigEntry *entry = config_entry(map, name);

        if (!entry || config_is_null(entry->value))
                return 0;
        if (!is_text(entry->value))
                return value_refuse(entry, "a single value; put it in quotes if it has a colon or brackets", error);
        *value = entry->value->text;
        return 0;
}

int value_texts(const ConfigNode *map, const char *name, StringList *list, Error *error) {
        const ConfigEntry *entry = config_entry(map, name);

        if (!entry || config_is_null(entry->value))
                return 0;
        if (is_text(entry->value))
                return string_list_add_slice(list, entry->value->text);
        if (entry->value->kind != CONFIG_SEQUENCE)
                return value_refuse(entry, "a list, as [a, b]", error);
        for (size_t i = 0; i < entry->value->length; i++) {
                const ConfigNode *one = entry->value->entries[i].value;

                if (!is_text(one))
                        return value_refuse(entry, "a list of single values; put those in quotes that have a colon",
                                            error);
                if (!config_is_null(one) && string_list_add_slice(list, one->text) < 0)
                        return -ENOMEM;
        }
        return 0;
}
