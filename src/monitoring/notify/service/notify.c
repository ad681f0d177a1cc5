/* Reads and writes the records of receivers and messages. */
#include "monitoring/notify/service/notify.h"

#include <stdio.h>

#include "base/random.h"

void notify_store_deinit(NotifyStore *store) {
        (void)system_free(store->system);
        keys_deinit(&store->keys);
        json_decref(store->records);
}

int notify_store_read(NotifyStore *store, Freshness freshness, Error *error) {
        _cleanup_keys_ Keys keys = {0};
        const int r = system_get(store->system, STORE_HERE, NOTIFY_KEYS, freshness, &keys, error);
        json_t *records = r < 0 ? NULL : notify_records_parse(&keys.paths, &keys.values);

        if (!records)
                return r < 0 ? r : -ENOMEM;
        json_decref(store->records);
        store->records = records;
        string_list_swap(&store->keys.paths, &keys.paths);
        string_list_swap(&store->keys.values, &keys.values);
        return 0;
}

int notify_store_open(NotifyStore *store, const FleetClient *fleet, Freshness freshness, Error *error) {
        const int r = service_open_store(fleet, &store->system, error);

        return r < 0 ? r : notify_store_read(store, freshness, error);
}

int notify_store_swap(NotifyStore *store, const char *key, const json_t *value, unsigned ttl, Error *error) {
        _cleanup_free_ char *text = value ? json_dumps(value, JSON_COMPACT | JSON_SORT_KEYS) : NULL;
        const char *before = NULL;

        if (!text)
                return -ENOMEM;
        for (size_t i = 0; i < store->keys.paths.length; i++)
                if (str_equals(store->keys.paths.items[i], key))
                        before = store->keys.values.items[i];
        return system_swap(store->system, STORE_HERE, key, before, text, ttl, error);
}

int notify_store_check_name(const NotifyStore *store, const char *name, Error *error) {
        _cleanup_buffer_ Buffer names = BUFFER_INIT;
        const char *known;
        json_t *receiver;

        json_object_foreach (notify_store_receivers(store), known, receiver) {
                if (!name || str_equals(name, known))
                        return 0;
                text_list(&names, known);
        }
        if (buffer_length(&names) == 0)
                return error_set(error, -ENOENT, "this cluster has no receiver; \"faering notify add\" gives it one");
        return error_set(error, -ENOENT, "no receiver has that name; the names are: %s", text_of(&names));
}

Key notify_make_id(void) {
        unsigned long long random;
        Key id;

        random_secret(&random, sizeof(random));
        (void)snprintf(id.text, sizeof(id.text), "%016llx", random);
        return id;
}
