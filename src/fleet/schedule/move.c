#include "fleet/schedule/move.h"

#include <assert.h>
#include <errno.h>
#include <stdlib.h>

#include "base/array.h"
#include "fleet/schedule/picture-internal.h"
#include "fleet/schedule/teams.h"

bool schedule_may_overlap(const PictureUnit *unit) {
        return !unit->team && !unit->requirements->once && !unit->requirements->no_overlap && unit->requirements->volumes.length == 0 &&
               unit->requirements->peers.length == 0 && unit->name->followers.length == 0;
}

/* All leave before any arrives. If the engine ends in between, the next one finds the team on one machine or on none. */
int schedule_move_team(Picture *picture, PictureTeam *team, const PictureMachine *to, const char *reason, Plan *plan) {
        const PictureUnits *members = &team->members;

        for (size_t i = 0; i < members->length; i++) {
                const PictureUnit *unit = members->items[i];

                if (unit->counted && unit->target != to && plan_add_step(plan, PLAN_UNSCHEDULE, unit, unit->target, strdup(reason)) < 0)
                        return -ENOMEM;
        }
        for (size_t i = 0; i < members->length; i++) {
                const PictureUnit *unit = members->items[i];

                if (unit->counted && unit->target != to &&
                    (plan_add_step(plan, PLAN_SCHEDULE, unit, to, strdup(reason)) < 0 || picture_set_target(picture, picture_unit_name(unit), to->id) < 0))
                        return -ENOMEM;
        }
        return 0;
}

int schedule_move(Picture *picture, PictureUnit *unit, const PictureMachine *to, const char *reason, Plan *plan) {
        _cleanup_free_ char *from = strdup(unit->target->id), *name = strdup(picture_unit_name(unit)), *id = strdup(to->id);
        int r;

        if (!schedule_may_overlap(unit))
                return schedule_move_at_once(picture, unit, to, reason, plan);
        assert(unit->target != to && !unit->source); /* one move of a unit at a time */
        if (!from || !name || !id)
                return -ENOMEM;
        r = plan_add_step(plan, PLAN_HAND_OVER, unit, to, strdup(reason));
        if (r < 0)
                return r;
        r = picture_set_placement(picture, name, id, from);
        plan->steps[plan->length - 1].from = take_ptr(from);
        return r;
}

int schedule_move_at_once(Picture *picture, PictureUnit *unit, const PictureMachine *to, const char *reason, Plan *plan) {
        _cleanup_free_ char *name = strdup(picture_unit_name(unit)), *id = strdup(to->id);
        int r;

        assert(unit->target != to && !unit->source);
        if (!name || !id)
                return -ENOMEM;
        if (unit->team)
                return schedule_move_team(picture, unit->team, to, reason, plan);
        r = plan_add_step(plan, PLAN_UNSCHEDULE, unit, unit->target, strdup(reason));
        if (r >= 0)
                r = plan_add_step(plan, PLAN_SCHEDULE, unit, to, strdup(reason));
        return r < 0 ? r : picture_set_target(picture, name, id);
}

void schedule_weigh_unit(Picture *picture, PictureUnit *unit, unsigned role_weight, bool is_spared) {
        if (unit->is_spared != is_spared)
                picture_touch_machine(picture, unit->target);
        unit->role_weight = role_weight;
        unit->is_spared = is_spared;
}

static bool is_drained_earlier(const PictureUnit *unit, const PictureUnit *other) {
        return unit->role_weight == other->role_weight ? picture_is_older(unit, other) : unit->role_weight < other->role_weight;
}

PictureUnit *schedule_next_drained(const Picture *picture, Decision *ret_decision) {
        PictureUnit *oldest = NULL;

        for (size_t slot = 0; slot < picture->n_slots; slot++) {
                const PictureMachine *machine = picture->slots[slot];

                if (!machine || !machine->present || machine->cordon != CORDON_DRAINING)
                        continue;
                for (size_t i = 0; i < machine->occupants.length; i++) {
                        PictureUnit *unit = machine->occupants.items[i];
                        Decision decision;

                        if (unit->requirements->global || unit->source || unit->target != machine || (oldest && is_drained_earlier(oldest, unit)))
                                continue;
                        decision = schedule_decide(picture, unit);
                        if (!decision.machine)
                                continue;
                        oldest = unit;
                        *ret_decision = decision;
                }
        }
        return oldest;
}

bool schedule_order_drains(Picture *picture, bool is_starting) {
        Decision unused;
        bool drains = false, moves;

        for (size_t slot = 0; slot < picture->n_slots; slot++)
                drains |= picture->slots[slot] && picture->slots[slot]->cordon == CORDON_DRAINING;
        moves = drains && (is_starting || picture->moving > 0 || schedule_next_drained(picture, &unused));
        if (moves == picture->drain_moves)
                return false;
        picture->drain_moves = moves;
        for (size_t slot = 0; slot < picture->n_slots; slot++)
                if (picture->slots[slot] && picture->slots[slot]->cordon == CORDON_DRAINING)
                        picture_touch_machine(picture, picture->slots[slot]);
        return true;
}

/* ---- rebalance ---- */

