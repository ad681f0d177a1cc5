#include "fleet/schedule/forecast.h"

#include <errno.h>
#include <stdlib.h>

#include "base/array.h"
#include "fleet/schedule/homes.h"
#include "fleet/schedule/move.h"
#include "fleet/schedule/outage.h"
#include "fleet/schedule/paths.h"
#include "fleet/schedule/picture-internal.h"
#include "fleet/schedule/teams.h"

void forecast_deinit(Forecast *forecast) {
        for (size_t i = 0; i < forecast->length; i++) {
                free(forecast->rows[i].unit);
                free(forecast->rows[i].from);
                free(forecast->rows[i].to);
                free(forecast->rows[i].reason);
        }
        free(forecast->rows);
        string_list_deinit(&forecast->stopped);
        string_list_deinit(&forecast->needing);
        *forecast = (Forecast){0};
}

static int copy_id(const PictureMachine *machine, char **ret) {
        *ret = machine ? strdup(machine->id) : NULL;
        return machine && !*ret ? -ENOMEM : 0;
}

/* Takes the reason, which may be NULL for want of memory. */
static int add_row(Forecast *forecast, const char *unit, const PictureMachine *from, const PictureMachine *to, bool homeless, char *reason) {
        ForecastRow *row;
        int r;

        if (array_reserve(&forecast->rows, &forecast->capacity, forecast->length + 1) < 0) {
                free(reason);
                return -ENOMEM;
        }
        row = &forecast->rows[forecast->length++];
        *row = (ForecastRow){.unit = strdup(unit), .reason = reason, .homeless = homeless};
        r = copy_id(from, &row->from);
        if (r >= 0)
                r = copy_id(to, &row->to);
        forecast->homeless += homeless;
        return r < 0 || !row->unit || !row->reason ? -ENOMEM : 0;
}

/* A unit with volumes stays placed on a machine that is gone, but it does not run. */
static const PictureMachine *place_of(const PictureUnit *unit) {
        return unit && unit->desired != UNIT_INACTIVE && unit->target && unit->target->present ? unit->target : NULL;
}

static char *reason_of(const Picture *after, const PictureUnit *unit, const Plan *plan, Choice *ret_choice) {
        Buffer text = BUFFER_INIT;
        Decision decision;

        for (size_t i = place_of(unit) ? plan->length : 0; i > 0; i--)
                if (plan->steps[i - 1].kind != PLAN_UNSCHEDULE && str_equals(plan->steps[i - 1].unit, picture_unit_name(unit))) {
                        *ret_choice = plan->steps[i - 1].choice;
                        return strdup(plan->steps[i - 1].reason);
                }
        decision = schedule_decide(after, unit);
        (void)schedule_describe_choice(&decision, &text, ret_choice);
        return buffer_steal_string(&text, NULL);
}

/* The row of a unit that is wanted. */
static int add_wanted(Forecast *forecast, const Picture *after, const PictureUnit *unit, const PictureMachine *from, bool homeless,
                      const Plan *plan) {
        Choice choice;
        int r = add_row(forecast, picture_unit_name(unit), from, place_of(unit), homeless, reason_of(after, unit, plan, &choice));

        if (r >= 0)
                forecast->rows[forecast->length - 1].choice = choice;
        return r;
}

static bool same_machine(const PictureMachine *a, const PictureMachine *b) {
        return a && b ? str_equals(a->id, b->id) : a == b;
}

static bool is_wanted(const PictureUnit *unit) {
        return unit && unit->desired != UNIT_INACTIVE && !unit->requirements->global;
}

static int compare_unit(const Picture *before, const Picture *after, const PictureUnit *unit, const Plan *plan, Forecast *forecast) {
        const PictureUnit *old = picture_unit(before, picture_unit_name(unit));
        const PictureMachine *from = place_of(old), *to = place_of(unit);
        bool homeless = is_wanted(unit) && !to;

        if (unit->requirements->global || (same_machine(from, to) && !(homeless && !is_wanted(old))))
                return 0;
        if (is_wanted(unit))
                return add_wanted(forecast, after, unit, from, homeless, plan);
        return add_row(forecast, picture_unit_name(unit), from, to, homeless, strdup("its desired state is inactive"));
}

static bool runs_globally(const PictureUnit *unit, const PictureMachine *machine) {
        return unit && machine && unit->requirements->global && picture_occupies(unit, machine);
}

/* A row for each machine on which a global unit begins or ends. That it ends with a machine that is lost is no news. */
static int compare_global(const Picture *before, const Picture *after, const char *name, Forecast *forecast) {
        const PictureUnit *old = picture_unit(before, name), *unit = picture_unit(after, name);
        bool wanted = unit && unit->requirements->global && unit->desired != UNIT_INACTIVE;
        const char *why_not = !unit ? "it is destroyed" : wanted ? "it is global, and can no longer run there" : "it is no longer a running global unit";
        size_t places = 0, rows = forecast->length;

        for (size_t slot = 0; slot < after->n_slots; slot++) {
                const PictureMachine *machine = after->slots[slot];
                bool was, is;

                if (!machine || !machine->present)
                        continue;
                was = runs_globally(old, picture_machine(before, machine->id));
                is = runs_globally(unit, machine);
                places += is;
                if (was != is && add_row(forecast, name, was ? machine : NULL, is ? machine : NULL, false, strdup(is ? "it is global" : why_not)) < 0)
                        return -ENOMEM;
        }
        if (!wanted || places > 0 || (old && old->desired != UNIT_INACTIVE && old->requirements->global && rows == forecast->length))
                return 0;
        return add_row(forecast, name, NULL, NULL, true, strdup("it is global, and no machine can run it"));
}

