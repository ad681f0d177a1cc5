/* A mirror that is alone already is left out: the loss of its partner changes nothing, and that of its home costs data. */
#include "cli/fleet/mirror-loss.h"

#include "base/json.h"

typedef enum LostHalves { LOST_NONE = 0, LOST_HOME = 1 << 0, LOST_PARTNER = 1 << 1 } LostHalves;

static LostHalves find_lost_halves(const json_t *volume, const json_t *loss) {
        const json_t *mirror = json_object_get(volume, "mirror"), *machines = json_object_get(loss, "machines");
        LostHalves lost = LOST_NONE;

        if (!json_flag(mirror, "partnerHasAll"))
                return LOST_NONE;
        if (json_has_text(machines, json_text(mirror, "home")))
                lost |= LOST_HOME;
        if (json_has_text(machines, json_text(mirror, "partner")))
                lost |= LOST_PARTNER;
        return lost;
}

static json_t *list_volumes(const json_t *volumes, const json_t *loss, bool with_lost_homes) {
        json_auto_t *names = json_array();
        const json_t *volume;
        size_t i;

        json_array_foreach (volumes, i, volume) {
                const LostHalves lost = find_lost_halves(volume, loss);
                const bool is_listed = lost == LOST_PARTNER || (lost == LOST_HOME && with_lost_homes);

                if (is_listed && json_array_append(names, json_object_get(volume, "name")) < 0)
                        return NULL;
        }
        return take_ptr(names);
}

json_t *mirror_loss_list_alone(const json_t *volumes, const json_t *loss) {
        return list_volumes(volumes, loss, true);
}

json_t *mirror_loss_list_without_partner(const json_t *volumes, const json_t *loss) {
        return list_volumes(volumes, loss, false);
}
