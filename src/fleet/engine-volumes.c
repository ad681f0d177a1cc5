/*
 * The engine's part of volumes: it opens a record for each volume that a wanted unit names, and carries out the
 * verdicts of fleet/volume/judge.c. Units are placed by the next pass, which sees the records in the mirror.
 *
 * One pass chooses a home for one group only. The next choice then sees that group's units on their machine, so
 * Conflicts= and Spread= hold between new volumes, too. A wrong home would be for good.
 */
#include <errno.h>

#include "fleet/engine-internal.h"
#include "fleet/registry/pairs.h"
#include "fleet/registry/volumes.h"
#include "fleet/schedule/homes.h"
#include "fleet/volume/describe.h"

enum { TENDED, TENDED_A_GROUP };

static int write_record(Engine *engine, const VolumeCase *volume, const VolumeRecord *next) {
        static const char *const phrases[] = {
                [VOLUME_CREATING] = "starts empty on",
                [VOLUME_ADOPTING] = "has data on",
                [VOLUME_SETTLED] = "is ready on",
                [VOLUME_DISPUTED] = "has later data elsewhere, so its units stop on",
        };
        _cleanup_buffer_ Buffer text = BUFFER_INIT;

        (void)buffer_printf(&text, "volume %s %s machine ", volume->name, phrases[next->state] ?: "");
        volume_describe_machine(volume, next->machine, &text);
        if (buffer_string(&text) && *next->machine)
                engine->events->note(engine->userdata, buffer_string(&text));
        return engine_count_write(engine,
                                  registry_put_volume(engine->registry, volume->name, next, engine_step_done, engine));
}

/* ---- a first home ---- */

/* The volumes of a group that are to start empty. */
typedef struct Newcomers {
        VolumeCase *cases;
        size_t length;
} Newcomers;

static void newcomers_deinit(Newcomers *newcomers) {
        for (size_t i = 0; i < newcomers->length; i++)
                volume_case_deinit(&newcomers->cases[i]);
        free(newcomers->cases);
}

/* Old data rules a machine out. An empty directory speaks for it: somebody has prepared that, perhaps on a disk. */
static int rank_machine(void *userdata, const PictureMachine *machine) {
        const Newcomers *newcomers = userdata;
        int rank = 0;

        for (size_t i = 0; i < newcomers->length; i++) {
                const VolumeWitness *witness = volume_witness(&newcomers->cases[i], machine->id);

                if (!witness || !volume_witness_is_heard(witness) || witness->found.content == VOLUME_DATA)
                        return -1;
                rank += witness->found.content == VOLUME_EMPTY;
        }
        return rank;
}

/* Sorts the group's volumes. *ret_home: the home of the nearest that has one. 1: one of them is not decided yet, and
 * its data may turn up on any machine. */
static int find_newcomers(const Engine *engine, const Picture *picture, const VolumeGroup *group, Newcomers *newcomers,
                          const char **ret_home) {
        newcomers->cases = calloc(group->volumes.length + 1, sizeof(*newcomers->cases));
        if (!newcomers->cases)
                return -ENOMEM;
        for (size_t i = 0; i < group->volumes.length; i++) {
                const RegistryVolume *volume = registry_volume(engine->registry, group->volumes.items[i]);
                const char *home = picture_home(picture, group->volumes.items[i]);

                *ret_home = *ret_home ?: home;
                if (home)
                        continue;
                if (!volume || registry_pair_of(engine->registry, volume->name))
                        return 1;
                if (registry_volume_case(engine->registry, volume, &newcomers->cases[newcomers->length]) < 0)
                        return -ENOMEM;
                if (volume_judge(&newcomers->cases[newcomers->length++]).kind != VERDICT_CREATE)
                        return 1;
        }
        return 0;
}

/* `tried`: the volumes of the groups that this pass has looked at. Their answer would be the same again. */
static int give_home(Engine *engine, const Picture *picture, const char *name, Map *tried) {
        _cleanup_volume_group_ VolumeGroup group = {0};
        _cleanup_(newcomers_deinit) Newcomers newcomers = {0};
        const PictureMachine *machine;
        const char *home = NULL;
        int r = schedule_group_volumes(picture, name, &group);

        if (r < 0 || group.users.length == 0)
                return r;
        for (size_t i = 0; i < group.volumes.length; i++) {
                const RegistryVolume *volume = registry_volume(engine->registry, group.volumes.items[i]);

                if (volume && map_put(tried, slice_from(volume->name), volume->name, NULL) < 0)
                        return -ENOMEM;
        }
        r = find_newcomers(engine, picture, &group, &newcomers, &home);
        if (r != 0)
                return min_of(r, 0);
        machine =
                home ? picture_machine(picture, home) : schedule_choose_home(picture, &group, rank_machine, &newcomers);
        if (!machine || rank_machine(&newcomers, machine) < 0)
                return TENDED;
        for (size_t i = 0; i < newcomers.length; i++) {
                VolumeRecord next = volume_judge(&newcomers.cases[i]).next;

                next.machine = machine->id;
                r = write_record(engine, &newcomers.cases[i], &next);
                if (r < 0)
                        return r;
        }
        return TENDED_A_GROUP;
}

/* ---- a pass ---- */

/* The record of a pair decides where its volumes are. They still settle only when the former home has fallen silent. */
static VolumeVerdict judge_mirrored(const VolumeCase *volume, const PairRecord *pair) {
        const bool has_home = pair->state == PAIR_ALONE || pair->state == PAIR_PAIRED;
        const uint64_t generation = pair_volume_generation(pair, pair_volumes_find(&pair->volumes, volume->name));

        if (!has_home || !str_equals(pair->epoch, volume->epoch))
                return (VolumeVerdict){.kind = VERDICT_ASKING};
        if (volume->record->state != VOLUME_NEWER && volume->record->generation < generation)
                return (VolumeVerdict){VERDICT_WRITE, {VOLUME_ADOPTING, pair->home.machine, generation, volume->epoch}};
        return volume_home(volume->record, volume->epoch) ? volume_judge(volume)
                                                          : (VolumeVerdict){.kind = VERDICT_ASKING};
}