static int compare_globals(const Picture *before, const Picture *after, Forecast *forecast) {
        for (size_t i = 0; i < after->globals.length; i++)
                if (compare_global(before, after, picture_unit_name(after->globals.items[i]), forecast) < 0)
                        return -ENOMEM;
        for (size_t i = 0; i < before->globals.length; i++) {
                const char *name = picture_unit_name(before->globals.items[i]);
                const PictureUnit *unit = picture_unit(after, name);

                if ((!unit || !unit->requirements->global) && compare_global(before, after, name, forecast) < 0)
                        return -ENOMEM;
        }
        return 0;
}

static int compare_rows(const void *a, const void *b) {
        const ForecastRow *x = a, *y = b;

        return strcmp(x->unit, y->unit) ?: strcmp(x->to ?: x->from ?: "", y->to ?: y->from ?: "");
}

/* What is still on these machines when their drain has ended fits nowhere else. */
static int add_left(const Picture *after, const StringList *drained, Forecast *forecast) {
        for (size_t i = 0; i < after->units.length; i++) {
                const PictureUnit *unit = after->units.items[i];
                const PictureMachine *place = is_wanted(unit) ? place_of(unit) : NULL;

                if (place && string_list_contains(drained, place->id) && add_wanted(forecast, after, unit, place, true, &(Plan){0}) < 0)
                        return -ENOMEM;
        }
        return 0;
}

static int add_outage(const Picture *after, Forecast *forecast) {
        _cleanup_outage_ Outage outage = {0};
        int r = schedule_find_outage(after, false, &outage);

        for (size_t i = 0; r >= 0 && i < outage.units.length; i++)
                r = string_list_add(i < outage.n_stopped ? &forecast->stopped : &forecast->needing, picture_unit_name(outage.units.items[i]));
        return r;
}

/* `plan` has led from one picture to the other. `drained` may be NULL. */
static int compare_pictures(const Picture *before, const Picture *after, const Plan *plan, const StringList *drained, Forecast *ret) {
        _cleanup_forecast_ Forecast forecast = {0};
        int r = drained ? add_left(after, drained, &forecast) ?: add_outage(after, &forecast) : 0;

        for (size_t i = 0; r >= 0 && i < after->units.length; i++)
                r = compare_unit(before, after, after->units.items[i], plan, &forecast);
        for (size_t i = 0; r >= 0 && i < before->units.length; i++) {
                const PictureUnit *unit = before->units.items[i];

                if (!picture_unit(after, picture_unit_name(unit)) && place_of(unit))
                        r = add_row(&forecast, picture_unit_name(unit), unit->target, NULL, false, strdup("it is destroyed"));
        }
        if (r >= 0)
                r = compare_globals(before, after, &forecast);
        if (r < 0)
                return r;
        if (forecast.length > 1)
                qsort(forecast.rows, forecast.length, sizeof(*forecast.rows), compare_rows);
        *ret = forecast;
        forecast = (Forecast){0};
        return 0;
}

int schedule_forecast(const Picture *before, Picture *after, Forecast *ret) {
        _cleanup_plan_ Plan plan = {0};
        int r = schedule_plan(after, &plan);

        return r < 0 ? r : compare_pictures(before, after, &plan, NULL, ret);
}

int schedule_assume_home(Picture *picture, const char *volume) {
        _cleanup_volume_group_ VolumeGroup group = {0};
        _cleanup_plan_ Plan plan = {0};
        _cleanup_picture_ Picture placed = {0};
        const PictureMachine *machine;
        const char *found = NULL;

        if (picture_home(picture, volume))
                return 0;
        for (size_t i = 0; i < picture->with_volumes.length; i++) { /* the rest of a large team needs no forecast each */
                const PictureUnit *unit = picture->with_volumes.items[i];
                const TeamSurvey *survey = unit->team && string_list_contains(&unit->requirements->volumes, volume) ? team_survey(picture, unit->team) : NULL;

                if (survey && survey->home && !survey->stray)
                        return picture_set_home(picture, volume, survey->home);
        }
        if (picture_copy(picture, &placed) < 0 || schedule_plan(&placed, &plan) < 0 || schedule_group_volumes(&placed, volume, &group) < 0)
                return -ENOMEM;
        for (size_t i = 0; !found && i < group.volumes.length; i++)
                found = picture_home(picture, group.volumes.items[i]);
        machine = found ? picture_machine(&placed, found) : schedule_choose_home(&placed, &group, NULL, NULL);
        return machine ? picture_set_home(picture, volume, machine->id) : 0;
}

