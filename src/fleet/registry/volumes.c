/*
 * Reads the mirror for the judge, and writes the keys of volumes.
 *
 * Which machines may have data? The directory machines/ID outlives the machine's registration, in every release and in
 * etcd itself, until somebody removes the machine. A restore drops these directories, so the census repeats them. A
 * machine that the census had in this epoch and that has no directory was removed. One from an earlier epoch has not
 * joined again.
 */
#include "fleet/registry/volumes.h"

#include <errno.h>

#include "base/fleet-keys.h"
#include "fleet/registry/copies.h"
#include "fleet/registry/internal.h"
#include "fleet/registry/pairs.h"

const Map *registry_volumes(const Registry *registry) {
        return &registry->volumes;
}

const RegistryVolume *registry_volume(const Registry *registry, const char *name) {
        return map_get(&registry->volumes, slice_from(name));
}

const char *registry_epoch(const Registry *registry) {
        return registry->epoch ?: "";
}

uint64_t registry_volume_changes(const Registry *registry) {
        return registry->volume_changes;
}

bool registry_text_is_guarded(const RegistryUnit *unit) {
        return unit->shared && unit->shared->guarded;
}

/* ---- who may have data ---- */

static bool has_not_joined_again(const Registry *registry, const CensusEntry *entry) {
        const RegistryMachine *machine = registry_machine(registry, entry->id);

        return !(machine && machine->listed) && !str_equals(entry->epoch, registry_epoch(registry));
}

static bool census_is_incomplete(const Registry *registry) {
        return registry->census_index ? registry->census.incomplete : *registry_epoch(registry) != '\0';
}

const char *registry_hostname(const Registry *registry, const RegistryMachine *machine) {
        const CensusEntry *entry = census_find(&registry->census, machine->id);

        return machine->record.hostname ?: entry ? entry->hostname : "";
}

/* A recovered store still has the keys of machines that will never return. Only a report shows that one was here since. */
static const char *epoch_of(const Registry *registry, const RegistryMachine *machine) {
        const CensusEntry *known = census_find(&registry->census, machine->id);

        if (!known || str_equals(known->epoch, registry_epoch(registry)))
                return registry_epoch(registry);
        map_foreach (&machine->reports, entry)
                if (str_equals(((const RegistryReport *)entry->value)->report.epoch, registry_epoch(registry)))
                        return registry_epoch(registry);
        return known->epoch;
}

static bool census_equals(const Census *a, const Census *b) {
        if (a->length != b->length)
                return false;
        for (size_t i = 0; i < a->length; i++)
                if (!str_equals(a->entries[i].id, b->entries[i].id) ||
                    !str_equals(a->entries[i].hostname, b->entries[i].hostname) ||
                    !str_equals(a->entries[i].epoch, b->entries[i].epoch))
                        return false;
        return true;
}

int registry_take_census(const Registry *registry, Census *ret) {
        _cleanup_census_ Census census = {.incomplete = census_is_incomplete(registry)};

        for (size_t i = 0; i < registry->census.length; i++) {
                const CensusEntry *entry = &registry->census.entries[i];

                if (has_not_joined_again(registry, entry) &&
                    census_put(&census, entry->id, entry->hostname, entry->epoch) < 0)
                        return -ENOMEM;
        }
        map_foreach (&registry->machines, entry) {
                const RegistryMachine *machine = entry->value;

                if (machine->listed && census_put(&census, machine->id, registry_hostname(registry, machine),
                                                  epoch_of(registry, machine)) < 0)
                        return -ENOMEM;
        }
        *ret = census;
        census = (Census){0};
        return !registry->census_index || !census_equals(ret, &registry->census);
}

/* ---- the case ---- */

const VolumeReport *registry_answer(const Registry *registry, const RegistryMachine *machine,
                                    const RegistryVolume *volume) {
        const RegistryReport *told = map_get(&machine->reports, slice_from(volume->name));

        if (!told || told->index < machine->registered || told->report.asked != volume->index ||
            !str_equals(told->report.epoch, registry_epoch(registry)))
                return NULL;
        return &told->report;
}

const VolumeFence *registry_fence(const Registry *registry, const RegistryVolume *volume) {
        const RegistryMachine *home =
                volume && volume->record.machine ? registry_machine(registry, volume->record.machine) : NULL;
        const RegistryReport *told = home ? map_get(&home->reports, slice_from(volume->name)) : NULL;

        if (!told || told->report.fence.ttl_sec == 0 || !str_equals(told->report.epoch, registry_epoch(registry)))
                return NULL;
        if (told->report.found.mark != volume->record.generation &&
            told->report.fence.generation != volume->record.generation)
                return NULL;
        return &told->report.fence;
}

/* A home loses its pulse before its leases end. A transfer waits for that, also one that a person has ordered. So does a
 * takeover, after which the former home is the partner. */
static bool may_still_answer(const Registry *registry, const RegistryMachine *machine, const RegistryVolume *volume) {
        const RegistryPair *pair = machine->has_key ? registry_pair_of(registry, volume->name) : NULL;

        if (pair && str_equals(pair->record.partner.machine, machine->id))
                return true;
        return machine->has_key && volume->record.state == VOLUME_HELD &&
               str_equals(volume->record.machine, machine->id) && registry_fence(registry, volume);
}

