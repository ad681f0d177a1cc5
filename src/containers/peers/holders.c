/*
 * Each kept image is on two machines. A registry's image that is in use is on two machines of each architecture, so that
 * its service can start anywhere without the registry.
 */
#include "containers/peers/holders.h"

#include "base/json.h"
#include "base/siphash.h"

const char *holders_section(const KeptImage *image) {
        return kept_image_is_in_no_registry(image) ? "images" : "pinned";
}

static const json_t *entry_of(const json_t *record, const KeptImage *image) {
        return json_object_get(json_object_get(record, holders_section(image)), image->tag);
}

static bool is_kept_for_each_architecture(const KeptImage *image) {
        return !kept_image_is_in_no_registry(image) && !*image->platform && kept_image_is_in_use(image);
}

/* Whether the engine with that record would fetch the same as this one. */
static bool is_alike(const Holders *holders, const json_t *record, const KeptImage *image) {
        if (!json_object_get(record, holders_section(image)))
                return false;
        return !is_kept_for_each_architecture(image) ||
               str_equals(json_text(record, "architecture"), holders->architecture);
}

unsigned holders_count_all(const Holders *holders, const KeptImage *image) {
        const char *machine;
        unsigned count = 0;
        json_t *record;

        json_object_foreach (holders->others, machine, record)
                count += json_flag(entry_of(record, image), "has");
        return count;
}

unsigned holders_count_alike(const Holders *holders, const KeptImage *image) {
        const char *machine;
        unsigned count = 0;
        json_t *record;

        if (!is_kept_for_each_architecture(image))
                return holders_count_all(holders, image);
        json_object_foreach (holders->others, machine, record) {
                const json_t *entry = entry_of(record, image);

                count += is_alike(holders, record, image) && json_flag(entry, "has") && !json_flag(entry, "foreign");
        }
        return count;
}

bool holders_lack(const Holders *holders, const KeptImage *image, Holding own) {
        if (own == HOLDING_RIGHT || (own == HOLDING_FOREIGN && !is_kept_for_each_architecture(image)))
                return false;
        return holders_count_alike(holders, image) < HOLDERS_WANTED;
}

/* An application's images share most layers, so the same machines come first for all of them. */
static uint64_t rank_of(const KeptImage *image, const char *machine) {
        const Slice app = kept_images_application(image->tag);

        return siphash24(machine, strlen(machine), (SipKey){siphash24(app.data, app.length, (SipKey){0}), 0});
}

bool holders_is_own_turn(const Holders *holders, const KeptImage *image) {
        unsigned ahead = holders_count_alike(holders, image);
        const char *other;
        json_t *record;

        json_object_foreach (holders->others, other, record)
                ahead += is_alike(holders, record, image) && !entry_of(record, image) &&
                         rank_of(image, other) < rank_of(image, holders->machine);
        return ahead < HOLDERS_WANTED;
}

/* A machine that is short of room itself may be giving the image up at this moment, and one of another architecture has
 * another image of a list. */
Fallback holders_fallback(const Holders *holders, const KeptImage *image) {
        const bool is_pinned = !kept_image_is_in_no_registry(image);
        const char *machine;
        json_t *record;

        if (kept_image_is_in_use(image))
                return FALLBACK_NONE;
        json_object_foreach (holders->others, machine, record) {
                const json_t *entry = entry_of(record, image);

                if (!json_flag(entry, "has") || json_flag(entry, "foreign") || json_flag(record, "short"))
                        continue;
                if (!is_pinned || str_equals(json_text(record, "architecture"), holders->architecture))
                        return FALLBACK_MACHINE;
        }
        return is_pinned && !image->is_previous ? FALLBACK_REGISTRY : FALLBACK_NONE;
}
