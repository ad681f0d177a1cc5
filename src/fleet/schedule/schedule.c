#include "fleet/schedule/schedule.h"

#include <errno.h>

#include "fleet/schedule/homes.h"
#include "fleet/schedule/picture-touch.h"
#include "fleet/schedule/silence.h"

typedef enum Question {
        MAY_COME,
        MAY_STAY,   /* only what drives a unit away counts */
        MAY_SETTLE, /* as MAY_COME, if volumes without a home got this one */
} Question;

/* Whether all units of MachineOf= occupy the machine. */
static bool peers_are_here(const Picture *picture, const PictureUnit *unit, const PictureMachine *machine, Question question) {
        for (size_t i = 0; i < unit->requirements->peers.length; i++) {
                const PictureUnit *peer = picture_unit(picture, unit->requirements->peers.items[i]);

                if (question == MAY_SETTLE && peer && schedule_is_tied(picture, peer) && !picture_has_volume_elsewhere(picture, peer, machine))
                        continue; /* it may wait for the same volume */
                if (!peer || !picture_occupies(peer, machine))
                        return false;
        }
        return true;
}

static bool has_pattern(const PicturePatterns *list, const PicturePattern *pattern) {
        for (size_t i = 0; i < list->length; i++)
                if (list->items[i] == pattern)
                        return true;
        return false;
}

/* `here`: the unit is on the machine, and has been counted there. */
static bool conflicts_here(const PictureUnit *unit, const PictureMachine *machine, bool here) {
        for (size_t i = 0; i < unit->conflicts.length; i++) {
                const PicturePattern *pattern = unit->conflicts.items[i];
                uint32_t self = here && has_pattern(&unit->matched, pattern);

                if (pattern->counts[machine->slot].matching > self)
                        return true;
        }
        for (size_t i = 0; i < unit->matched.length; i++) {
                const PicturePattern *pattern = unit->matched.items[i];
                uint32_t self = here && has_pattern(&unit->conflicts, pattern);

                if (pattern->counts[machine->slot].conflicting > self)
                        return true;
        }
        return false;
}

/* The counters tell whether anyone there could; only then the occupants are looked through. */
static const PictureUnit *replacer_here(const Picture *picture, const PictureUnit *unit, const PictureMachine *machine) {
        bool any = false;

        for (size_t i = 0; i < unit->matched.length; i++)
                any = any || unit->matched.items[i]->counts[machine->slot].replacing > 0;
        for (size_t i = 0; any && i < machine->occupants.length; i++)
                if (schedule_replaces(picture, machine->occupants.items[i], unit))
                        return machine->occupants.items[i];
        return NULL;
}

/* The rest of a machine's memory or CPUs, the unit left aside. */
static uint64_t left_of(uint64_t all, uint64_t used, uint64_t own) {
        used -= min_of(own, used);
        return all > used ? all - used : 0;
}

uint64_t schedule_memory_left(const PictureUnit *unit, const PictureMachine *machine) {
        uint64_t own = unit_resources_memory(&unit->resources, machine->memory);

        return left_of(machine->memory, machine->memory_used, picture_occupies(unit, machine) ? own : 0);
}

uint64_t schedule_cpu_left(const PictureUnit *unit, const PictureMachine *machine) {
        return left_of(machine->cpu, machine->cpu_used, picture_occupies(unit, machine) ? unit->resources.cpu : 0);
}

/* Of a machine that does not tell what it has, all is taken to be enough. */
static bool memory_is_short(const PictureUnit *unit, const PictureMachine *machine) {
        uint64_t wanted = unit_resources_memory(&unit->resources, machine->memory);

        return wanted > 0 && machine->memory > 0 && wanted > schedule_memory_left(unit, machine);
}

static bool cpu_is_short(const PictureUnit *unit, const PictureMachine *machine) {
        uint64_t wanted = unit->resources.cpu;

        return wanted > 0 && machine->cpu > 0 && wanted > schedule_cpu_left(unit, machine);
}

