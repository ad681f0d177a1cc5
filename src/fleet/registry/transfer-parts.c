/* Plans a rewind or a recovery of instances that hold the same data: the copy and the machine of each one's part. */
#include <errno.h>
#include <stdio.h>

#include "base/json.h"
#include "base/shell-word.h"
#include "fleet/registry/same-data.h"
#include "fleet/schedule/homes.h"

typedef struct Planning {
        const Registry *registry;
        const Picture *picture;
        const TransferOrder *order;
        Replicas replicas;
        const RegistryNote *copy; /* that the order means */
        StringList taken;         /* the machines that have a part */
        Error *error;
} Planning;

static void planning_deinit(Planning *planning) {
        replicas_deinit(&planning->replicas);
        string_list_deinit(&planning->taken);
}

/* ---- copies ---- */

static int find_copy(Planning *planning) {
        const TransferOrder *order = planning->order;

        if (*order->copy)
                planning->copy = registry_find_copy(planning->registry, order->copy);
        else if (order->kind == TRANSFER_RECOVER)
                planning->copy = replicas_best_copy(planning->registry, planning->replicas.pattern);
        else
                return error_set(planning->error, -ENOENT, "the order for %s names no copy", order->name);
        if (!planning->copy && *order->copy)
                return error_set(planning->error, -ENOENT, "there is no copy %s", order->copy);
        if (!planning->copy)
                return error_set(planning->error, -ENOENT, "there is no copy of volume %s", order->name);
        if (!replicas_name_in(&planning->copy->manifest, planning->replicas.pattern))
                return error_set(planning->error, -ENOENT, "copy %s does not have volume %s", order->copy, order->name);
        return 0;
}

/* What one transfer has replaced lies in a copy for each instance. To undo that transfer, each gets its own back. */
static const RegistryNote *copy_for(const Planning *planning, const Replica *replica) {
        const CopyManifest *meant = &planning->copy->manifest;

        if (json_object_get(meant->volumes, replica->volume))
                return planning->copy;
        map_foreach (registry_copies(planning->registry), entry) {
                const RegistryNote *copy = entry->value;

                if (json_object_get(copy->manifest.volumes, replica->volume) &&
                    copy_ids_are_siblings(copy->name, meant->id))
                        return copy;
        }
        return planning->copy;
}

/* ---- machines ---- */

/* The machine that the instance is bound to get. NULL: it needs a new one. */
static const char *find_fixed_place(const Planning *planning, const Replica *replica) {
        const char *home = picture_home(planning->picture, replica->volume);
        const RegistryMachine *machine = home ? registry_machine(planning->registry, home) : NULL;

        if (*planning->order->machine && str_equals(replica->volume, planning->order->name))
                return planning->order->machine;
        if (*json_text(planning->order->homes, replica->volume))
                return json_text(planning->order->homes, replica->volume);
        return machine && machine->present ? machine->id : NULL;
}

/* A rewind passes over no machine that may come back, and a recovery over no instance that has the data. */
static int check_replica(const Planning *planning, const Replica *replica) {
        const Registry *registry = planning->registry;
        const char *home = picture_home(planning->picture, replica->volume);
        const RegistryMachine *machine = home ? registry_machine(registry, home) : NULL;
        const ShellWord name = shell_word(planning->order->name);

        if (planning->order->kind == TRANSFER_RECOVER && replica->home)
                return error_set(planning->error, -EINVAL,
                                 "%s still has this data, in %s. \"faering status\" says how to replace a lost "
                                 "instance, and \"faering volume rewind %s --to latest\" takes all back to a copy",
                                 registry_hostname(registry, machine), replica->volume, name.text);
        if (planning->order->kind == TRANSFER_REWIND && machine && machine->listed && !machine->present)
                return error_set(planning->error, -EINVAL,
                                 "all instances must go back together, and %s has %s but is away. Bring that machine "
                                 "back, or remove it and add another",
                                 registry_hostname(registry, machine), replica->volume);
        return 0;
}

/* The least comes first: a machine of its own, then the one that has the copy, then the one with the fewest units. */
static size_t rank_place(const Planning *planning, const char *id) {
        const PictureMachine *machine = picture_machine(planning->picture, id);
        const size_t load = str_equals(id, planning->copy->machine) ? 0 : 1 + picture_machine_load(machine);

        return string_list_contains(&planning->taken, id) ? SIZE_MAX / 2 + load : load;
}

static bool is_better_place(const Planning *planning, const char *id, const char *other) {
        if (rank_place(planning, id) != rank_place(planning, other))
                return rank_place(planning, id) < rank_place(planning, other);
        return strcmp(id, other) < 0;
}

