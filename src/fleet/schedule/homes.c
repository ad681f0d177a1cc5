/* The picture's table of homes, and the choice of a first one. Homes change seldom, so nothing here is indexed. */
#include "fleet/schedule/homes.h"

#include <errno.h>

#include "fleet/schedule/picture-internal.h"
#include "fleet/schedule/picture-touch.h"
#include "fleet/schedule/teams.h"
#include "fleet/unit/application-keys.h"

typedef struct PictureHome {
        char *volume, *machine_id;
} PictureHome;

static PictureHome *home_free(PictureHome *home) {
        if (!home)
                return NULL;
        free(home->volume);
        free(home->machine_id);
        free(home);
        return NULL;
}

CLEANUP_DEFINE(PictureHome, home_free)

const char *picture_home(const Picture *picture, const char *volume) {
        const PictureHome *home = map_get(&picture->homes, slice_from(volume));

        return home ? home->machine_id : NULL;
}

const char *picture_home_around(const Picture *picture, const char *path) {
        for (const char *end = path + strlen(path); end && end > path; end = memrchr(path, '/', (size_t)(end - path))) {
                const PictureHome *home = map_get(&picture->homes, (Slice){path, (size_t)(end - path)});

                if (home)
                        return home->machine_id;
        }
        return NULL;
}

int picture_set_home(Picture *picture, const char *volume, const char *machine_id) {
        _cleanup_(home_freep) PictureHome *home = NULL;

        if (str_equals(picture_home(picture, volume) ?: "", machine_id ?: ""))
                return 0;
        for (size_t i = 0; i < picture->with_volumes.length; i++)
                if (string_list_contains(&picture->with_volumes.items[i]->requirements->volumes, volume))
                        picture_touch_unit(picture, picture->with_volumes.items[i]);
        for (size_t i = 0; picture->with_paths > 0 && i < picture->units.length; i++)
                if (picture->units.items[i]->requirements->paths.length > 0)
                        picture_touch_unit(picture, picture->units.items[i]);
        home_free(map_remove(&picture->homes, slice_from(volume)));
        if (!machine_id)
                return 0;
        home = calloc(1, sizeof(*home));
        if (!home)
                return -ENOMEM;
        *home = (PictureHome){strdup(volume), strdup(machine_id)};
        if (!home->volume || !home->machine_id || map_put(&picture->homes, slice_from(home->volume), home, NULL) < 0)
                return -ENOMEM;
        home = NULL; /* the map has it */
        return 0;
}

int picture_copy_homes(const Picture *picture, Picture *to) {
        map_foreach (&picture->homes, entry) {
                const PictureHome *home = entry->value;

                if (picture_set_home(to, home->volume, home->machine_id) < 0)
                        return -ENOMEM;
        }
        return 0;
}

void picture_clear_homes(Picture *picture) {
        map_foreach (&picture->homes, entry)
                home_free(entry->value);
        map_deinit(&picture->homes);
}

const char *picture_volume_lacking(const Picture *picture, const PictureUnit *unit, const PictureMachine *machine) {
        const StringList *volumes = &unit->requirements->volumes;

        for (size_t i = 0; i < volumes->length; i++)
                if (!str_equals(picture_home(picture, volumes->items[i]) ?: "", machine->id))
                        return volumes->items[i];
        return NULL;
}

bool picture_has_volume_elsewhere(const Picture *picture, const PictureUnit *unit, const PictureMachine *machine) {
        const StringList *volumes = &unit->requirements->volumes;

        for (size_t i = 0; i < volumes->length; i++)
                if (!str_equals(picture_home(picture, volumes->items[i]) ?: machine->id, machine->id))
                        return true;
        return false;
}

bool schedule_is_tied(const Picture *picture, const PictureUnit *unit) {
        if (unit->requirements->volumes.length > 0)
                return !unit->requirements->global;
        if (unit->team && team_survey(picture, unit->team)->volume)
                return true;
        for (size_t i = 0; unit->requirements->peers.length > 0 && i < picture->with_volumes.length; i++)
                if (schedule_must_join(picture, unit, picture->with_volumes.items[i]))
                        return true;
        return false;
}

bool schedule_wants_volumes(const Picture *picture, const PictureUnit *unit) {
        const TeamSurvey *survey =
                unit->team && unit->desired == UNIT_INACTIVE ? team_survey(picture, unit->team) : NULL;

        return survey ? survey->wanted && !survey->place && !survey->home : unit->desired != UNIT_INACTIVE;
}

/* ---- groups ---- */

void volume_group_deinit(VolumeGroup *group) {
        string_list_deinit(&group->volumes);
        free(group->users.items);
        *group = (VolumeGroup){0};
}

static bool is_user(const VolumeGroup *group, const PictureUnit *unit) {
        for (size_t i = 0; i < group->users.length; i++)
                if (group->users.items[i] == unit)
                        return true;
        return false;
}