void moves_deinit(Moves *moves) {
        for (size_t i = 0; i < moves->length; i++) {
                free(moves->items[i].unit);
                free(moves->items[i].from);
                free(moves->items[i].to);
                free(moves->items[i].reason);
        }
        free(moves->items);
        *moves = (Moves){0};
}

static int add_move(Moves *moves, const PictureUnit *unit, const PictureMachine *from, const PictureMachine *to) {
        Move *move;

        if (array_reserve(&moves->items, &moves->capacity, moves->length + 1) < 0)
                return -ENOMEM;
        move = &moves->items[moves->length++];
        *move = (Move){
                .unit = strdup(picture_unit_name(unit)),
                .from = strdup(from->id),
                .to = strdup(to->id),
                .reason = str_printf("rebalance: machine %s had %zu units, this one %zu", from->id, picture_machine_load(from),
                                     picture_machine_load(to)),
        };
        return move->unit && move->from && move->to && move->reason ? 0 : -ENOMEM;
}

static int compare_load(const void *a, const void *b) {
        const PictureMachine *x = *(PictureMachine *const *)a, *y = *(PictureMachine *const *)b;

        if (picture_machine_load(x) != picture_machine_load(y))
                return picture_machine_load(x) < picture_machine_load(y) ? -1 : 1;
        return strcmp(x->id, y->id);
}

enum { MARK_MOVED = 4 };

/* The oldest member stands for its team, whose move must leave the two machines closer than they were. */
static bool team_may_be_moved(const Picture *picture, const PictureUnit *unit, const PictureMachine *from, const PictureMachine *to) {
        const TeamSurvey *survey = team_survey(picture, unit->team);

        return unit == survey->oldest && !(unit->planned & MARK_MOVED) && !unit->source && !survey->volume && !survey->split &&
               picture_machine_load(from) > picture_machine_load(to) + survey->placed;
}

static bool may_be_moved(const PictureUnit *unit, const PictureMachine *from) {
        return !unit->requirements->global && !(unit->planned & MARK_MOVED) && unit->target == from && !unit->source &&
               unit->requirements->peers.length == 0 && unit->name->followers.length == 0;
}

/* The youngest unit that the one machine can give to the other without a loss to the unit's wishes. */
static PictureUnit *choose_unit(const Picture *picture, const PictureMachine *from, const PictureMachine *to) {
        PictureUnit *youngest = NULL;

        for (size_t i = 0; i < from->occupants.length; i++) {
                PictureUnit *unit = from->occupants.items[i];

                if (!(unit->team ? team_may_be_moved(picture, unit, from, to) : may_be_moved(unit, from)) || (youngest && !picture_is_older(youngest, unit)))
                        continue;
                if (schedule_is_able(picture, unit, to, NULL) && schedule_is_no_worse(unit, to, from))
                        youngest = unit;
        }
        return youngest;
}

/* Of the unit, or of its whole team. */
static int make_move(Picture *picture, PictureUnit *unit, const PictureMachine *from, const PictureMachine *to, Moves *moves) {
        const PictureUnits units = unit->team ? unit->team->members : (PictureUnits){.items = &unit, .length = 1};
        size_t first = moves->length;

        unit->planned |= MARK_MOVED;
        for (size_t i = 0; i < units.length; i++)
                if (units.items[i]->counted && add_move(moves, units.items[i], from, to) < 0)
                        return -ENOMEM;
        for (size_t i = first; i < moves->length; i++)
                if (picture_set_target(picture, moves->items[i].unit, to->id) < 0)
                        return -ENOMEM;
        return 0;
}

/* One move, by loads as they are now. 1: made; 0: none is left that helps. */
static int move_one(Picture *picture, PictureMachine **machines, size_t n, Moves *moves) {
        qsort(machines, n, sizeof(*machines), compare_load);
        for (size_t i = n; i > 0; i--)
                for (size_t j = 0; j < i; j++) {
                        PictureMachine *from = machines[i - 1], *to = machines[j];
                        PictureUnit *unit;
                        int r;

                        if (picture_machine_load(from) < picture_machine_load(to) + 2)
                                break;
                        unit = choose_unit(picture, from, to);
                        if (!unit)
                                continue;
                        r = make_move(picture, unit, from, to, moves);
                        return r < 0 ? r : 1;
                }
        return 0;
}

int schedule_rebalance(Picture *picture, Moves *ret) {
        _cleanup_free_ PictureMachine **machines = calloc(picture->n_slots + 1, sizeof(*machines));
        _cleanup_moves_ Moves moves = {0};
        size_t n = 0;
        int r;

        if (!machines)
                return -ENOMEM;
        for (size_t slot = 0; slot < picture->n_slots; slot++)
                if (picture->slots[slot] && picture->slots[slot]->present && picture->slots[slot]->cordon == CORDON_NONE &&
                    !picture->slots[slot]->only_votes)
                        machines[n++] = picture->slots[slot];
        for (size_t i = 0; i < picture->units.length; i++)
                picture->units.items[i]->planned &= ~(size_t)MARK_MOVED;
        do
                r = move_one(picture, machines, n, &moves);
        while (r > 0);
        if (r < 0)
                return r;
        *ret = moves;
        moves = (Moves){0};
        return 0;
}
