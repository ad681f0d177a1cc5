#include "host/update/rules/semaphore.h"

#include <errno.h>

json_t *semaphore_parse(Slice text) {
        json_auto_t *json = text.length ? json_loadb(text.data, text.length, 0, NULL)
                                        : json_pack("{s:i,s:i}", "semaphore", 1, "max", 1);
        json_t *holders = json_object_get(json, "holders");
        json_int_t available, max;

        /* `available` is negative after the maximum was set below the number of holders. */
        if (json_unpack(json, "{s:I,s:I}", "semaphore", &available, "max", &max) < 0 || available > INT32_MAX ||
            available < INT32_MIN)
                return NULL;
        if (!holders || json_is_null(holders)) { /* Go writes an empty list as null */
                holders = json_array();
                if (json_object_set_new(json, "holders", holders) < 0)
                        return NULL;
        }
        for (size_t i = 0; i < json_array_size(holders); i++)
                if (!semaphore_holder(json, i))
                        return NULL;
        return json_is_array(holders) ? take_ptr(json) : NULL;
}

const char *semaphore_holder(const json_t *semaphore, size_t i) {
        return json_string_value(json_array_get(json_object_get(semaphore, "holders"), i));
}

const char *semaphore_name(const json_t *semaphore, const char *id) {
        return json_string_value(json_object_get(json_object_get(semaphore, "names"), id)) ?: id;
}

int semaphore_take(json_t *semaphore, const char *id, const char *name) {
        json_t *available = json_object_get(semaphore, "semaphore");
        const char *holder;
        size_t place = 0; /* sorted, as locksmith keeps them */

        for (size_t i = 0; (holder = semaphore_holder(semaphore, i)); i++) {
                if (str_equals(holder, id))
                        return SEMAPHORE_UNCHANGED;
                place += strcmp(holder, id) < 0;
        }
        if (json_integer_value(available) <= 0)
                return SEMAPHORE_FULL;
        if (json_array_insert_new(json_object_get(semaphore, "holders"), place, json_string(id)) < 0)
                return -ENOMEM;
        (void)json_integer_set(available, json_integer_value(available) - 1);
        /* The name is only for people. */
        if (!json_object_get(semaphore, "names"))
                (void)json_object_set_new(semaphore, "names", json_object());
        (void)json_object_set_new(json_object_get(semaphore, "names"), id, json_string(name));
        return SEMAPHORE_CHANGED;
}

int semaphore_release(json_t *semaphore, const char *id) {
        json_t *available = json_object_get(semaphore, "semaphore");
        const char *holder;

        for (size_t i = 0; (holder = semaphore_holder(semaphore, i)); i++)
                if (str_equals(holder, id)) {
                        (void)json_object_del(json_object_get(semaphore, "names"), id);
                        (void)json_array_remove(json_object_get(semaphore, "holders"), i);
                        (void)json_integer_set(available, json_integer_value(available) + 1);
                        return SEMAPHORE_CHANGED;
                }
        return SEMAPHORE_UNCHANGED;
}