static VolumeWitness witness_of(const Registry *registry, const RegistryMachine *machine,
                                const RegistryVolume *volume) {
        VolumeWitness witness = {machine->id, registry_hostname(registry, machine), WITNESS_PENDING, {0}, ""};
        const VolumeReport *report = registry_answer(registry, machine, volume);

        if (!machine->present) {
                witness.status = may_still_answer(registry, machine, volume) ? WITNESS_PENDING : WITNESS_AWAY;
        } else if (!machine->record.applications) {
                witness.status = WITNESS_OLD;
        } else if (report) {
                witness.status = WITNESS_ANSWERED;
                witness.found = report->found;
                witness.problem = report->problem;
        }
        return witness;
}

static int compare_witnesses(const void *a, const void *b) {
        return strcmp(((const VolumeWitness *)a)->id, ((const VolumeWitness *)b)->id);
}

/* A search through all copies is too much for each volume that is well. */
static bool could_be_recovered(const Registry *registry, const VolumeCase *volume) {
        const VolumeWitness *home = volume_witness(volume, volume->record->machine ?: "");

        return (!home || home->found.mark != volume->record->generation) &&
               registry_best_copy(registry, volume->name, true);
}

int registry_volume_case(const Registry *registry, const RegistryVolume *volume, VolumeCase *ret) {
        VolumeWitness *witnesses = calloc(registry->machines.length + registry->census.length + 1, sizeof(*witnesses));
        size_t count = 0;

        if (!witnesses)
                return -ENOMEM;
        map_foreach (&registry->machines, entry)
                if (((const RegistryMachine *)entry->value)->listed)
                        witnesses[count++] = witness_of(registry, entry->value, volume);
        for (size_t i = 0; i < registry->census.length; i++) {
                const CensusEntry *entry = &registry->census.entries[i];

                if (has_not_joined_again(registry, entry))
                        witnesses[count++] = (VolumeWitness){entry->id, entry->hostname, WITNESS_AWAY, {0}, ""};
        }
        qsort(witnesses, count, sizeof(*witnesses), compare_witnesses);
        *ret = (VolumeCase){
                .name = volume->name,
                .record = &volume->record,
                .epoch = registry_epoch(registry),
                .witnesses = witnesses,
                .n_witnesses = count,
                .incomplete = census_is_incomplete(registry),
        };
        ret->has_copy = could_be_recovered(registry, ret);
        return 0;
}

/* ---- writes ---- */

/* The key of a volume in a directory below the prefix. NULL without memory. */
static char *key_in(const Registry *registry, const char *folder, const char *name) {
        _cleanup_free_ char *key = volume_key_from_name(name);

        return key && folder ? str_printf("%s%s/%s", registry->prefix, folder, key) : NULL;
}

/* `index` 0: the key must not exist. */
static StoreRequest swap(Buffer *value, uint64_t index) {
        return (StoreRequest){
                .verb = STORE_SET,
                .value = buffer_string(value),
                .prev_index = index,
                .exist = index ? STORE_EXIST_ANY : STORE_EXIST_MUST_NOT,
        };
}

int registry_put_volume(Registry *registry, const char *name, const VolumeRecord *record, RegistryDone done,
                        void *userdata) {
        const RegistryVolume *known = registry_volume(registry, name);
        _cleanup_buffer_ Buffer value = BUFFER_INIT;

        if ((registry_pair_of(registry, name) ? volume_record_write_mirrored : volume_record_write)(name, record,
                                                                                                    &value) < 0 ||
            !buffer_string(&value))
                return -ENOMEM;
        return registry_write_key(registry, key_in(registry, FLEET_VOLUMES_KEY, name),
                                  swap(&value, known ? known->index : 0), done, userdata);
}

int registry_drop_volume(Registry *registry, const RegistryVolume *volume, RegistryDone done, void *userdata) {
        return registry_write_key(registry, key_in(registry, FLEET_VOLUMES_KEY, volume->name),
                                  (StoreRequest){.verb = STORE_DELETE, .prev_index = volume->index}, done, userdata);
}

int registry_put_census(Registry *registry, const Census *census, RegistryDone done, void *userdata) {
        _cleanup_buffer_ Buffer value = BUFFER_INIT;

        if (census_write(census, &value) < 0 || !buffer_string(&value))
                return -ENOMEM;
        return registry_write_key(registry, str_printf("%s" REGISTRY_CENSUS_KEY, registry->prefix),
                                  swap(&value, registry->census_index), done, userdata);
}

int registry_put_report(Registry *registry, const char *machine, const char *name, const VolumeReport *report,
                        RegistryDone done, void *userdata) {
        _cleanup_free_ char *folder = str_printf("machines/%s/volumes", machine);
        _cleanup_buffer_ Buffer value = BUFFER_INIT;
        StoreRequest request = {.verb = STORE_DELETE};

        if (report) {
                if (volume_report_write(report, &value) < 0 || !buffer_string(&value))
                        return -ENOMEM;
                request = (StoreRequest){.verb = STORE_SET, .value = buffer_string(&value)};
        }
        return registry_write_key(registry, key_in(registry, folder, name), request, done, userdata);
}

int registry_forget_machine(Registry *registry, const char *id, RegistryDone done, void *userdata) {
        return registry_write_key(registry, str_printf("%smachines/%s", registry->prefix, id),
                                  (StoreRequest){.verb = STORE_DELETE, .recursive = true, .dir = true}, done, userdata);
}
