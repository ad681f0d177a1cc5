/* Moves each holder's machine or volumes to the end of their list, the most important roles last. All else keeps its order. */
#include "cli/fleet/drain-order.h"

#include "base/json.h"
#include "fleet/unit/network-keys.h"

/* Appends rows of /instances. A fleet without that route has no roles either. */
static int list_holders(FleetGroup *group, json_t *holders) {
        _cleanup_json_answer_ JsonAnswer answer = {0};
        const int code = fleet_request(group, "GET", "/faering/v1/instances", NULL, &answer);
        json_t *row;
        size_t i;

        if (code != 0)
                return code;
        for (unsigned weight = 1; weight <= UNIT_ROLES_MAX; weight++)
                json_array_foreach (json_object_get(answer.json, "units"), i, row)
                        if (json_count(row, "roleWeight") == weight && json_array_append(holders, row) < 0)
                                return fleet_fail(group, "out of memory");
        return 0;
}

int drain_sort_machines(FleetGroup *group, StringList *ids) {
        json_auto_t *holders = json_array();
        const int code = ids->length > 1 ? list_holders(group, holders) : 0;
        const json_t *holder;
        size_t i;

        json_array_foreach (holders, i, holder)
                for (size_t k = 1; k < ids->length; k++) {
                        char *id = ids->items[k - 1];

                        if (!str_equals(id, json_text(holder, "machine")))
                                continue;
                        ids->items[k - 1] = ids->items[k];
                        ids->items[k] = id;
                }
        return code;
}

/* The volumes of a group move together. */
static bool stops_unit(const json_t *volumes, const json_t *volume, const char *unit) {
        const json_t *names = json_object_get(volume, "group");

        for (size_t i = 0; i < json_array_size(names); i++)
                if (json_has_text(json_object_get(json_find(volumes, "name", json_item(names, i)), "users"), unit))
                        return true;
        return false;
}

int drain_sort_volumes(FleetGroup *group, json_t *volumes) {
        json_auto_t *holders = json_array();
        const int code = list_holders(group, holders);
        const json_t *holder;
        size_t i;

        json_array_foreach (holders, i, holder)
                for (size_t k = json_array_size(volumes); k > 0; k--) {
                        json_t *volume = json_array_get(volumes, k - 1);

                        if (stops_unit(volumes, volume, json_text(holder, "name")) &&
                            json_array_append(volumes, volume) == 0)
                                (void)json_array_remove(volumes, k - 1);
                }
        return code;
}
