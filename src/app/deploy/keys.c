/* Reads and writes the records of deploy keys through fleet's API. */
#include "app/deploy/keys.h"

#include <errno.h>

#include "base/json.h"

#define ROUTE "/faering/v1/deploy-keys"
#define PREVIEW_ROUTE "/faering/v1/preview-keys"

static const char *route_of(const char *application) {
        return preview_is_pattern(application) ? PREVIEW_ROUTE : ROUTE;
}

void deploy_keys_deinit(DeployKeys *keys) {
        for (size_t i = 0; i < keys->length; i++)
                deploy_key_deinit(&keys->items[i]);
        free(keys->items);
        *keys = (DeployKeys){0};
}

static int compare_keys(const void *first, const void *second) {
        const DeployKey *a = first, *b = second;
        const int order = strcmp(a->application, b->application);

        return order != 0 ? order : strcmp(a->name, b->name);
}

/* A daemon that does not know the route has none. */
static int add_records(FleetClient *fleet, const char *route, const char *id, json_t *records, Error *error) {
        _cleanup_json_answer_ JsonAnswer answer = {0};
        const int r = fleet_client_call(fleet, "GET", NULL, &answer, error, "%s%s%s", route, *id ? "/" : "", id);
        json_t *found = json_object_get(answer.json, "records");

        if (r < 0)
                return r;
        return found && json_array_extend(records, found) < 0 ? error_set(error, -ENOMEM, "out of memory") : 0;
}

int deploy_keys_load(FleetClient *fleet, const char *application, DeployKeys *keys, Error *error) {
        json_auto_t *records = json_array();
        const json_t *record;
        size_t i;
        int r = add_records(fleet, application ? route_of(application) : ROUTE, "", records, error);

        if (r < 0)
                return r;
        r = application ? 0 : add_records(fleet, PREVIEW_ROUTE, "", records, error);
        if (r < 0)
                return r;
        keys->items = calloc(json_array_size(records) + 1, sizeof(*keys->items));
        if (!keys->items)
                return error_set(error, -ENOMEM, "out of memory");
        json_array_foreach (records, i, record) {
                json_auto_t *value = json_loads(json_text(record, "value"), 0, NULL);

                if (application && !str_equals(json_text(value, "application"), application))
                        continue;
                r = deploy_key_read(value, &keys->items[keys->length++], error);
                if (r < 0)
                        return r;
        }
        qsort(keys->items, keys->length, sizeof(*keys->items), compare_keys);
        return 0;
}

static int ask(FleetClient *fleet, const char *method, const DeployKey *key, const char *body, JsonAnswer *ret,
               Error *error) {
        _cleanup_free_ char *target = str_printf("%s/%s", route_of(key->application), key->id);

        return fleet_client_send(
                fleet, &(FleetRequest){.method = method, .target = target, .body = body, .key = "records"}, ret, error);
}

int deploy_key_load(FleetClient *fleet, const char *id, DeployKey *key, Error *error) {
        json_auto_t *records = json_array(), *value = NULL;
        const json_t *record;
        int r;

        if (!deploy_key_is_id(id))
                return error_set(error, -ENOKEY, "this is not the ID of a deploy key");
        r = add_records(fleet, ROUTE, id, records, error);
        if (r >= 0 && json_array_size(records) == 0)
                r = add_records(fleet, PREVIEW_ROUTE, id, records, error);
        if (r < 0)
                return r;
        record = json_array_get(records, 0);
        if (!record)
                return error_set(error, -ENOKEY, "this key has been removed, or was never allowed");
        value = json_loads(json_text(record, "value"), 0, NULL);
        r = deploy_key_read(value, key, error);
        if (r < 0)
                return r;
        return str_equals(key->id, id) ? 0 : error_set(error, -EINVAL, "the store's record has another key");
}

int deploy_key_store(FleetClient *fleet, const DeployKey *key, Error *error) {
        json_auto_t *record = deploy_key_write(key);
        _cleanup_free_ char *body = json_dumps(record, JSON_COMPACT);
        _cleanup_json_answer_ JsonAnswer answer = {0};

        return body ? ask(fleet, "PUT", key, body, &answer, error) : error_set(error, -ENOMEM, "out of memory");
}

int deploy_key_remove(FleetClient *fleet, const DeployKey *key, Error *error) {
        _cleanup_json_answer_ JsonAnswer answer = {0};

        return ask(fleet, "DELETE", key, NULL, &answer, error);
}