static int tend_volume(Engine *engine, const Picture *picture, const RegistryVolume *known, bool may_choose,
                       Map *tried) {
        const RegistryPair *pair = registry_pair_of(engine->registry, known->name);
        _cleanup_volume_case_ VolumeCase volume = {0};
        VolumeVerdict verdict;

        if (registry_volume_case(engine->registry, known, &volume) < 0)
                return -ENOMEM;
        verdict = pair ? judge_mirrored(&volume, &pair->record) : volume_judge(&volume);
        if (verdict.kind == VERDICT_WRITE)
                return write_record(engine, &volume, &verdict.next);
        if (verdict.kind != VERDICT_CREATE || !may_choose || map_get(tried, slice_from(known->name)))
                return TENDED;
        return give_home(engine, picture, known->name, tried);
}

/* No unit wants the volume, and it has no home. The generation of an earlier removal must stay. */
static int close_record(Engine *engine, const RegistryVolume *volume) {
        const VolumeRecord removed = {VOLUME_REMOVED, "", volume->record.generation, volume->record.epoch};

        if (volume->record.state == VOLUME_REMOVED)
                return 0;
        return engine_count_write(
                engine,
                removed.generation > 0
                        ? registry_put_volume(engine->registry, volume->name, &removed, engine_step_done, engine)
                        : registry_drop_volume(engine->registry, volume, engine_step_done, engine));
}

/* Puts the volumes of wanted units into `wanted`, and opens the records that are missing. */
static int open_records(Engine *engine, const Picture *picture, Map *wanted) {
        const VolumeRecord record = {.state = VOLUME_OPEN, .machine = "", .epoch = registry_epoch(engine->registry)};

        for (size_t i = 0; i < picture->with_volumes.length; i++) {
                const PictureUnit *unit = picture->with_volumes.items[i];
                const StringList *names = &unit->requirements->volumes;

                for (size_t k = 0; schedule_wants_volumes(picture, unit) && k < names->length; k++) {
                        char *name = names->items[k];
                        void *before;

                        if (map_put(wanted, slice_from(name), name, &before) < 0)
                                return -ENOMEM;
                        if (before || registry_volume(engine->registry, name) || volume_name_check(name, NULL) < 0 ||
                            engine->writing >= WRITES_AT_ONCE)
                                continue;
                        if (engine_count_write(engine, registry_put_volume(engine->registry, name, &record,
                                                                           engine_step_done, engine)) < 0)
                                return -ENOMEM;
                }
        }
        return 0;
}

/* An older release stores a unit file as it gets it. */
static int guard_texts(Engine *engine, const Picture *picture) {
        for (size_t i = 0; i < picture->with_volumes.length && engine->writing < WRITES_AT_ONCE; i++) {
                const RegistryUnit *unit =
                        registry_unit(engine->registry, picture_unit_name(picture->with_volumes.items[i]));

                if (unit && registry_unit_is_complete(unit) && !registry_text_is_guarded(unit) &&
                    engine_count_write(engine, registry_put_text(engine->registry, unit->hash, unit->text,
                                                                 engine_step_done, engine)) < 0)
                        return -ENOMEM;
        }
        return 0;
}

/* 1: it is being written. It comes before any record, so that a backup never has a home that its census lacks. */
static int update_census(Engine *engine) {
        _cleanup_census_ Census census = {0};
        int r = registry_take_census(engine->registry, &census);

        if (r <= 0)
                return r;
        r = engine_count_write(engine, registry_put_census(engine->registry, &census, engine_step_done, engine));
        return r < 0 ? r : 1;
}

bool engine_has_volumes(const Engine *engine) {
        const PictureUnits *units = &engine->cluster->picture.with_volumes;

        for (size_t i = 0; i < units->length; i++)
                if (schedule_wants_volumes(&engine->cluster->picture, units->items[i]))
                        return true;
        return registry_volumes(engine->registry)->length > 0;
}

int engine_tend_volumes(Engine *engine, const Picture *picture) {
        bool changed = engine->volume_changes != registry_volume_changes(engine->registry), may_choose = true;
        _cleanup_map_ Map wanted = {0}, tried = {0};
        size_t writing = engine->writing;
        int r;

        if (!engine_has_volumes(engine))
                return 0;
        r = changed ? update_census(engine) : 0;
        if (r != 0)
                return min_of(r, 0);
        if (open_records(engine, picture, &wanted) < 0 || guard_texts(engine, picture) < 0)
                return -ENOMEM;
        map_foreach (registry_volumes(engine->registry), entry) {
                const RegistryVolume *volume = entry->value;

                if (engine->writing >= WRITES_AT_ONCE)
                        return 0; /* these writes bring the next pass */
                if ((volume->record.state == VOLUME_OPEN || volume->record.state == VOLUME_REMOVED) &&
                    !map_get(&wanted, slice_from(volume->name)))
                        r = close_record(engine, volume);
                else if (changed || volume->record.state != VOLUME_SETTLED)
                        r = tend_volume(engine, picture, volume, may_choose, &tried);
                if (r < 0)
                        return r;
                may_choose = may_choose && r != TENDED_A_GROUP;
        }
        if (engine->writing == writing) /* a write may fail, and is then decided again */
                engine->volume_changes = registry_volume_changes(engine->registry);
        return 0;
}
