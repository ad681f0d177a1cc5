#include "fleet/schedule/schedule.h"

#include "fleet/schedule/homes.h"
#include "fleet/schedule/paths.h"
#include "fleet/schedule/picture-touch.h"
#include "fleet/schedule/silence.h"
#include "fleet/unit/application-keys.h"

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
                if (question == MAY_SETTLE && peer && peer->team && peer->team == unit->team)
                        continue; /* they come together */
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

/* Why picture_admits() says no. */
static ObstacleKind why_not_admitted(const UnitRequirements *requirements, const PictureMachine *machine) {
        if (picture_only_votes_for(machine, requirements))
                return OBSTACLE_VOTES;
        if (requirements->fault)
                return OBSTACLE_INVALID;
        if (requirements->machine_id && !machine_id_matches(machine->id, requirements->machine_id))
                return OBSTACLE_MACHINE;
        if (!machine_names_admit(&requirements->machine_names, machine->hostname ?: ""))
                return OBSTACLE_NAME;
        return requirements->files.length > 0 && !machine->has_secrets ? OBSTACLE_SECRETS : OBSTACLE_METADATA;
}

/* A cordon keeps new teams away, but one that is there may grow. */
static bool is_closed_to(const Picture *picture, const PictureUnit *unit, const PictureMachine *machine) {
        if (machine->cordon == CORDON_CLOSED && unit->team && !unit->counted)
                return team_survey(picture, unit->team)->place != machine;
        return machine->cordon != CORDON_NONE;
}

