#include "host/update/holders.h"

#include <errno.h>

#include "host/update/rules/lock.h"
#include "host/update/rules/semaphore.h"

int holders_list(Host *host, json_t **ret, Error *error) {
        json_auto_t *keys = NULL, *holders = json_object();
        const char *key, *id;
        json_t *value;
        int r = host_list_keys(host, LOCK_FOLDER, &keys, error);

        if (r < 0)
                return r;
        json_object_foreach (keys, key, value) {
                json_auto_t *semaphore = semaphore_parse(slice_from(json_string_value(value)));

                for (size_t i = 0; (id = semaphore_holder(semaphore, i)); i++)
                        if (json_object_set_new(holders, id, json_string(semaphore_name(semaphore, id))) < 0)
                                return error_set_errno(error, -ENOMEM, "cannot read %s", key);
        }
        *ret = take_ptr(holders);
        return 0;
}

int holders_remove(Host *host, const char *id, Error *error) {
        json_auto_t *keys = NULL;
        const char *key;
        json_t *value;
        int r = host_list_keys(host, LOCK_FOLDER, &keys, error);

        json_object_foreach (keys, key, value)
                if (r >= 0 && str_ends_with(key, "/semaphore"))
                        r = lock_remove_holder(&host->system, key, id, error);
        return r;
}
