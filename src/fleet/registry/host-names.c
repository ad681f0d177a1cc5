/* The mirror and the writes of host-names.h. */
#include "fleet/registry/host-names.h"

#include <errno.h>
#include <stdio.h>

#include "base/json.h"
#include "fleet/registry/internal.h"

enum { HOST_NAMES_FORMAT = 1 };

typedef struct HostRecord {
        InstanceHost host; /* empty if it cannot be read */
        bool is_newer;
        uint64_t index;
        char unit[];
} HostRecord;

int mirror_host_name(Registry *registry, const char *unit, const char *value, uint64_t index, bool quiet) {
        json_auto_t *json = value ? json_loads(value, 0, NULL) : NULL;
        _cleanup_free_ HostRecord *record = value ? calloc(1, sizeof(*record) + strlen(unit) + 1) : NULL;

        if (value && !record)
                return -ENOMEM;
        free(map_remove(&registry->host_names, slice_from(unit)));
        if (record) {
                record->is_newer = json_int(json, "format") > HOST_NAMES_FORMAT;
                record->host = instance_host_read(record->is_newer ? NULL : json_text(json, "name"));
                record->index = index;
                memcpy(record->unit, unit, strlen(unit) + 1);
                if (map_put(&registry->host_names, slice_from(record->unit), record, NULL) < 0)
                        return -ENOMEM;
                record = NULL;
        }
        mirror_tell(registry, quiet, REGISTRY_UNIT, unit);
        return 0;
}

void mirror_clear_host_names(Registry *registry) {
        map_foreach (&registry->host_names, entry)
                free(entry->value);
        map_deinit(&registry->host_names);
}

InstanceHost registry_host_name(const Registry *registry, const char *unit) {
        const HostRecord *record = map_get(&registry->host_names, slice_from(unit));

        return record && *record->host.text ? record->host : instance_host_of_unit(unit);
}

int registry_put_host_name(Registry *registry, const char *unit, InstanceHost host, RegistryDone done, void *userdata) {
        const HostRecord *record = map_get(&registry->host_names, slice_from(unit));
        _cleanup_free_ char *value = str_printf("{\"format\":%d,\"name\":\"%s\"}", HOST_NAMES_FORMAT, host.text);
        const StoreRequest request = {.verb = STORE_SET,
                                      .value = value,
                                      .prev_index = record ? record->index : 0,
                                      .exist = record ? STORE_EXIST_ANY : STORE_EXIST_MUST_NOT};

        if (record && record->is_newer)
                return -EEXIST;
        if (!value)
                return -ENOMEM;
        return registry_write_key(registry, str_printf("%shost-names/%s", registry->prefix, unit), request, done,
                                  userdata);
}
