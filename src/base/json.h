#pragma once
/*
 * Reads jansson's values without checking their types first. What is missing or of another type counts as "", 0 or
 * false, and every argument may be NULL, so calls can be nested. Texts and values are borrowed from their container.
 *
 * Use these where a wrong type may pass as "not given": in answers of our own daemons, and in records. Input whose
 * author must hear of a mistake needs a reader that reports it, such as containers/runtime/json-fields.h.
 */
#include <jansson.h>

#include "base/str.h"

static inline const char *json_as_text(const json_t *value) {
        return json_string_value(value) ?: "";
}

/* Unlike json_as_text(), this keeps what follows a NUL. */
static inline Slice json_as_slice(const json_t *value) {
        return (Slice){json_as_text(value), json_string_length(value)};
}

static inline const char *json_text(const json_t *object, const char *key) {
        return json_as_text(json_object_get(object, key));
}

static inline const char *json_item(const json_t *array, size_t index) {
        return json_as_text(json_array_get(array, index));
}

static inline bool json_flag(const json_t *object, const char *key) {
        return json_is_true(json_object_get(object, key));
}

static inline json_int_t json_int(const json_t *object, const char *key) {
        return json_integer_value(json_object_get(object, key));
}

/* The number, cut to the range from 0 to `most`. Choose `most` so that what is computed from it cannot overflow. */
static inline json_int_t json_int_up_to(const json_t *object, const char *key, json_int_t most) {
        return min_of(max_of(json_int(object, key), (json_int_t)0), most);
}

/* A size or another number that cannot be negative. */
static inline uint64_t json_amount(const json_t *object, const char *key) {
        return (uint64_t)json_int_up_to(object, key, INT64_MAX);
}

/* A small number of things. One that an int cannot hold counts as 0. */
static inline unsigned json_count(const json_t *object, const char *key) {
        const uint64_t count = json_amount(object, key);

        return count < INT32_MAX ? (unsigned)count : 0;
}

static inline bool json_has_text(const json_t *array, const char *text) {
        for (size_t i = 0; i < json_array_size(array); i++)
                if (json_is_string(json_array_get(array, i)) && str_equals(json_item(array, i), text))
                        return true;
        return false;
}

/* The first object of the array whose member `key` is that text, or NULL. */
static inline json_t *json_find(const json_t *array, const char *key, const char *text) {
        for (size_t i = 0; i < json_array_size(array); i++)
                if (str_equals(json_text(json_array_get(array, i), key), text))
                        return json_array_get(array, i);
        return NULL;
}

/* The position of the member's value among `words`, or `count`. */
static inline size_t json_word(const json_t *object, const char *key, const char *const *words, size_t count) {
        size_t i = 0;

        while (i < count && !str_equals(json_text(object, key), words[i]))
                i++;
        return i;
}

/* A new array of these texts. One that is not UTF-8 is left out. */
static inline json_t *json_from_list(const StringList *list) {
        json_t *array = json_array();

        for (size_t i = 0; i < list->length; i++)
                (void)json_array_append_new(array, json_string(list->items[i]));
        return array;
}
