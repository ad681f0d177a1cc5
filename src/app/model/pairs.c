/* Pairs are two lists of equal length. */
#include "app/model/pairs.h"

#include <errno.h>

#include "base/json.h"

void pairs_deinit(Pairs *pairs) {
        string_list_deinit(&pairs->keys);
        string_list_deinit(&pairs->values);
}

static size_t find(const Pairs *pairs, const char *key) {
        size_t i = 0;

        while (i < pairs->keys.length && !str_equals(pairs->keys.items[i], key))
                i++;
        return i;
}

/* The NULL at the end moves, too. */
static void remove_item(StringList *list, size_t i) {
        free(list->items[i]);
        memmove(&list->items[i], &list->items[i + 1], (list->length-- - i) * sizeof(*list->items));
}

bool pairs_has(const Pairs *pairs, const char *key) {
        return find(pairs, key) < pairs->keys.length;
}

const char *pairs_get(const Pairs *pairs, const char *key) {
        const size_t i = find(pairs, key);

        return i < pairs->keys.length ? pairs->values.items[i] : "";
}

int pairs_set(Pairs *pairs, const char *key, const char *value) {
        const size_t i = find(pairs, key);
        char *copy = strdup(value);

        if (copy && i < pairs->keys.length) {
                free(pairs->values.items[i]);
                pairs->values.items[i] = copy;
                return 0;
        }
        if (string_list_take(&pairs->values, copy) < 0)
                return -ENOMEM;
        if (string_list_add(&pairs->keys, key) == 0)
                return 0;
        remove_item(&pairs->values, i);
        return -ENOMEM;
}

int pairs_add_missing(Pairs *to, const Pairs *from) {
        for (size_t i = 0; from && i < from->keys.length; i++)
                if (!pairs_has(to, from->keys.items[i]) &&
                    pairs_set(to, from->keys.items[i], from->values.items[i]) < 0)
                        return -ENOMEM;
        return 0;
}

void pairs_remove(Pairs *pairs, const char *key) {
        const size_t i = find(pairs, key);

        if (i == pairs->keys.length)
                return;
        remove_item(&pairs->keys, i);
        remove_item(&pairs->values, i);
}

int pairs_read(const json_t *object, Pairs *to) {
        const json_t *value;
        const char *key;

        json_object_foreach ((json_t *)object, key, value)
                if (pairs_set(to, key, json_as_text(value)) < 0)
                        return -ENOMEM;
        return 0;
}

int list_read(const json_t *array, StringList *to) {
        for (size_t i = 0; i < json_array_size(array); i++)
                if (string_list_add(to, json_item(array, i)) < 0)
                        return -ENOMEM;
        return 0;
}

json_t *pairs_write(const Pairs *pairs) {
        json_auto_t *object = json_object();

        for (size_t i = 0; i < pairs->keys.length; i++)
                if (json_object_set_new(object, pairs->keys.items[i], json_string(pairs->values.items[i])) < 0)
                        return NULL;
        return take_ptr(object);
}

int list_add_once(StringList *list, const char *text) {
        return string_list_contains(list, text) ? 0 : string_list_add(list, text);
}

int keep_text(StringList *room, const char *text, const char **field) {
        if (string_list_add(room, text) < 0)
                return -ENOMEM;
        *field = room->items[room->length - 1];
        return 0;
}