int schedule_settle(const Picture *picture, Picture *ret) {
        _cleanup_picture_ Picture copy = {0};
        _cleanup_plan_ Plan due = {0};

        if (picture_copy(picture, &copy) < 0 || schedule_plan(&copy, &due) < 0)
                return -ENOMEM;
        *ret = copy;
        copy = (Picture){0};
        return 0;
}

/* Appends the steps of one pass of the scheduler. */
static int add_pass(Picture *picture, Plan *plan) {
        _cleanup_plan_ Plan pass = {0};

        if (schedule_plan(picture, &pass) < 0 || array_reserve(&plan->steps, &plan->capacity, plan->length + pass.length) < 0)
                return -ENOMEM;
        for (size_t i = 0; i < pass.length; i++)
                plan->steps[plan->length++] = pass.steps[i];
        pass.length = 0;
        return 0;
}

static int finish_hand_overs(Picture *picture) {
        for (size_t i = 0; picture->moving > 0 && i < picture->units.length; i++) {
                const PictureUnit *unit = picture->units.items[i];

                if (unit->source && picture_set_target(picture, picture_unit_name(unit), unit->target->id) < 0)
                        return -ENOMEM;
        }
        return 0;
}

/* Plays the engine's rounds (see engine_plan_moves()). They end, because no unit comes to a machine that is being drained. */
static int play_drains(Picture *picture, Plan *plan) {
        for (;;) {
                _cleanup_buffer_ Buffer reason = BUFFER_INIT;
                PictureUnit *unit;
                Decision decision;
                Choice choice;
                size_t first;

                if (add_pass(picture, plan) < 0 || finish_hand_overs(picture) < 0)
                        return -ENOMEM;
                unit = schedule_next_drained(picture, &decision);
                if (!unit)
                        return add_pass(picture, plan);
                first = plan->length;
                if (schedule_describe_choice(&decision, &reason, &choice) < 0 || !buffer_string(&reason) ||
                    schedule_move(picture, unit, decision.machine, buffer_string(&reason), plan) < 0)
                        return -ENOMEM;
                for (size_t i = first; i < plan->length; i++)
                        plan->steps[i].choice = choice;
        }
}

static int meet_fate(Picture *picture, const PictureMachine *machine, MachineFate fate) {
        if (fate == FATE_LOST)
                return picture_remove_machine(picture, machine->id);
        if (fate == FATE_CORDONED && machine->only_reboots) /* a cordon does not end the drain before a reboot */
                return 0;
        return picture_set_traits(picture, machine->id, machine->knows_volumes, false)
                       ?: picture_set_cordon(picture, machine->id,
                                             fate == FATE_DRAINED ? CORDON_DRAINING : fate == FATE_CORDONED ? CORDON_CLOSED : CORDON_NONE);
}

int schedule_forecast_fate(const Picture *settled, const StringList *machines, MachineFate fate, Forecast *ret) {
        _cleanup_picture_ Picture after = {0};
        _cleanup_plan_ Plan plan = {0};
        int r = picture_copy(settled, &after);

        if (r < 0)
                return r;
        for (size_t i = 0; i < machines->length; i++) {
                const PictureMachine *machine = picture_machine(settled, machines->items[i]);

                r = machine && machine->present ? meet_fate(&after, machine, fate) : -ENOENT;
                if (r < 0)
                        return r;
        }
        r = fate == FATE_LOST ? add_pass(&after, &plan) : play_drains(&after, &plan);
        return r < 0 ? r : compare_pictures(settled, &after, &plan, fate == FATE_DRAINED ? machines : NULL, ret);
}

static int undo_loss(const Picture *settled, Picture *scratch, const PictureMachine *lost, const Plan *plan) {
        if (picture_copy_machine(lost, scratch) < 0)
                return -ENOMEM;
        for (size_t i = 0; i < plan->length; i++) {
                const PictureUnit *unit = picture_unit(settled, plan->steps[i].unit);

                if (picture_set_placement(scratch, plan->steps[i].unit, unit->target ? unit->target->id : NULL,
                                          unit->source ? unit->source->id : NULL) < 0)
                        return -ENOMEM;
        }
        return 0;
}

int schedule_forecast_one_loss(const Picture *settled, Picture *scratch, const char *id, Forecast *ret) {
        const PictureMachine *lost = picture_machine(settled, id);
        _cleanup_forecast_ Forecast forecast = {0};
        _cleanup_plan_ Plan plan = {0};

        if (!lost || !lost->present)
                return -ENOENT;
        if (picture_remove_machine(scratch, id) < 0 || schedule_plan(scratch, &plan) < 0 ||
            compare_pictures(settled, scratch, &plan, NULL, &forecast) < 0 || undo_loss(settled, scratch, lost, &plan) < 0)
                return -ENOMEM;
        *ret = forecast;
        forecast = (Forecast){0};
        return 0;
}
