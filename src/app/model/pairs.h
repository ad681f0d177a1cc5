#pragma once
/* A short list of texts by name, in the order in which they were set. */
#include <jansson.h>

#include "base/str.h"

/* Zeroed is empty. */
typedef struct Pairs {
        StringList keys, values;
} Pairs;

void pairs_deinit(Pairs *pairs);
#define _cleanup_pairs_ _cleanup_(pairs_deinit)

bool pairs_has(const Pairs *pairs, const char *key);

/* Borrowed; "" if there is none. */
const char *pairs_get(const Pairs *pairs, const char *key);

/* Copies both. -ENOMEM. */
int pairs_set(Pairs *pairs, const char *key, const char *value);

/* Adds those whose keys `to` lacks. `from` may be NULL. -ENOMEM. */
int pairs_add_missing(Pairs *to, const Pairs *from);
void pairs_remove(Pairs *pairs, const char *key);

/* These add the members of an object, and the items of an array. -ENOMEM. */
int pairs_read(const json_t *object, Pairs *to);
int list_read(const json_t *array, StringList *to);

/* NULL without memory. */
json_t *pairs_write(const Pairs *pairs);

/* Appends the text unless the list has it. -ENOMEM. */
int list_add_once(StringList *list, const char *text);

/* Copies `text` into `room`, which then owns it, and points *field to the copy. -ENOMEM. */
int keep_text(StringList *room, const char *text, const char **field);
