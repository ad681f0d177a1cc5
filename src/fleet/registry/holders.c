/*
 * Describes the machines that might hold a group's copy. It also reads what the holder of a guarded group's copy has
 * reported: whether it has the images, and a tree that is ready.
 */
#include <errno.h>

#include "base/siphash.h"
#include "fleet/registry/copies.h"
#include "fleet/registry/illness.h"
#include "fleet/unit/application-keys.h"

static bool is_alone(const Registry *registry, const char *id) {
        map_foreach (registry_machines(registry), entry) {
                const RegistryMachine *machine = entry->value;

                if (machine->listed && !machine->record.only_votes && !str_equals(machine->id, id))
                        return false;
        }
        return true;
}

static CopyNaming naming_of(const CopyGroup *group, const char *hostname) {
        if (group->to.length == 0)
                return COPY_NAMES_NOBODY;
        return machine_names_admit(&group->to, hostname) ? COPY_NAMES_IT : COPY_NAMES_OTHERS;
}

CopyCandidate registry_copy_candidate(const Registry *registry, const CopyGroup *group, const char *home,
                                      const RegistryMachine *machine) {
        const RegistryRoles *roles = registry_roles(registry);
        const bool is_home = str_equals(machine->id, home);

        return (CopyCandidate){
                .naming = naming_of(group, registry_hostname(registry, machine)),
                .is_home = is_home,
                .is_alone = is_home && is_alone(registry, home),
                .only_votes = machine->record.only_votes,
                .is_worker = roles->voters > 0 && !string_list_contains(&roles->trusted, machine->id),
                .has_old_release = machine->present && machine->record.applications < APPLICATIONS_KEYS,
                .is_cordoned = machine->cordon != CORDON_NONE,
                .is_away = !machine->present,
                .has_broken_disk = illness_has_broken(registry_illness(machine), DISK_SYSTEM),
        };
}

uint64_t registry_digest_units(const Registry *registry, const CopyGroup *group) {
        uint64_t sum = 0;

        for (size_t i = 0; i < group->users.length; i++) {
                const RegistryUnit *unit = registry_unit(registry, picture_unit_name(group->users.items[i]));

                if (unit && registry_unit_is_complete(unit))
                        sum += siphash24(unit->hash, strlen(unit->hash),
                                         (SipKey){siphash24(unit->name, strlen(unit->name), (SipKey){0}), 0});
        }
        return sum & INT64_MAX; /* JSON's numbers have a sign */
}

static const json_t *find_report(const Registry *registry, const char *kind, const CopyGroup *group,
                                 const char *machine) {
        _cleanup_free_ char *key = registry_group_key(kind, group);
        const RegistryNote *note = key ? registry_note(registry_jobs(registry), machine, key) : NULL;

        return note ? note->json : NULL;
}

int registry_check_images(const Registry *registry, const CopyGroup *group, const char *machine, Error *why) {
        const RegistryMachine *holder = registry_machine(registry, machine);
        const char *name = holder ? registry_hostname(registry, holder) : "";
        const json_t *report = find_report(registry, REGISTRY_JOB_IMAGES, group, machine);

        if (!*name)
                name = machine;
        if (!report || json_amount(report, "units") != registry_digest_units(registry, group))
                return error_set(why, -EAGAIN, "%s has not yet reported that it has the images", name);
        if (*json_text(report, "image"))
                return error_set(why, -EAGAIN, "%s lacks the image %s: %s", name, json_text(report, "image"),
                                 json_text(report, "problem"));
        if (*json_text(report, "problem"))
                return error_set(why, -EAGAIN, "%s cannot check its images: %s", name, json_text(report, "problem"));
        return 0;
}

const char *registry_holder_slowness(const Registry *registry, const CopyGroup *group, const RegistryNote *copy) {
        const char *problem = json_text(find_report(registry, REGISTRY_JOB_READY, group, copy->machine), "problem");

        return *problem ? problem : NULL;
}
