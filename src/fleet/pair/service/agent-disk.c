/*
 * Stands between the agent and its disks. A mirror can freeze at any moment, so the daemon never touches its mounts: such a
 * volume has its mark here for as long as this machine is its home and shows it.
 */
#include <errno.h>

#include "fleet/pair/service/internal.h"
#include "fleet/registry/volumes.h"

static const Pair *find_pair(const Pairing *pairing, const RegistryPair *known) {
        return map_get(&pairing->pairs, slice_from(known->name));
}

/* Whether a job is about to change this machine's volumes. */
static bool is_arranging(const Pairing *pairing) {
        map_foreach (registry_pairs(pairing->registry), entry) {
                const RegistryPair *known = entry->value;
                const Pair *pair = find_pair(pairing, known);

                if (pair && (pair->device.since > 0 || pair->device.has_arrivals) &&
                    pair->device.progress.switched <= known->record.switched && !*pair->problem.text)
                        return true;
        }
        return false;
}

/* One that has just left a pair is not reported as missing. */
static int look_at_plain(const Pairing *pairing, const char *name, VolumeFinding *ret, Error *error) {
        const RegistryVolume *volume = registry_volume(pairing->registry, name);
        const int r = pairing->config.disk->ops->look(pairing->config.disk, name, ret, error);

        if (r == -EXDEV || (volume && volume->record.state == VOLUME_ARRIVING))
                return is_arranging(pairing) ? -EAGAIN : r;
        return r;
}

static int look(VolumeDisk *disk, const char *name, VolumeFinding *ret, Error *error) {
        const Pairing *pairing = container_of(disk, Pairing, disk);
        const RegistryPair *known = registry_pair_of(pairing->registry, name);
        const RegistryVolume *volume = registry_volume(pairing->registry, name);
        const Pair *pair = known ? find_pair(pairing, known) : NULL;
        VolumeFinding found = {.seen = volume ? volume->record.generation : 0};
        const PairRecord *record;
        const PairMember *self;

        if (!known)
                return look_at_plain(pairing, name, ret, error);
        record = &known->record;
        if (!pair_record_is_readable(record))
                return error_set(error, -EPROTONOSUPPORT, "%s the record of its mirror %s",
                                 record->state == PAIR_NEWER ? "a later release wrote" : "something has damaged",
                                 known->name);
        if (!pair)
                return -EAGAIN;
        if (!pair->device.has_files)
                return look_at_plain(pairing, name, ret, error);
        self = pair_record_member(record, pairing->config.machine);
        if (self == &record->home && pair->device.mounted == record->generation) {
                const PairVolume *entry = pair_volumes_find(&record->volumes, name);

                if (entry->folder >= pair->device.progress.switched && !*pair->problem.text)
                        return -EAGAIN;
                if (entry->folder < pair->device.progress.switched)
                        found.mark = pair_volume_generation(record, entry);
        }
        if (found.mark > 0 || !self)
                found.content = VOLUME_DATA;
        *ret = found;
        return 0;
}

/* Old plain data on a third machine may lose its mark. */
static int mark(VolumeDisk *disk, const char *name, uint64_t generation, Error *error) {
        const Pairing *pairing = container_of(disk, Pairing, disk);
        const RegistryPair *known = registry_pair_of(pairing->registry, name);
        const Pair *pair = known ? find_pair(pairing, known) : NULL;

        if (known && (generation > 0 || !pair || pair->device.has_files))
                return error_set(error, -EBUSY, "it is mirrored, so its mirror decides where its data is");
        return pairing->config.disk->ops->mark(pairing->config.disk, name, generation, error);
}

static int remember(VolumeDisk *disk, const char *name, uint64_t generation, Error *error) {
        const Pairing *pairing = container_of(disk, Pairing, disk);

        return pairing->config.disk->ops->remember(pairing->config.disk, name, generation, error);
}

const VolumeDiskOps pairing_disk_ops = {.look = look, .mark = mark, .remember = remember};
