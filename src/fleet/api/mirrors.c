/* Writes what fleet/pair/plan/outlook.h finds. */
#include "fleet/api/mirrors.h"

#include <errno.h>

#include "base/text.h"
#include "fleet/pair/local/offer.h"
#include "fleet/pair/plan/outlook.h"

int fleet_write_mirror(JsonWriter *json, const Registry *registry, const Picture *picture, const CopyGroup *group,
                       const char *volume) {
        const PairView view = {registry, picture, clock_monotonic(), clock_wall()};
        MirrorOutlook outlook = {0};

        if (mirror_find_outlook(&view, group, volume, &outlook) < 0)
                return -ENOMEM;
        if (outlook.state == MIRROR_NONE)
                return 0;
        json_field_object(json, "mirror");
        json_field_string(json, "state", mirror_state_names[outlook.state]);
        json_field_string(json, "why", outlook.why.text);
        json_field_bool(json, "stuck", outlook.is_stuck);
        json_field_bool(json, "busy", outlook.is_busy);
        json_field_u64(json, "wantedBytes", group->mirror);
        json_field_u64(json, "bytes", outlook.size);
        json_field_u64(json, "usedBytes", outlook.used);
        if (outlook.pair) {
                json_field_string(json, "name", outlook.pair->name);
                json_field_string(json, "home", outlook.pair->record.home.machine);
                json_field_string(json, "partner", outlook.pair->record.partner.machine);
                json_field_u64(json, "reservedBytes", outlook.pair->record.size);
                json_field_bool(json, "partnerHasAll",
                                registry_pair_of(registry, volume) &&
                                        registry_partner_is_intact(registry, outlook.pair));
        }
        json_end_object(json);
        return 0;
}

void fleet_write_lone_mirrors(JsonWriter *json, const Registry *registry, const char *machine) {
        _cleanup_string_list_ StringList volumes = {0};

        map_foreach (registry_pairs(registry), entry) {
                const RegistryPair *pair = entry->value;

                if (pair_record_member(&pair->record, machine) == &pair->record.home &&
                    pair->record.volumes.length > 0 && !registry_partner_is_intact(registry, pair) &&
                    string_list_add(&volumes, pair->record.volumes.items[0].name) < 0)
                        json->buffer->failure = -ENOMEM;
        }
        if (volumes.length > 0)
                json_field_strings(json, "loneMirrors", &volumes);
}

void fleet_write_offer(JsonWriter *json, const Registry *registry, const char *machine, const char *volumes_dir) {
        const RegistryMachine *self = registry_machine(registry, machine);
        PairSurvey survey = {0};
        PairOffer *offer = &survey.offer;

        if (!self || pair_survey_find(volumes_dir, &survey) < 0)
                return;
        if (!*offer->problem && self->record.only_votes)
                TEXT_COPY(offer->problem, "it only votes");
        if (!*offer->problem && !string_list_contains(&registry_roles(registry)->trusted, machine))
                TEXT_COPY(offer->problem, "it is a worker, and not a voter");
        json_field_object(json, "mirror");
        json_field_string(json, "problem", offer->problem);
        json_field_u64(json, "room", offer->room);
        json_field_string(json, "folder", survey.folder.text);
        if (survey.n_aside > 0) {
                json_field_string(json, "aside", survey.aside.text);
                json_field_u64(json, "asideCount", survey.n_aside);
        }
        json_end_object(json);
}