/* All members count as users. A team whose data is on several machines has no single home to offer. */
static int add_team(const Picture *picture, VolumeGroup *group, PictureTeam *team) {
        for (size_t i = 0; i < team->members.length; i++) {
                PictureUnit *unit = team->members.items[i];
                const StringList *own = &unit->requirements->volumes;

                if (picture_units_add(&group->users, unit) < 0)
                        return -ENOMEM;
                for (size_t k = 0; k < own->length; k++)
                        if ((schedule_wants_volumes(picture, unit) || picture_home(picture, own->items[k])) &&
                            !string_list_contains(&group->volumes, own->items[k]) &&
                            string_list_add(&group->volumes, own->items[k]) < 0)
                                return -ENOMEM;
        }
        return 0;
}

static int add_user(const Picture *picture, VolumeGroup *group, PictureUnit *unit) {
        if (unit->team && !team_survey(picture, unit->team)->stray)
                return add_team(picture, group, unit->team);
        return picture_units_add(&group->users, unit);
}

/* Adds what the unit brings into the group by way of one of its volumes. */
static int add_relations(const Picture *picture, VolumeGroup *group, PictureUnit *unit, const char *volume) {
        const StringList *own = &unit->requirements->volumes;
        bool uses = string_list_contains(own, volume);

        if (uses && !is_user(group, unit) && add_user(picture, group, unit) < 0)
                return -ENOMEM;
        for (size_t i = 0; i < own->length; i++) {
                bool related = uses || volume_contains(volume, own->items[i]) || volume_contains(own->items[i], volume);

                if (related && !string_list_contains(&group->volumes, own->items[i]) &&
                    string_list_add(&group->volumes, own->items[i]) < 0)
                        return -ENOMEM;
        }
        return 0;
}

int schedule_group_volumes(const Picture *picture, const char *volume, VolumeGroup *group) {
        if (string_list_add(&group->volumes, volume) < 0)
                return -ENOMEM;
        for (size_t i = 0; i < group->volumes.length && (i == 0 || group->users.length > 0); i++)
                for (size_t k = 0; k < picture->with_volumes.length; k++) {
                        PictureUnit *unit = picture->with_volumes.items[k];

                        if (schedule_wants_volumes(picture, unit) &&
                            add_relations(picture, group, unit, group->volumes.items[i]) < 0)
                                return -ENOMEM;
                }
        return 0;
}

/* ---- a first home ---- */

static bool has_room_for(const Picture *picture, const VolumeGroup *group, const PictureMachine *machine) {
        uint64_t memory = machine->memory_used, cpu = machine->cpu_used;

        for (size_t i = 0; i < group->users.length; i++) {
                const PictureUnit *unit = group->users.items[i];

                if (!schedule_could_host(picture, unit, machine))
                        return false;
                if (picture_occupies(unit, machine))
                        continue;
                memory += unit_resources_memory(&unit->resources, machine->memory);
                cpu += unit->resources.cpu;
        }
        return (machine->memory == 0 || memory <= max_of(machine->memory, machine->memory_used)) &&
               (machine->cpu == 0 || cpu <= max_of(machine->cpu, machine->cpu_used));
}

/* Whether CopyTo= names this machine and no other. As the home, it would have all copies beside the data. */
static bool is_only_holder(const VolumeGroup *group, const PictureMachine *machine) {
        size_t named = 0;

        for (size_t i = 0; i < group->users.length; i++) {
                const StringList *holders = &group->users.items[i]->requirements->copying.to;

                if (holders->length > 1 || !machine_names_admit(holders, machine->hostname ?: ""))
                        return false;
                named += holders->length;
        }
        return named > 0;
}

/* The wishes of Avoids= and Spread= come first, then a place for the copies, and then the load. */
static bool is_better_home(const VolumeGroup *group, const PictureMachine *a, const PictureMachine *b) {
        const PictureUnit *unit = group->users.items[0];
        const bool suit_alike = schedule_is_no_worse(unit, a, b) && schedule_is_no_worse(unit, b, a);

        if (suit_alike && is_only_holder(group, a) != is_only_holder(group, b))
                return is_only_holder(group, b);
        return schedule_prefers(unit, a, b);
}

const PictureMachine *schedule_choose_home(const Picture *picture, const VolumeGroup *group, HomeRank rank,
                                           void *userdata) {
        const PictureMachine *best = NULL;
        int best_rank = 0;

        for (size_t slot = 0; group->users.length > 0 && slot < picture->n_slots; slot++) {
                const PictureMachine *machine = picture->slots[slot];
                int own_rank;

                if (!machine || !has_room_for(picture, group, machine))
                        continue;
                own_rank = rank ? rank(userdata, machine) : 0;
                if (own_rank < best_rank || (best && own_rank == best_rank && !is_better_home(group, machine, best)))
                        continue;
                best = machine;
                best_rank = own_rank;
        }
        return best;
}