/* The first in the order of the kinds, or OBSTACLE_KINDS. */
static ObstacleKind first_obstacle(const Picture *picture, const PictureUnit *unit, const PictureMachine *machine, Question question) {
        const UnitRequirements *requirements = unit->requirements;
        bool staying = question == MAY_STAY, has_volumes = requirements->volumes.length > 0 && !requirements->global;

        if (!machine->present)
                return staying && has_volumes && !picture_volume_lacking(picture, unit, machine) ? OBSTACLE_KINDS : OBSTACLE_GONE;
        if (requirements->machine_id && !machine_id_matches(machine->id, requirements->machine_id))
                return OBSTACLE_MACHINE;
        if (!picture_admits(machine, requirements))
                return OBSTACLE_METADATA;
        if (has_volumes && (question == MAY_COME ? picture_volume_lacking(picture, unit, machine) != NULL
                                                 : picture_has_volume_elsewhere(picture, unit, machine)))
                return OBSTACLE_VOLUME;
        if (has_volumes && !machine->knows_volumes)
                return OBSTACLE_RELEASE;
        if (staying ? has_volumes && machine->cordon == CORDON_DRAINING && !machine->only_reboots : machine->cordon != CORDON_NONE)
                return OBSTACLE_CORDONED;
        if (!staying && picture_ban(unit, machine))
                return OBSTACLE_FAILED;
        if (!peers_are_here(picture, unit, machine, question))
                return OBSTACLE_PEER;
        if (conflicts_here(unit, machine, picture_occupies(unit, machine)))
                return OBSTACLE_CONFLICT;
        if (replacer_here(picture, unit, machine))
                return OBSTACLE_REPLACED;
        if (!staying && memory_is_short(unit, machine))
                return OBSTACLE_MEMORY;
        if (!staying && cpu_is_short(unit, machine))
                return OBSTACLE_CPU;
        if (!staying && machine->disk_full)
                return OBSTACLE_DISK;
        return OBSTACLE_KINDS;
}

bool schedule_is_able(const Picture *picture, const PictureUnit *unit, const PictureMachine *machine,
                      ObstacleKind *ret_kind) {
        ObstacleKind kind = first_obstacle(picture, unit, machine, MAY_COME);

        if (ret_kind && kind != OBSTACLE_KINDS)
                *ret_kind = kind;
        return kind == OBSTACLE_KINDS;
}

bool schedule_may_stay(const Picture *picture, const PictureUnit *unit, const PictureMachine *machine,
                       ObstacleKind *ret_kind) {
        ObstacleKind kind = silence_holds(picture, unit, machine) ? OBSTACLE_KINDS : first_obstacle(picture, unit, machine, MAY_STAY);

        if (ret_kind && kind != OBSTACLE_KINDS)
                *ret_kind = kind;
        return kind == OBSTACLE_KINDS;
}

bool schedule_could_host(const Picture *picture, const PictureUnit *unit, const PictureMachine *machine) {
        return first_obstacle(picture, unit, machine, MAY_SETTLE) == OBSTACLE_KINDS;
}

static size_t load_without(const PictureMachine *machine, const PictureUnit *unit) {
        return picture_machine_load(machine) - (picture_occupies(unit, machine) ? 1 : 0);
}

/* Units on the machine that the unit avoids. One that two of its globs match counts twice: it is only a wish. */
static size_t avoided_here(const PictureUnit *unit, const PictureMachine *machine) {
        size_t count = 0;

        for (size_t i = 0; i < unit->avoids.length; i++) {
                const PicturePattern *pattern = unit->avoids.items[i];

                count += pattern->counts[machine->slot].matching;
                if (picture_occupies(unit, machine) && has_pattern(&unit->matched, pattern))
                        count--;
        }
        return count;
}

/* Others of the unit's group on machines that have the same value as this one. */
static size_t spread_here(const PictureUnit *unit, const PictureMachine *machine) {
        const char *key = unit->requirements->spread, *value;
        size_t count = 0;

        if (!unit->group)
                return 0;
        value = picture_machine_metadata(machine, key);
        if (!value)
                return SPREAD_NO_VALUE;
        for (size_t i = 0; i < unit->group->members.length; i++) {
                const PictureUnit *other = unit->group->members.items[i];
                const char *theirs = other != unit && other->counted ? picture_machine_metadata(other->target, key) : NULL;

                count += theirs && str_equals(theirs, value);
        }
        return count;
}

