#include "fleet/schedule/forecast.h"

#include <errno.h>
#include <stdlib.h>

#include "base/array.h"
#include "fleet/schedule/homes.h"
#include "fleet/schedule/teams.h"

void forecast_deinit(Forecast *forecast) {
        for (size_t i = 0; i < forecast->length; i++) {
                free(forecast->rows[i].unit);
                free(forecast->rows[i].from);
                free(forecast->rows[i].to);
                free(forecast->rows[i].reason);
        }
        free(forecast->rows);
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

static char *reason_of(const Picture *after, const PictureUnit *unit, const Plan *plan) {
        Buffer text = BUFFER_INIT;
        Decision decision;

        for (size_t i = plan->length; i > 0; i--)
                if (plan->steps[i - 1].kind == PLAN_SCHEDULE && str_equals(plan->steps[i - 1].unit, picture_unit_name(unit)))
                        return strdup(plan->steps[i - 1].reason);
        decision = schedule_decide(after, unit);
        (void)schedule_describe(&decision, &text);
        return buffer_steal_string(&text, NULL);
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
        return add_row(forecast, picture_unit_name(unit), from, to, homeless,
                       is_wanted(unit) ? reason_of(after, unit, plan) : strdup("its desired state is inactive"));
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

int schedule_forecast(const Picture *before, Picture *after, Forecast *ret) {
        _cleanup_plan_ Plan plan = {0};
        _cleanup_forecast_ Forecast forecast = {0};
        int r = schedule_plan(after, &plan);

        for (size_t i = 0; r >= 0 && i < after->units.length; i++)
                r = compare_unit(before, after, after->units.items[i], &plan, &forecast);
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

int schedule_forecast_loss(const Picture *picture, const StringList *machines, Forecast *ret) {
        Picture before = {0}, after = {0};
        Plan due = {0};
        int r = 0;

        for (size_t i = 0; r >= 0 && i < machines->length; i++) {
                const PictureMachine *machine = picture_machine(picture, machines->items[i]);

                if (!machine || !machine->present)
                        r = -ENOENT;
        }
        if (r >= 0)
                r = picture_copy(picture, &before);
        if (r >= 0)
                r = schedule_plan(&before, &due); /* what is to happen anyway is not the loss's doing */
        if (r >= 0)
                r = picture_copy(&before, &after);
        for (size_t i = 0; r >= 0 && i < machines->length; i++)
                r = picture_remove_machine(&after, machines->items[i]);
        if (r >= 0)
                r = schedule_forecast(&before, &after, ret);
        plan_deinit(&due);
        picture_deinit(&before);
        picture_deinit(&after);
        return r;
}
