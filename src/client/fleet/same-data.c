/* Reads the members "sameData", "sameDataName", "alsoOn" and "source" of docs/formats/copies.md. */
#include "client/fleet/same-data.h"

#include "client/fleet/copies.h"

const char *volume_title(const json_t *volume) {
        return *json_text(volume, "sameDataName") ? json_text(volume, "sameDataName") : json_text(volume, "name");
}

static bool have_one_template(const json_t *volume, const json_t *other) {
        const char *unit = json_item(json_object_get(volume, "users"), 0);

        return strncmp(unit, json_item(json_object_get(other, "users"), 0), strcspn(unit, "@") + 1) == 0;
}

static bool is_ready(const json_t *volume) {
        return str_equals(json_text(volume, "state"), "ready");
}

json_t *volume_find_by_title(const json_t *all, const char *title) {
        json_t *volume, *found = NULL;
        size_t i;

        json_array_foreach (json_object_get(all, "volumes"), i, volume) {
                if (!volume_has_same_data(volume) || !str_equals(volume_title(volume), title))
                        continue;
                if (found && !have_one_template(found, volume))
                        return NULL;
                if (!found || (is_ready(volume) && !is_ready(found)))
                        found = volume;
        }
        return found;
}

bool volume_is_spare(const json_t *volume, const StringList *lost) {
        const json_t *machines = json_object_get(volume, "alsoOn");

        for (size_t i = 0; i < json_array_size(machines); i++)
                if (!lost || !string_list_contains(lost, json_item(machines, i)))
                        return true;
        return false;
}

void volume_list_copied(const json_t *volume, const json_t *names, Buffer *to) {
        if (volume_has_same_data(volume))
                (void)buffer_append_string(to, volume_title(volume));
        else
                copies_join(names, to);
}

const char *volume_name_in_copy(const json_t *volume, const json_t *copy) {
        return *json_text(copy, "source") ? json_text(copy, "source") : json_text(volume, "name");
}