bool schedule_is_no_worse(const PictureUnit *unit, const PictureMachine *here, const PictureMachine *there) {
        return avoided_here(unit, here) <= avoided_here(unit, there) && spread_here(unit, here) <= spread_here(unit, there);
}

typedef struct Score {
        size_t avoided, spread, load;
} Score;

static bool score_is_better(const Score *a, const char *a_id, const Score *b, const char *b_id) {
        if (a->avoided != b->avoided)
                return a->avoided < b->avoided;
        if (a->spread != b->spread)
                return a->spread < b->spread;
        if (a->load != b->load)
                return a->load < b->load;
        return strcmp(a_id, b_id) < 0;
}

static Score score_of(const PictureUnit *unit, const PictureMachine *machine) {
        return (Score){avoided_here(unit, machine), spread_here(unit, machine), load_without(machine, unit)};
}

bool schedule_prefers(const PictureUnit *unit, const PictureMachine *a, const PictureMachine *b) {
        Score of_a = score_of(unit, a), of_b = score_of(unit, b);

        return score_is_better(&of_a, a->id, &of_b, b->id);
}

/* A volume without a home decides, or else the first. */
static void note_volumes(const Picture *picture, const PictureUnit *unit, Decision *decision) {
        const StringList *volumes = &unit->requirements->volumes;
        const PictureMachine *home;

        for (size_t i = 0; i < volumes->length; i++) {
                const char *id = picture_home(picture, volumes->items[i]);

                if (i == 0 || !id) {
                        decision->volume = volumes->items[i];
                        decision->home = id;
                }
                if (!id)
                        return;
                if (!str_equals(id, decision->home))
                        decision->stray = volumes->items[i];
        }
        home = decision->home ? picture_machine(picture, decision->home) : NULL;
        decision->at_home = home ? first_obstacle(picture, unit, home, MAY_COME) : OBSTACLE_GONE;
}

static void note_refusal(Decision *decision, ObstacleKind kind, const PictureMachine *machine) {
        Refusal *refusal = &decision->refusals[kind];

        refusal->count++;
        if (!refusal->example || strcmp(machine->id, refusal->example->id) < 0)
                refusal->example = machine;
}

Decision schedule_decide(const Picture *picture, const PictureUnit *unit) {
        Decision decision = {0};
        Score best = {0};

        for (size_t slot = 0; slot < picture->n_slots; slot++) {
                PictureMachine *machine = picture->slots[slot];
                ObstacleKind kind;
                Score score;

                if (!machine)
                        continue;
                decision.machines++;
                if (!schedule_is_able(picture, unit, machine, &kind)) {
                        note_refusal(&decision, kind, machine);
                        continue;
                }
                decision.eligible++;
                score = score_of(unit, machine);
                if (decision.machine && !score_is_better(&score, machine->id, &best, decision.machine->id))
                        continue;
                decision.machine = machine;
                best = score;
        }
        note_volumes(picture, unit, &decision);
        decision.load = best.load;
        decision.avoided = best.avoided;
        decision.spread = best.spread;
        decision.spreads = unit->group ? unit->requirements->spread : NULL;
        return decision;
}

static bool is_able(const Picture *picture, const PictureUnit *unit, const PictureMachine *machine) {
        return first_obstacle(picture, unit, machine, MAY_COME) == OBSTACLE_KINDS;
}

Decision schedule_decide_quickly(Picture *picture, const PictureUnit *unit) {
        Decision decision = {.quick = true};

        if (picture->machines.length < SCHEDULE_QUICK_MACHINES || unit->counted || unit->group || unit->avoids.length > 0 ||
            unit->requirements->volumes.length > 0)
                return schedule_decide(picture, unit);
        decision.machine = picture_least_loaded(picture, unit, is_able, &decision.eligible);
        if (!decision.machine && !picture->index.valid) /* there was no memory for it */
                return schedule_decide(picture, unit);
        decision.machines = picture->machines.length;
        decision.load = decision.machine ? picture_machine_load(decision.machine) : 0;
        return decision;
}

