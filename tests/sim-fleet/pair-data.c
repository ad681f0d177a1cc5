/*
 * Where the volumes' data is while it goes into a mirror and out again: what volumes.c of faering-mirror does, and the
 * folders in the file system. That those are replicated is left to the model of DRBD. What must hold:
 *
 *  - The database always finds its last write, unless a rewind or a recovery has given it a copy.
 *  - No old data is deleted before the database has written to the new.
 */
#include <assert.h>

#include "pairs.h"

static PairPlace *place_of(const Machine *machine) {
        return &machine->world->pairs->places[machine->index];
}

static FakeDirectory *directory_of(Machine *machine, size_t volume) {
        return fake_volume_directory(&machine->disk, group_volumes[volume]);
}

static size_t index_of(const char *volume) {
        return str_equals(volume, group_volumes[0]) ? 0 : 1;
}

static PairFolder *find_folder(PairWorld *pairs, uint64_t number) {
        for (size_t i = 0; i < PAIR_FOLDERS_MAX; i++)
                if (pairs->folders[i].number == number)
                        return &pairs->folders[i];
        return NULL;
}

/* ---- for faering-copy ---- */

bool pairs_is_noted(const Machine *machine, const char *volume) {
        return machine->world->pairs && place_of(machine)->is_noted[index_of(volume)];
}

bool pairs_is_written_to(const Machine *machine) {
        const Side *side = pairs_side(machine);

        return side && side->has_user && side->node->write_state != DRBD_WRITE_NONE;
}

FakeDirectory *pairs_receiving_place(Machine *machine, const json_t *job, const char *volume) {
        const json_t *into = json_object_get(job, "into");
        const Side *side = pairs_side(machine);
        PairFolder *folder;

        if (json_flag(into, "leaves"))
                return &place_of(machine)->arrivals[index_of(volume)];
        if (!side || side->shown == 0 || side->node->state.is_frozen)
                return NULL;
        folder = find_folder(machine->world->pairs, json_amount(job, "generation"))
                         ?: find_folder(machine->world->pairs, 0);
        assert(folder);
        folder->number = json_amount(job, "generation");
        return &folder->volumes[index_of(volume)];
}

/* ---- acts ---- */

bool place_has_arrivals(const Machine *machine) {
        return place_of(machine)->arrivals[0].incoming > 0 || place_of(machine)->arrivals[1].incoming > 0;
}

static void release(Machine *machine, const PairRecord *record, size_t volume) {
        PairPlace *place = place_of(machine);
        FakeDirectory *arrival = &place->arrivals[volume];

        if (place->is_noted[volume])
                *directory_of(machine, volume) = (FakeDirectory){0};
        place->is_noted[volume] = false;
        place->shown[volume] = 0;
        if (!arrival->whole || arrival->incoming > record->switched ||
            pair_volumes_find(&record->volumes, group_volumes[volume]))
                return;
        *directory_of(machine, volume) = *arrival;
        *arrival = (FakeDirectory){0};
}

bool place_arrange(Machine *machine, const PairRecord *record, bool is_mounted) {
        PairPlace *place = place_of(machine);

        for (size_t i = 0; i < GROUP_VOLUMES; i++) {
                const PairVolume *volume = pair_volumes_find(&record->volumes, group_volumes[i]);
                const PairFolder *folder = volume ? find_folder(machine->world->pairs, volume->folder) : NULL;

                if (!volume || !pair_record_member(record, machine->id)) {
                        release(machine, record, i);
                        continue;
                }
                if (!place->is_noted[i]) {
                        place->plain[i] = *directory_of(machine, i);
                        *directory_of(machine, i) = (FakeDirectory){.content = VOLUME_EMPTY};
                }
                place->is_noted[i] = true;
                if (!is_mounted)
                        continue;
                if (!folder || !folder->volumes[i].whole)
                        return false;
                place->shown[i] = volume->folder;
                *directory_of(machine, i) = (FakeDirectory){.content = VOLUME_DATA,
                                                            .mark = pair_volume_generation(record, volume),
                                                            .data = folder->volumes[i].data};
        }
        place->progress.switched = record->switched + 1;
        return true;
}

void place_hide(Machine *machine) {
        for (size_t i = 0; i < GROUP_VOLUMES; i++) {
                if (place_of(machine)->is_noted[i])
                        *directory_of(machine, i) = (FakeDirectory){.content = VOLUME_EMPTY};
                place_of(machine)->shown[i] = 0;
        }
}

void place_check_deletion(const Machine *machine, uint64_t switched, const char *what) {
        if (machine->world->pairs->written_on < switched)
                world_violate(machine->world, "%.4s deletes %s before the database has written to the new data",
                              machine->id, what);
}

void place_sweep(Machine *machine, const PairRecord *record, bool is_mounted) {
        PairPlace *place = place_of(machine);

        if (record->swept != record->switched)
                return;
        for (size_t i = 0; i < GROUP_VOLUMES; i++) {
                const PairVolume *volume = pair_volumes_find(&record->volumes, group_volumes[i]);

                if (!volume || volume->replaced == 0 || place->plain[i].mark != volume->replaced)
                        continue;
                place_check_deletion(machine, volume->folder, "the plain data");
                place->plain[i] = (FakeDirectory){0};
        }
        for (size_t i = 0; is_mounted && i < record->obsolete.length; i++) {
                PairFolder *folder = find_folder(machine->world->pairs, record->obsolete.items[i].folder);

                if (folder)
                        folder->volumes[index_of(record->obsolete.items[i].name)] = (FakeDirectory){0};
        }
        place->progress.swept = record->swept + 1;
}

/* ---- the database ---- */

static bool has_come_from_a_copy(const World *world, uint64_t mark) {
        map_foreach (registry_transfers(world->seen), entry) {
                const Transfer *transfer = &((const RegistryTransfer *)entry->value)->record;

                if ((transfer->kind == TRANSFER_REWIND || transfer->kind == TRANSFER_RECOVER) &&
                    !transfer_has_failed(transfer) && transfer->generation > world->pairs->written_on &&
                    transfer->generation <= mark)
                        return true;
        }
        return false;
}

/* A home that was cut off may write on to data that a recovery has replaced. Nobody hears it. */
void place_write(Machine *machine) {
        PairWorld *pairs = machine->world->pairs;
        const uint64_t mark = min_of(directory_of(machine, 0)->mark, directory_of(machine, 1)->mark);

        if (mark == 0 || mark < pairs->written_on)
                return;
        for (size_t i = 0; pairs->stamp > 0 && i < GROUP_VOLUMES; i++)
                if (directory_of(machine, i)->data != pairs->stamp && !has_come_from_a_copy(machine->world, mark))
                        world_violate(machine->world, "%s on %.4s lacks the last write", group_volumes[i], machine->id);
        pairs->written_on = mark;
        pairs->written_at = machine->world->now;
        pairs->stamp++;
        for (size_t i = 0; i < GROUP_VOLUMES; i++) {
                directory_of(machine, i)->content = VOLUME_DATA;
                directory_of(machine, i)->data = pairs->stamp;
                if (place_of(machine)->shown[i] > 0)
                        find_folder(pairs, place_of(machine)->shown[i])->volumes[i].data = pairs->stamp;
        }
}
