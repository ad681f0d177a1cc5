#pragma once
/*
 * All that a check has refused to a deploy key. The administrator may grant it after reading only this, so it is complete,
 * and the gravest comes first. Pure.
 */
#include "base/map.h"
#include "base/str.h"

/* The gravest is first. */
typedef enum Gravity {
        GRAVITY_ROOT,
        GRAVITY_UNCHECKED, /* an administrator's deploy would read that person's files, or do what no list knows */
        GRAVITY_REACH,     /* ports, names, networks, volumes and images of others */
        GRAVITY_DATA,
        GRAVITY_RESTRICTION, /* it would end one, or weaken the copies */
        GRAVITY_LOSS,        /* the push lacks something that the running version has */
        GRAVITY_SETTING,
} Gravity;

/* It owns its texts. */
typedef struct KeyRefusal {
        Gravity gravity;
        size_t order;
        char *identity; /* of those with the same, the first is kept, or else the first that leads to root */
        char *text;     /* a sentence without its full stop, which begins with its place */
        char *advice;   /* NULL: that of the whole list */
} KeyRefusal;

/* Zeroed is empty. */
typedef struct KeyRefusals {
        KeyRefusal **items;
        size_t length, capacity;
        Map by_identity;
        bool lacks_memory; /* some were not added */
} KeyRefusals;

void key_refusals_deinit(KeyRefusals *refusals);
#define _cleanup_key_refusals_ _cleanup_(key_refusals_deinit)

static inline bool key_refusals_exist(const KeyRefusals *refusals) {
        return refusals->length > 0 || refusals->lacks_memory;
}

/* Copies the texts. `identity` and `advice` may be NULL. */
void key_refusals_add(KeyRefusals *refusals, Gravity gravity, const char *identity, const char *text,
                      const char *advice);
void key_refusals_add_all(KeyRefusals *refusals, const KeyRefusals *others);

/* Sorts them, and adds the lines for a person. `advice` is for those that have none of their own. -ENOMEM. */
int key_refusals_word(KeyRefusals *refusals, const char *advice, StringList *lines);