static void describe_wishes(const Decision *decision, Buffer *to) {
        if (decision->avoided > 0)
                (void)buffer_printf(to, ", although %zu units that it avoids are there", decision->avoided);
        if (!decision->spreads)
                return;
        if (decision->spread == SPREAD_NO_VALUE)
                (void)buffer_printf(to, ", although it has no metadata %s to spread over", decision->spreads);
        else
                (void)buffer_printf(to, " with %s=%s, which has the fewest of its group (%zu)", decision->spreads,
                                    picture_machine_metadata(decision->machine, decision->spreads), decision->spread);
}

const char *obstacle_phrase(ObstacleKind kind) {
        static const char *const words[OBSTACLE_KINDS] = {
                [OBSTACLE_GONE] = "is away",
                [OBSTACLE_MACHINE] = "does not match its MachineID",
                [OBSTACLE_METADATA] = "no longer has the metadata it needs",
                [OBSTACLE_VOLUME] = "is not the home of its volumes",
                [OBSTACLE_RELEASE] = "runs a release that does not know volumes",
                [OBSTACLE_CORDONED] = "is cordoned",
                [OBSTACLE_FAILED] = "is one where it failed",
                [OBSTACLE_PEER] = "no longer has a unit that it must run beside",
                [OBSTACLE_CONFLICT] = "has a unit that conflicts with it",
                [OBSTACLE_REPLACED] = "has a unit that replaces it",
                [OBSTACLE_MEMORY] = "has too little memory left",
                [OBSTACLE_CPU] = "has too little CPU left",
                [OBSTACLE_DISK] = "has a nearly full disk",
        };

        return words[kind];
}

static int describe_volumes(const Decision *decision, Buffer *to) {
        if (decision->machine)
                return buffer_printf(to, "its volume %s is there", decision->volume);
        if (!decision->home)
                return buffer_printf(to, "it waits for volume %s, which has no home yet", decision->volume);
        if (decision->stray)
                return buffer_printf(to, "its volumes %s and %s are on different machines; copy one over, and then use "
                                         "\"faering volume adopt\"", decision->volume, decision->stray);
        return buffer_printf(to, "it waits for volume %s on machine %s, which %s", decision->volume, decision->home,
                             obstacle_phrase(decision->at_home));
}

int schedule_describe(const Decision *decision, Buffer *to) {
        static const char *const words[OBSTACLE_KINDS] = {
                [OBSTACLE_GONE] = "away",
                [OBSTACLE_MACHINE] = "excluded by MachineID",
                [OBSTACLE_METADATA] = "excluded by MachineMetadata",
                [OBSTACLE_VOLUME] = "without its volumes",
                [OBSTACLE_RELEASE] = "of an older release",
                [OBSTACLE_CORDONED] = "cordoned",
                [OBSTACLE_FAILED] = "where it failed",
                [OBSTACLE_PEER] = "without a unit that it must run beside",
                [OBSTACLE_CONFLICT] = "with a conflicting unit",
                [OBSTACLE_REPLACED] = "with a unit that replaces it",
                [OBSTACLE_MEMORY] = "with too little memory left",
                [OBSTACLE_CPU] = "with too little CPU left",
                [OBSTACLE_DISK] = "with a nearly full disk",
        };
        const char *separator;

        if (decision->volume)
                return describe_volumes(decision, to);
        if (decision->quick && decision->machine)
                (void)buffer_printf(to, "least loaded machine that can run it, of %zu machine%s that match its "
                                        "requirements (%zu unit%s)",
                                    decision->eligible, decision->eligible == 1 ? "" : "s", decision->load,
                                    decision->load == 1 ? "" : "s");
        else if (decision->machine)
                (void)buffer_printf(to, "least loaded of %zu eligible machine%s (%zu unit%s)", decision->eligible,
                                    decision->eligible == 1 ? "" : "s", decision->load, decision->load == 1 ? "" : "s");
        else
                (void)buffer_append_string(to, decision->machines ? "no machine can run it" : "there are no machines");
        if (decision->machine)
                describe_wishes(decision, to);
        separator = decision->machine ? "; not " : ": ";
        for (size_t i = 0; i < OBSTACLE_KINDS; i++) {
                const Refusal *refusal = &decision->refusals[i];

                if (refusal->count == 0)
                        continue;
                (void)buffer_printf(to, "%s%zu %s (such as %s)", separator, refusal->count, words[i],
                                    refusal->example->id);
                separator = ", ";
        }
        return buffer_failed(to);
}
