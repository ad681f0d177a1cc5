/* Reads "x-faering: {store: true}". The container engine acts on the label, and the scheduler on the unit's line. */
#include <errno.h>

#include "app/draft/internal.h"
#include "base/app-keys.h"
#include "base/json.h"

int app_draft_store(Drafting *service, json_t *body, Error *error) {
        const json_t *own = json_object_get(service->model, "x-faering"), *wish = json_object_get(own, "store");
        json_t *labels = json_object_get(body, "Labels"), *host = json_object_get(body, "HostConfig");
        const char *mode = json_text(service->model, "network_mode");

        if (json_object_get(labels, APP_KEYS_LABEL))
                return compose_refuse(service->project, service->model, "labels", error,
                                      "the label " APP_KEYS_LABEL " is reserved. Write \"x-faering: {store: true}\"");
        if (wish && !json_is_boolean(wish))
                return compose_refuse(service->project, own, "store", error, "store must be true or false");
        if (!json_is_true(wish))
                return 0;
        if (str_equals(mode, "host") || strchr(mode, ':'))
                return compose_refuse(service->project, own, "store", error,
                                      "store needs a network namespace of its own, and %s has \"network_mode: %s\". %s",
                                      service->name, mode,
                                      str_starts_with(mode, "service:")
                                              ? "Give store to that service, and both reach the keys"
                                              : "Remove that");
        if ((!json_is_array(json_object_get(host, "ExtraHosts")) &&
             json_object_set_new(host, "ExtraHosts", json_array()) < 0) ||
            app_list_add(json_object_get(host, "ExtraHosts"), APP_KEYS_HOST ":" APP_KEYS_ADDRESS) < 0 ||
            json_object_set_new(labels, APP_KEYS_LABEL, json_string("true")) < 0)
                return -ENOMEM;
        return app_list_add(json_object_get(service->unit, "X-Fleet"), "Store=true");
}
