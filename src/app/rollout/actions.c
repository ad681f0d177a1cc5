/* Collects the actions of one step. Without memory it goes on, and the step fails as a whole. */
#include <stdio.h>

#include "app/rollout/internal.h"
#include "base/array.h"
#include "base/json.h"
#include "base/text.h"

RolloutAction *rollout_act(Rollout *run, RolloutActionKind kind, const char *unit, char *text) {
        RolloutAction *action;

        if (array_reserve(&run->actions, &run->capacity, run->n_actions + 1) < 0) {
                run->lacks_memory = true;
                free(text);
                return &run->spare;
        }
        action = &run->actions[run->n_actions++];
        *action = (RolloutAction){.kind = kind, .text = text, .machine = ""};
        TEXT_COPY(action->unit.text, unit ?: "");
        run->has_acted |= kind < ROLLOUT_CHECK_LOCK;
        return action;
}

/* The step's last change, if it is of that kind and unit. The machines of a global unit ask for the same one after the other. */
static const RolloutAction *find_repeated(const Rollout *run, RolloutActionKind kind, const char *unit) {
        for (size_t i = run->n_actions; i-- > 0;) {
                const RolloutAction *action = &run->actions[i];

                if (action->kind < ROLLOUT_CHECK_LOCK)
                        return action->kind == kind && str_equals(action->unit.text, unit) ? action : NULL;
        }
        return NULL;
}

void rollout_restart(Rollout *run, const char *unit) {
        if (!find_repeated(run, ROLLOUT_RESTART_UNIT, unit))
                (void)rollout_act(run, ROLLOUT_RESTART_UNIT, unit, NULL);
}

void rollout_put(Rollout *run, const char *unit, const char *text, UnitState desired) {
        const RolloutAction *last = find_repeated(run, ROLLOUT_PUT_UNIT, unit);
        char *copy;

        if (last && last->desired == desired && (!text || (last->text && str_equals(last->text, text))))
                return;
        copy = text ? strdup(text) : NULL;
        run->lacks_memory |= text && !copy;
        rollout_act(run, ROLLOUT_PUT_UNIT, unit, copy)->desired = desired;
}

void rollout_tell(Rollout *run, RolloutActionKind kind, const char *format, ...) {
        _cleanup_buffer_ Buffer text = BUFFER_INIT;
        va_list args;

        va_start(args, format);
        run->lacks_memory |= buffer_vprintf(&text, format, args) < 0;
        va_end(args);
        (void)rollout_act(run, kind, NULL, buffer_steal_string(&text, NULL));
}

AppName unit_label(const Unit *unit) {
        const Part *part = unit->part;
        AppName label;

        if (unit->place) {
                const char *name = json_text(unit->place->row, "hostname");

                (void)snprintf(label.text, sizeof(label.text), "%s (%.64s)", part->service->name,
                               *name ? name : unit->place->machine);
                return label;
        }
        /* With a precision of 0, printf prints no digit for the number 0. */
        (void)snprintf(label.text, sizeof(label.text), "%s%s%.0u", part->service->name, part->replicas > 1 ? " " : "",
                       part->replicas > 1 ? unit->number : 0);
        return label;
}

void unit_say(Rollout *run, const Unit *unit, const char *what, const char *more) {
        rollout_tell(run, ROLLOUT_SAY, "  %-*s  %s%s", run->width, unit_label(unit).text, what, more);
}

void rollout_look_again(Rollout *run, Usec time) {
        if (time > run->now && (run->until == 0 || time < run->until))
                run->until = time;
}

void rollout_forget_actions(Rollout *run) {
        for (size_t i = 0; i < run->n_actions; i++) {
                free(run->actions[i].text);
                string_list_deinit(&run->actions[i].machines);
        }
        run->n_actions = 0;
        run->has_acted = false;
        run->until = 0;
}