/* The scheduler does not know of the other parts yet, so an instance that has any conflicts is kept from their machines. */
static int choose_place(Planning *planning, const Replica *replica, const char **ret) {
        const UnitRequirements *asks = replica->unit->requirements;
        const char *best = NULL;

        map_foreach (registry_machines(planning->registry), entry) {
                const RegistryMachine *machine = entry->value;

                if (!machine->present || machine->record.only_votes || !picture_machine(planning->picture, machine->id))
                        continue;
                if (asks->conflicts.length > 0 && string_list_contains(&planning->taken, machine->id))
                        continue;
                if (best && !is_better_place(planning, machine->id, best))
                        continue;
                if (picture_could_take(planning->picture, replica->unit, machine->id))
                        best = machine->id;
        }
        if (!best)
                return error_set(planning->error, -EINVAL,
                                 "all %zu instances must get the data together, and no machine is left on which %s "
                                 "could run. Add one that fits, and repeat the command",
                                 planning->replicas.length, picture_unit_name(replica->unit));
        *ret = best;
        return string_list_add(&planning->taken, best);
}

/* ---- parts ---- */

/* `part` has empty `volumes` and `sources`. Its texts are borrowed from the mirror. */
static int fill_part(Planning *planning, const Replica *replica, Transfer *part) {
        const UnitRequirements *asks = replica->unit->requirements;
        const RegistryNote *copy = copy_for(planning, replica);

        part->from = copy->machine;
        part->copy = copy->name;
        for (size_t i = 0; i < asks->same_data.length; i++) {
                const char *source = replicas_name_in(&copy->manifest, asks->same_data.items[i]);
                const char *name = asks->volumes.items[i];

                if (!source || (planning->order->only && !str_equals(name, replica->volume)))
                        continue;
                if (json_object_set_new(part->volumes, name, json_object()) < 0 ||
                    json_object_set_new(part->sources, name, json_string(source)) < 0)
                        return -ENOMEM;
        }
        part->to = find_fixed_place(planning, replica);
        return part->to ? 0 : choose_place(planning, replica, &part->to);
}

static int add_follower(Planning *planning, const Replica *replica, Transfer *lead) {
        json_auto_t *volumes = json_object(), *sources = json_object();
        _cleanup_buffer_ Buffer text = BUFFER_INIT;
        Transfer part = *lead;
        char id[COPY_ID_SIZE];
        int r;

        if (!volumes || !sources)
                return -ENOMEM;
        (void)snprintf(id, sizeof(id), "%.30s-%zu", lead->id, json_array_size(lead->parts) + 2);
        part.id = id;
        part.volumes = volumes;
        part.sources = sources;
        part.parts = NULL;
        r = fill_part(planning, replica, &part);
        if (r < 0)
                return r;
        if (transfer_write(&part, &text) < 0)
                return -ENOMEM;
        if (json_array_append_new(lead->parts, json_loadb(buffer_data(&text), buffer_length(&text), 0, NULL)) < 0)
                return -ENOMEM;
        return 0;
}

static int check_releases(const Planning *planning) {
        map_foreach (registry_machines(planning->registry), entry) {
                const RegistryMachine *machine = entry->value;

                if (machine->present && machine->record.applications < APPLICATIONS_SAME_DATA)
                        return error_set(planning->error, -EINVAL,
                                         "%s runs a release that cannot take all instances back together. Upgrade it "
                                         "first",
                                         registry_hostname(planning->registry, machine));
        }
        return 0;
}

int registry_plan_parts(const Registry *registry, const Picture *picture, const TransferOrder *order, Transfer *lead,
                        Error *error) {
        _cleanup_(planning_deinit) Planning planning = {registry, picture, order, .error = error};
        const Replica *named;
        int r;

        if (replicas_find(registry, picture, order->name, &planning.replicas) < 0)
                return -ENOMEM;
        r = check_releases(&planning);
        if (r < 0)
                return r;
        replicas_foreach (&planning.replicas, replica) {
                const char *place = find_fixed_place(&planning, replica);

                r = check_replica(&planning, replica) ?: registry_check_takes_data(registry, place ?: "", error);
                if (r < 0)
                        return r;
                if (place && string_list_add(&planning.taken, place) < 0)
                        return -ENOMEM;
        }
        r = find_copy(&planning);
        if (r < 0)
                return r;

        named = replicas_of_volume(&planning.replicas, order->name);
        lead->lead = lead->id;
        r = fill_part(&planning, named, lead);
        replicas_foreach (&planning.replicas, replica)
                if (r == 0 && replica != named)
                        r = add_follower(&planning, replica, lead);
        return r;
}
