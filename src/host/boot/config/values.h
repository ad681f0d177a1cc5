#pragma once
/*
 * Reads values as cloud-init does, which takes "true" and "1000" in quotes, too. Each function marks the key as used, and
 * leaves *value as it is if the key is missing or empty. A value that cannot be understood is -EINVAL with `error`: the
 * caller leaves the item out, and does not go on with a default.
 */
#include "host/boot/config/node.h"

/* true, yes, on and 1, or false, no, off and 0, in any case. False: the node is none of these. */
bool value_is_bool(const ConfigNode *node, bool *ret);

int value_bool(const ConfigNode *map, const char *name, bool *value, Error *error);

/* A whole number from 0 to `max`. In quotes it is decimal. */
int value_number(const ConfigNode *map, const char *name, uint64_t max, uint64_t *value, Error *error);

/* A single value as it is written, without NUL characters. The text belongs to the tree, and ends with a NUL. */
int value_text(const ConfigNode *map, const char *name, Slice *value, Error *error);

/* A list of single values, or one alone; they are added to `list`. -ENOMEM. */
int value_texts(const ConfigNode *map, const char *name, StringList *list, Error *error);

/* -EINVAL, with an error that says what the entry should have been, such as "a list". */
int value_refuse(const ConfigEntry *entry, const char *expected, Error *error);
