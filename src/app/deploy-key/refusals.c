/* Collects refusals without repetitions, and puts them into lines. */
#include "app/deploy-key/refusals.h"

#include <errno.h>

#include "base/array.h"
#include "base/cleanup.h"

#define UNCHANGED "Nothing was changed"

enum { LINES_MAX = 100 };

static KeyRefusal *refusal_free(KeyRefusal *refusal) {
        if (!refusal)
                return NULL;
        free(refusal->identity);
        free(refusal->text);
        free(refusal->advice);
        free(refusal);
        return NULL;
}
CLEANUP_DEFINE(KeyRefusal, refusal_free)

void key_refusals_deinit(KeyRefusals *refusals) {
        map_deinit(&refusals->by_identity);
        for (size_t i = 0; i < refusals->length; i++)
                (void)refusal_free(refusals->items[i]);
        free((void *)refusals->items);
        *refusals = (KeyRefusals){0};
}

static int set_texts(KeyRefusal *refusal, Gravity gravity, const char *text, const char *advice) {
        free(refusal->text);
        free(refusal->advice);
        refusal->gravity = gravity;
        refusal->text = strdup(text);
        refusal->advice = advice ? strdup(advice) : NULL;
        return refusal->text && (!advice || refusal->advice) ? 0 : -ENOMEM;
}

static int add(KeyRefusals *refusals, Gravity gravity, const char *identity, const char *text, const char *advice) {
        KeyRefusal *known = map_get(&refusals->by_identity, slice_from(identity));
        _cleanup_(refusal_freep) KeyRefusal *refusal = NULL;

        if (known)
                return gravity == GRAVITY_ROOT && known->gravity != GRAVITY_ROOT
                               ? set_texts(known, gravity, text, advice)
                               : 0;
        refusal = calloc(1, sizeof(*refusal));
        if (!refusal)
                return -ENOMEM;
        refusal->order = refusals->length;
        refusal->identity = strdup(identity);
        if (!refusal->identity || set_texts(refusal, gravity, text, advice) < 0 ||
            array_reserve(&refusals->items, &refusals->capacity, refusals->length + 1) < 0 ||
            map_put(&refusals->by_identity, slice_from(refusal->identity), refusal, NULL) < 0)
                return -ENOMEM;
        refusals->items[refusals->length++] = take_ptr(refusal);
        return 0;
}

void key_refusals_add(KeyRefusals *refusals, Gravity gravity, const char *identity, const char *text,
                      const char *advice) {
        refusals->lacks_memory |= add(refusals, gravity, identity ?: text, text, advice) < 0;
}

void key_refusals_add_all(KeyRefusals *refusals, const KeyRefusals *others) {
        refusals->lacks_memory |= others->lacks_memory;
        for (size_t i = 0; !refusals->lacks_memory && i < others->length; i++) {
                const KeyRefusal *other = others->items[i];

                key_refusals_add(refusals, other->gravity, other->identity, other->text, other->advice);
        }
}

static int compare_refusals(const void *first, const void *second) {
        const KeyRefusal *a = *(KeyRefusal *const *)first, *b = *(KeyRefusal *const *)second;

        if (a->gravity != b->gravity)
                return a->gravity < b->gravity ? -1 : 1;
        return a->order < b->order ? -1 : a->order > b->order;
}

int key_refusals_word(KeyRefusals *refusals, const char *advice, StringList *lines) {
        const size_t count = refusals->length;
        bool needs_advice = false;

        if (refusals->lacks_memory)
                return -ENOMEM;
        if (count == 0)
                return 0;
        if (count == 1)
                return string_list_take(lines, str_printf("%s. " UNCHANGED ". %s", refusals->items[0]->text,
                                                          refusals->items[0]->advice ?: advice));
        qsort((void *)refusals->items, count, sizeof(KeyRefusal *), compare_refusals);
        for (size_t i = 0; i < count; i++) {
                const KeyRefusal *one = refusals->items[i];

                needs_advice |= !one->advice;
                if (i < LINES_MAX && string_list_take(lines, str_printf("%s%s%s", one->text, one->advice ? ". " : "",
                                                                        one->advice ?: "")) < 0)
                        return -ENOMEM;
        }
        if (count > LINES_MAX && string_list_take(lines, str_printf("%zu more are not listed", count - LINES_MAX)) < 0)
                return -ENOMEM;
        return string_list_take(lines, str_printf("these are %zu refusals, with the gravest first. " UNCHANGED "%s%s",
                                                  count, needs_advice ? ". " : "", needs_advice ? advice : ""));
}
