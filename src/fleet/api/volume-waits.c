/* Joins the scheduler's view of a unit with the verdicts on its volumes. */
#include "fleet/api/volume-waits.h"

#include <errno.h>

#include "fleet/api/recovery.h"
#include "fleet/pair/plan/outlook.h"
#include "fleet/registry/same-data.h"
#include "fleet/schedule/teams.h"
#include "fleet/unit/application-keys.h"
#include "fleet/unit/validate.h"
#include "fleet/volume/describe.h"

void volume_wait_deinit(VolumeWait *wait) {
        free(wait->why);
        *wait = (VolumeWait){0};
}

/* Appends the verdict in words. */
static int judge_name(const Registry *registry, const Picture *picture, const char *name, Buffer *why,
                      VolumeVerdictKind *ret) {
        const RegistryVolume *known = registry_volume(registry, name);
        _cleanup_volume_case_ VolumeCase volume = {0};
        Error error = ERROR_NONE;

        if (volume_name_check(name, &error) < 0) { /* an older release has accepted the unit */
                *ret = VERDICT_UNREADABLE;
                return buffer_printf(why, "Volume=%s is invalid: %s", name, error.text);
        }
        if (!known) {
                *ret = VERDICT_ASKING;
                return buffer_printf(why, "volume %s has no home yet", name);
        }
        if (registry_volume_case(registry, known, &volume) < 0 || replicas_amend_case(registry, picture, &volume) < 0)
                return -ENOMEM;
        *ret = volume_judge(&volume).kind;
        volume_describe(&volume, *ret, why);
        *ret = mirror_amend_verdict(registry, name, *ret, why);
        return buffer_failed(why);
}

int fleet_volume_wait(const Registry *registry, const Picture *picture, const PictureUnit *unit, VolumeWait *ret) {
        char *shared = unit->team ? (char *)(uintptr_t)team_survey(picture, unit->team)->volume : NULL;
        const StringList *names = shared && unit->requirements->volumes.length == 0
                                          ? &(StringList){.items = &shared, .length = 1}
                                          : &unit->requirements->volumes;
        _cleanup_volume_wait_ VolumeWait wait = {0};
        _cleanup_buffer_ Buffer why = BUFFER_INIT;

        if (names->length == 0 || unit->requirements->global || unit->desired == UNIT_INACTIVE ||
            (unit->target && unit->target->present &&
             registry_state(registry, unit->target->id, picture_unit_name(unit))))
                return 0;
        if (unit->requirements->volumes.length == 0 && unit->target && unit->target->present)
                return 0;
        for (size_t i = 0; i < names->length; i++) {
                VolumeVerdictKind kind;

                buffer_clear(&why);
                if (judge_name(registry, picture, names->items[i], &why, &kind) < 0)
                        return -ENOMEM;
                if (i > 0 && kind <= wait.kind)
                        continue;
                volume_wait_deinit(&wait);
                wait = (VolumeWait){names->items[i], kind, buffer_steal_string(&why, NULL)};
        }
        if (unit->team && wait.kind != VERDICT_READY && !volume_verdict_needs_person(wait.kind)) {
                Decision decision = schedule_decide(picture, unit);

                if (!unit->target && schedule_is_hopeless(&decision)) /* a home would not help */
                        return 0;
        }
        if (wait.kind == VERDICT_READY) {
                Decision decision = schedule_decide(picture, unit);

                if (unit->target || decision.machine)
                        return 0;
                buffer_clear(&why);
                (void)schedule_describe(&decision, &why);
                free(wait.why);
                wait.why = buffer_steal_string(&why, NULL);
        }
        if (!wait.why)
                return -ENOMEM;
        *ret = wait;
        wait = (VolumeWait){0};
        return 1;
}

const RegistryMachine *fleet_machine_below(const Registry *registry, unsigned level) {
        map_foreach (registry_machines(registry), entry) {
                const RegistryMachine *machine = entry->value;

                if (machine->present && machine->record.applications < level)
                        return machine;
        }
        return NULL;
}

const char *fleet_name_below(const Registry *registry, unsigned level) {
        const RegistryMachine *old = fleet_machine_below(registry, level);

        if (!old)
                return NULL;
        return old->record.hostname && *old->record.hostname ? old->record.hostname : old->id;
}

/* What a machine needs in order to know what unit_new_form() names. */
static unsigned level_of_new_form(const UnitRequirements *requirements) {
        if (unit_networking_passes_through(&requirements->networking))
                return APPLICATIONS_PASSTHROUGH;
        if (requirements->uses_store || requirements->networking.n_roles > 0)
                return APPLICATIONS_ROLES;
        return APPLICATIONS_ROUTES;
}

int fleet_admit_keys(const FleetApi *api, const UnitFile *file, const char *name, Error *error) {
        _cleanup_unit_requirements_ UnitRequirements requirements = {0};
        const RegistryMachine *old;
        const char *key, *older;
        int r = unit_validate_keys(file, name, error);

        if (r < 0)
                return r;
        if (unit_requirements_read(file, name, &requirements) < 0)
                return -ENOMEM;
        if (requirements.copying.recover_after > 0 && fleet_admit_guarded(api->registry, name, error) < 0)
                return -EINVAL;
        key = unit_new_form(&requirements);
        older = key ? fleet_name_below(api->registry, level_of_new_form(&requirements)) : NULL;
        if (!older && unit_newest_key(&requirements)) {
                key = unit_newest_key(&requirements);
                older = fleet_name_below(api->registry, APPLICATIONS_SAME_DATA);
        }
        if (older)
                return error_set(error, -EINVAL,
                                 "%s has %s, and machine %s runs a release that does not know that. Upgrade all "
                                 "machines first",
                                 name, key, older);
        key = unit_application_key(&requirements);
        if (!key && requirements.volumes.length == 0)
                return 0;
        old = fleet_machine_below(api->registry, unit_network_key(&requirements) ? APPLICATIONS_NETWORK
                                                 : key                           ? APPLICATIONS_KEYS
                                                                                 : APPLICATIONS_VOLUMES);
        if (!old)
                return api->networking && requirements.networking.n_published > 0
                               ? directory_admit(networking_directory(api->networking), file, name, error)
                               : 0;
        return error_set(error, -EINVAL,
                         "%s has %s, and machine %.8s (%s) runs a release that would ignore it. "
                         "Upgrade all machines first",
                         name, key ?: "Volume=", old->id, old->record.address);
}

bool fleet_api_unit_has_volumes(const RegistryUnit *unit) {
        _cleanup_string_list_ StringList volumes = {0};

        return unit_text_volumes(slice_from(unit->text), unit->name, &volumes) >= 0 && volumes.length > 0;
}