/* The first in the order of the kinds, or OBSTACLE_KINDS. Leaves aside where the unit's team is. */
static ObstacleKind own_obstacle(const Picture *picture, const PictureUnit *unit, const PictureMachine *machine, Question question) {
        const UnitRequirements *requirements = unit->requirements;
        bool staying = question == MAY_STAY, has_volumes = requirements->volumes.length > 0 && !requirements->global;
        bool stops_data = machine->cordon == CORDON_DRAINING && !machine->only_reboots && !picture->drain_moves && !unit->is_spared;
        ObstacleKind kind;

        if (staying && !machine->present && team_is_tied_to(picture, unit, machine) && !picture_has_volume_elsewhere(picture, unit, machine))
                return OBSTACLE_KINDS;
        if (!machine->present)
                return staying && has_volumes && !picture_volume_lacking(picture, unit, machine) ? OBSTACLE_KINDS : OBSTACLE_GONE;
        if (!picture_admits(machine, requirements))
                return why_not_admitted(requirements, machine);
        if ((!machine->knows_keys && unit_application_key(requirements)) || (machine->lacks_fence && unit_needs_new_agent(requirements)))
                return OBSTACLE_RELEASE;
        if (has_volumes && (question == MAY_COME ? picture_volume_lacking(picture, unit, machine) != NULL
                                                 : picture_has_volume_elsewhere(picture, unit, machine)))
                return OBSTACLE_VOLUME;
        if (has_volumes && !machine->knows_volumes)
                return OBSTACLE_RELEASE;
        kind = paths_obstacle(picture, unit, machine, staying, NULL);
        if (kind != OBSTACLE_KINDS)
                return kind;
        if (staying ? has_volumes && stops_data : is_closed_to(picture, unit, machine))
                return OBSTACLE_CORDONED;
        if (staying && stops_data && team_is_tied_to(picture, unit, machine))
                return OBSTACLE_CORDONED;
        if (!staying && picture_ban(unit, machine))
                return OBSTACLE_FAILED;
        if (!peers_are_here(picture, unit, machine, question))
                return OBSTACLE_PEER;
        if (conflicts_here(unit, machine, picture_occupies(unit, machine)))
                return OBSTACLE_CONFLICT;
        if (picture_port_holder(unit, machine, staying ? unit->revised : UINT64_MAX))
                return OBSTACLE_PORT;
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

bool team_member_fits(const Picture *picture, const PictureUnit *unit, const PictureMachine *machine) {
        return own_obstacle(picture, unit, machine, MAY_SETTLE) == OBSTACLE_KINDS;
}

ObstacleKind team_obstacle(const Picture *picture, PictureTeam *team, const PictureMachine *machine, const PictureUnit **ret_member) {
        uint64_t memory = 0, cpu = 0;
        ObstacleKind first = OBSTACLE_KINDS;

        *ret_member = NULL;
        for (size_t i = 0; i < team->members.length; i++) {
                const PictureUnit *unit = team->members.items[i];
                ObstacleKind kind = own_obstacle(picture, unit, machine, MAY_SETTLE);

                /* it may have data where it is, although its volume has no home yet */
                if (unit->counted && unit->target != machine && picture_volume_lacking(picture, unit, machine))
                        kind = min_of(kind, (ObstacleKind)OBSTACLE_VOLUME);
                if (kind < first || (kind == first && *ret_member && picture_is_older(unit, *ret_member))) {
                        first = kind;
                        *ret_member = unit;
                }
                if (picture_occupies(unit, machine))
                        continue;
                memory += unit_resources_memory(&unit->resources, machine->memory);
                cpu += unit->resources.cpu;
        }
        if (first != OBSTACLE_KINDS)
                return first;
        if (memory > 0 && machine->memory > 0 && memory > left_of(machine->memory, machine->memory_used, 0))
                return OBSTACLE_MEMORY;
        if (cpu > 0 && machine->cpu > 0 && cpu > left_of(machine->cpu, machine->cpu_used, 0))
                return OBSTACLE_CPU;
        return team_clash(picture, team) ? OBSTACLE_TOGETHER : OBSTACLE_KINDS;
}

static ObstacleKind first_obstacle(const Picture *picture, const PictureUnit *unit, const PictureMachine *machine, Question question) {
        const PictureUnit *member;
        const char *anchor;
        ObstacleKind kind;
        bool torn;

        if (unit->team && unit->counted && question == MAY_COME) /* it moves only with all the others */
                return team_obstacle(picture, unit->team, machine, &member);
        kind = own_obstacle(picture, unit, machine, question);
        if (kind != OBSTACLE_KINDS || question == MAY_STAY || unit->requirements->together.length == 0)
                return kind;
        if (!unit->team)
                return OBSTACLE_TOGETHER;
        anchor = team_anchor(picture, unit, &torn);
        if (anchor || torn)
                return anchor && str_equals(anchor, machine->id) ? OBSTACLE_KINDS : OBSTACLE_TOGETHER;
        if (question == MAY_SETTLE) /* the caller asks for each member */
                return team_clash(picture, unit->team) ? OBSTACLE_TOGETHER : OBSTACLE_KINDS;
        if (team_survey(picture, unit->team)->volume)
                return OBSTACLE_VOLUME;
        return team_obstacle(picture, unit->team, machine, &member) == OBSTACLE_KINDS ? OBSTACLE_KINDS : OBSTACLE_TOGETHER;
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
        if (unit->team && unit->counted)
                return unit->target == machine;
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
        if (here->shape != there->shape)
                return here->shape < there->shape;
        return avoided_here(unit, here) <= avoided_here(unit, there) && spread_here(unit, here) <= spread_here(unit, there);
}

typedef struct Score {
        size_t avoided, spread, load;
        bool has_image;
        PictureShape shape;
} Score;

static bool score_is_better(const Score *a, const char *a_id, const Score *b, const char *b_id) {
        if (a->shape != b->shape)
                return a->shape < b->shape;
        if (a->avoided != b->avoided)
                return a->avoided < b->avoided;
        if (a->spread != b->spread)
                return a->spread < b->spread;
        if (a->has_image != b->has_image)
                return a->has_image;
        if (a->load != b->load)
                return a->load < b->load;
        return strcmp(a_id, b_id) < 0;
}

static Score score_of(const PictureUnit *unit, const PictureMachine *machine) {
        return (Score){avoided_here(unit, machine), spread_here(unit, machine), load_without(machine, unit),
                       string_list_contains(&unit->requirements->image_holders, machine->id), machine->shape};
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

static void note_refusal(Decision *decision, ObstacleKind kind, const PictureMachine *machine, const PictureUnit *member) {
        Refusal *refusal = &decision->refusals[kind];

        refusal->count++;
        if (refusal->example && strcmp(machine->id, refusal->example->id) > 0)
                return;
        refusal->example = machine;
        refusal->member = member;
}

static Score score_of_team(const PictureTeam *team, const PictureMachine *machine) {
        Score score = {.load = picture_machine_load(machine), .shape = machine->shape};

        for (size_t i = 0; i < team->members.length; i++) {
                const PictureUnit *unit = team->members.items[i];

                score.avoided += avoided_here(unit, machine);
                score.spread = max_of(score.spread, spread_here(unit, machine));
                score.load -= picture_occupies(unit, machine);
        }
        return score;
}

/* For the unit, or if that is NULL, for the whole team. */
static Decision choose(const Picture *picture, const PictureUnit *unit, PictureTeam *team) {
        Decision decision = {.picture = picture, .unit = unit};
        Score best = {0};

        for (size_t slot = 0; slot < picture->n_slots; slot++) {
                PictureMachine *machine = picture->slots[slot];
                const PictureUnit *member = NULL;
                ObstacleKind kind;
                Score score;

                if (!machine)
                        continue;
                decision.machines++;
                kind = unit ? first_obstacle(picture, unit, machine, MAY_COME) : team_obstacle(picture, team, machine, &member);
                if (kind != OBSTACLE_KINDS) {
                        note_refusal(&decision, kind, machine, member);
                        continue;
                }
                decision.eligible++;
                score = unit ? score_of(unit, machine) : score_of_team(team, machine);
                if (decision.machine && !score_is_better(&score, machine->id, &best, decision.machine->id))
                        continue;
                decision.machine = machine;
                best = score;
        }
        decision.load = best.load;
        decision.avoided = best.avoided;
        decision.spread = best.spread;
        decision.has_image = best.has_image;
        decision.spreads = unit && unit->group ? unit->requirements->spread : NULL;
        return decision;
}

Decision team_decide(const Picture *picture, PictureTeam *team) {
        if (team->decided != picture->version) {
                team->decision = choose(picture, NULL, team);
                team->decision.clash = team_clash(picture, team);
                team->decided = picture->version;
        }
        return team->decision;
}

static Decision decide_member(const Picture *picture, const PictureUnit *unit) {
        const TeamSurvey *survey = team_survey(picture, unit->team);
        const PictureMachine *machine;
        Decision decision;
        bool torn;
        const char *anchor = team_anchor(picture, unit, &torn);

        if (unit->counted ? !survey->home : !anchor && !torn) {
                decision = team_decide(picture, unit->team);
                if (!decision.machine || unit->counted)
                        return decision;
                if (survey->volume) /* its data may turn up anywhere */
                        return (Decision){.volume = survey->volume};
                if (own_obstacle(picture, unit, decision.machine, MAY_COME) == OBSTACLE_KINDS)
                        return decision;
                decision = choose(picture, unit, NULL);
                decision.follows = true;
                return decision;
        }
        if (unit->counted) {
                decision = team_decide(picture, unit->team);
                anchor = unit->target->id;
        } else {
                decision = choose(picture, unit, NULL);
        }
        machine = anchor ? picture_machine(picture, anchor) : NULL;
        decision.unit = unit;
        decision.anchor = anchor;
        decision.anchor_machine = machine;
        decision.torn = !anchor;
        decision.at_home = machine ? own_obstacle(picture, unit, machine, MAY_SETTLE) : OBSTACLE_GONE;
        decision.volume = survey->home && (!anchor || str_equals(anchor, survey->home)) ? survey->volume : NULL;
        decision.home = survey->home;
        decision.stray = survey->stray;
        if (decision.machine || decision.at_home != OBSTACLE_KINDS)
                return decision;
        if (picture_volume_lacking(picture, unit, machine))
                return (Decision){.volume = picture_volume_lacking(picture, unit, machine)};
        decision.at_home = own_obstacle(picture, unit, machine, MAY_COME);
        decision.follows = true;
        return decision;
}

Decision schedule_decide(const Picture *picture, const PictureUnit *unit) {
        Decision decision;

        decision = unit->team ? decide_member(picture, unit) : choose(picture, unit, NULL);
        decision.is_open = picture->with_paths > 0 && paths_are_open(picture, unit);
        if (unit->team)
                return decision;
        note_volumes(picture, unit, &decision);
        decision.homeless = decision.volume && !decision.home;
        for (size_t slot = 0; decision.homeless && slot < picture->n_slots; slot++)
                decision.homeless = !picture->slots[slot] || !schedule_could_host(picture, unit, picture->slots[slot]);
        return decision;
}

bool schedule_is_hopeless(const Decision *decision) {
        if (decision->machine || decision->follows || decision->is_open)
                return false;
        if (decision->torn || (decision->stray && !decision->anchor))
                return true;
        if (decision->anchor || decision->home)
                return decision->at_home != OBSTACLE_GONE && decision->at_home != OBSTACLE_CORDONED && decision->at_home != OBSTACLE_KINDS;
        return !decision->volume || decision->homeless;
}

static bool is_able(const Picture *picture, const PictureUnit *unit, const PictureMachine *machine) {
        return first_obstacle(picture, unit, machine, MAY_COME) == OBSTACLE_KINDS;
}

Decision schedule_decide_quickly(Picture *picture, const PictureUnit *unit) {
        Decision decision = {.quick = true, .unit = unit};

        if (picture->machines.length < SCHEDULE_QUICK_MACHINES || unit->counted || unit->group || unit->team || unit->avoids.length > 0 ||
            unit->requirements->volumes.length > 0 || unit->requirements->image_holders.length > 0)
                return schedule_decide(picture, unit);
        decision.machine = picture_least_loaded(picture, unit, is_able, &decision.eligible);
        if (!decision.machine && !picture->index.valid) /* there was no memory for it */
                return schedule_decide(picture, unit);
        if (decision.machine && decision.machine->shape != SHAPE_WELL)
                return schedule_decide(picture, unit);
        decision.machines = picture->machines.length;
        decision.load = decision.machine ? picture_machine_load(decision.machine) : 0;
        return decision;
}

static void describe_wishes(const Decision *decision, Buffer *to) {
        if (decision->has_image)
                (void)buffer_append_string(to, " among those that have its image");
        if (decision->machine->shape >= SHAPE_ILL)
                (void)buffer_append_string(to, ", although it is ill");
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
                [OBSTACLE_VOTES] = "only votes",
                [OBSTACLE_INVALID] = "cannot run a unit with an invalid key",
                [OBSTACLE_MACHINE] = "does not match its MachineID",
                [OBSTACLE_NAME] = "does not match its MachineName",
                [OBSTACLE_SECRETS] = "may not have secrets (see \"faering machine allow-secrets\")",
                [OBSTACLE_PORT] = "has a unit that uses one of its ports",
                [OBSTACLE_TOGETHER] = "is not the machine of its group",
                [OBSTACLE_METADATA] = "no longer has the metadata it needs",
                [OBSTACLE_VOLUME] = "is not the home of its volumes",
                [OBSTACLE_RELEASE] = "runs a release that does not know its keys",
                [OBSTACLE_PATH] = "lacks a path that it needs",
                [OBSTACLE_UNANSWERED] = "is not known to have a path that it needs",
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

/* Names the path, if that is the obstacle. */
static void describe_path(const Decision *decision, const PictureUnit *unit, const PictureMachine *machine, ObstacleKind kind, Buffer *to) {
        _cleanup_free_ char *why = NULL;

        if (machine && (kind == OBSTACLE_PATH || kind == OBSTACLE_UNANSWERED) &&
            paths_obstacle(decision->picture, unit, machine, false, &why) == kind && why)
                (void)buffer_printf(to, ": %s", why);
}

/* A new volume gets no home if the unit fits nowhere, so the reason is the unit's own. */
static int describe_homeless(const Decision *decision, Buffer *to) {
        const Picture *picture = decision->picture;
        const PictureMachine *examples[OBSTACLE_KINDS] = {0};
        const char *separator = ": ";

        for (size_t slot = 0; slot < picture->n_slots; slot++) {
                const PictureMachine *machine = picture->slots[slot];
                const ObstacleKind kind = machine ? first_obstacle(picture, decision->unit, machine, MAY_SETTLE) : OBSTACLE_KINDS;

                if (kind != OBSTACLE_KINDS && (!examples[kind] || strcmp(machine->id, examples[kind]->id) < 0))
                        examples[kind] = machine;
        }
        (void)buffer_printf(to, "no machine can run it with the new volume %s", decision->volume);
        for (ObstacleKind kind = 0; kind < OBSTACLE_KINDS; kind++) {
                if (!examples[kind])
                        continue;
                (void)buffer_printf(to, "%smachine %s %s", separator, examples[kind]->id, obstacle_phrase(kind));
                separator = ", ";
        }
        return buffer_failed(to);
}

static int describe_volumes(const Decision *decision, Buffer *to) {
        if (decision->machine)
                return buffer_printf(to, "its volume %s is there", decision->volume);
        if (decision->homeless)
                return describe_homeless(decision, to);
        if (!decision->home)
                return buffer_printf(to, "it waits for volume %s, which has no home yet", decision->volume);
        if (decision->stray)
                return buffer_printf(to, "its volumes %s and %s are on different machines; copy one over, and then use "
                                         "\"faering volume adopt\"", decision->volume, decision->stray);
        (void)buffer_printf(to, "it waits for volume %s on machine %s, which %s", decision->volume, decision->home,
                            decision->at_home == OBSTACLE_RELEASE && !unit_application_key(decision->unit->requirements)
                                    ? "runs a release that does not know volumes"
                                    : obstacle_phrase(decision->at_home));
        describe_path(decision, decision->unit, picture_machine(decision->picture, decision->home), decision->at_home, to);
        return buffer_failed(to);
}

static void describe_port(const PictureUnit *unit, const PictureMachine *machine, Buffer *to) {
        const PictureUnit *holder = picture_port_holder(unit, machine, UINT64_MAX);

        (void)buffer_printf(to, ": %s has port ", picture_unit_name(holder));
        unit_port_format(unit_colliding_port(holder->requirements, unit->requirements), to);
}

static int describe_team(const Decision *decision, Buffer *to) {
        if (decision->torn && decision->stray)
                return buffer_printf(to, "Together= joins it to the volumes %s and %s, which are on different machines; copy one "
                                         "over, and then use \"faering volume adopt\"", decision->volume, decision->stray);
        if (decision->torn)
                return buffer_append_string(to, "Together= joins it to units on different machines, and no machine suits them all");
        if (decision->at_home == OBSTACLE_KINDS)
                return buffer_printf(to, "its group is on machine %s", decision->anchor);
        if (decision->volume)
                (void)buffer_printf(to, "its group stays with volume %s on machine %s, which ", decision->volume, decision->anchor);
        else
                (void)buffer_printf(to, "no machine suits its whole group, which is on %s; that machine ", decision->anchor);
        (void)buffer_append_string(to, obstacle_phrase(decision->at_home));
        if (decision->at_home == OBSTACLE_PORT)
                describe_port(decision->unit, decision->anchor_machine, to);
        describe_path(decision, decision->unit, decision->anchor_machine, decision->at_home, to);
        return buffer_failed(to);
}

int schedule_describe(const Decision *decision, Buffer *to) {
        return schedule_describe_choice(decision, to, &(Choice){0});
}

int schedule_describe_choice(const Decision *decision, Buffer *to, Choice *ret) {
        static const char *const words[OBSTACLE_KINDS] = {
                [OBSTACLE_GONE] = "away",
                [OBSTACLE_VOTES] = "only for voting",
                [OBSTACLE_INVALID] = "that cannot run a unit with an invalid key",
                [OBSTACLE_MACHINE] = "excluded by MachineID",
                [OBSTACLE_NAME] = "excluded by MachineName",
                [OBSTACLE_SECRETS] = "without \"faering machine allow-secrets\"",
                [OBSTACLE_PORT] = "where a port is taken",
                [OBSTACLE_TOGETHER] = "without its group",
                [OBSTACLE_METADATA] = "excluded by MachineMetadata",
                [OBSTACLE_VOLUME] = "without its volumes",
                [OBSTACLE_RELEASE] = "of an older release",
                [OBSTACLE_PATH] = "without a path that it needs",
                [OBSTACLE_UNANSWERED] = "where a path is in doubt",
                [OBSTACLE_CORDONED] = "cordoned",
                [OBSTACLE_FAILED] = "where it failed",
                [OBSTACLE_PEER] = "without a unit that it must run beside",
                [OBSTACLE_CONFLICT] = "with a conflicting unit",
                [OBSTACLE_REPLACED] = "with a unit that replaces it",
                [OBSTACLE_MEMORY] = "with too little memory left",
                [OBSTACLE_CPU] = "with too little CPU left",
                [OBSTACLE_DISK] = "with a nearly full disk",
        };
        const size_t start = buffer_length(to);
        const char *separator;

        *ret = (Choice){0};
        if (decision->anchor || decision->torn)
                return describe_team(decision, to);
        if (decision->volume)
                return describe_volumes(decision, to);
        if (decision->clash)
                return buffer_printf(to, "%s and %s must run together, but their ports or Conflicts= forbid that",
                                     picture_unit_name(decision->clash[0]), picture_unit_name(decision->clash[1]));
        if (decision->unit && decision->unit->requirements->fault)
                return buffer_printf(to, "its unit file is invalid: %s", decision->unit->requirements->fault);
        if (decision->quick && decision->machine)
                (void)buffer_printf(to, "least loaded machine that can run it, of %zu machine%s that match its "
                                        "requirements (%zu unit%s)",
                                    decision->eligible, decision->eligible == 1 ? "" : "s", decision->load,
                                    decision->load == 1 ? "" : "s");
        else if (decision->machine)
                (void)buffer_printf(to, "least loaded of %zu eligible machine%s (%zu unit%s)", decision->eligible,
                                    decision->eligible == 1 ? "" : "s", decision->load, decision->load == 1 ? "" : "s");
        else
                (void)buffer_append_string(to, !decision->machines ? "there are no machines" : decision->unit ? "no machine can run it" : "no machine can run its whole group");
        if (decision->machine) {
                describe_wishes(decision, to);
                *ret = (Choice){!decision->quick && decision->eligible == 1 ? CHOICE_ONLY : CHOICE_LEAST_LOADED, buffer_length(to) - start};
        }
        separator = decision->machine ? "; not " : ": ";
        for (size_t i = 0; i < OBSTACLE_KINDS; i++) {
                const Refusal *refusal = &decision->refusals[i];

                if (refusal->count == 0)
                        continue;
                (void)buffer_printf(to, "%s%zu %s (such as %s", separator, refusal->count, words[i], refusal->example->id);
                if (refusal->member)
                        (void)buffer_printf(to, ", for %s", picture_unit_name(refusal->member));
                if (i == OBSTACLE_PORT)
                        describe_port(refusal->member ?: decision->unit, refusal->example, to);
                describe_path(decision, refusal->member ?: decision->unit, refusal->example, (ObstacleKind)i, to);
                (void)buffer_append_byte(to, ')');
                separator = ", ";
        }
        return buffer_failed(to);
}
