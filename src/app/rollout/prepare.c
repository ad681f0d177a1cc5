/* The stages before any service starts: what is in the way goes, and the new units get their machines and their files. */
#include <stdio.h>

#include "app/rollout/internal.h"

#define PLACING (10 * USEC_PER_SEC) /* after that, the rest is placed in any order */
#define PINNED (60 * USEC_PER_SEC)  /* after that, the plan's machine is not going to take a unit */

/* ---- what must go ---- */

static bool is_replaced_in_place(const Rollout *run, const Part *part, const Instance *instance) {
        return str_equals(instance->hash, part->hashes[instance->is_timer]) ||
               !application_is_in_the_way(run->app, run->version, part->service->name);
}

/* An earlier command may have left it, or it is the last of those that a smaller scale takes away. */
static bool can_stand_in(const Part *part, const Instance *instance) {
        return part->starts_first && instance->number == part->extra.number &&
               instance_verdict(instance, SERVICE_LASTING).kind == VERDICT_WORKS;
}

static bool must_leave(Rollout *run, const Instance *instance, bool is_end) {
        const RolloutRequest *request = &run->request;
        Part *part = map_get(&run->by_service, slice_from(instance->service.text));

        if (request->services && !list_has(request->services, instance->service.text))
                return false;
        if (request->verb >= CHANGE_STOP)
                return request->verb == CHANGE_REMOVE || instance->desired == UNIT_LAUNCHED ||
                       !instance_has_stopped(instance);
        if (instance->is_one_off || (!is_end && instance->is_done))
                return false;
        if (part && instance->number <= part->replicas && part->texts[instance->is_timer])
                return !is_end && !is_replaced_in_place(run, part, instance);
        if (is_end || !part || !can_stand_in(part, instance))
                return true;
        part->stand_in = STAND_IN_SERVES;
        return false;
}

/* The instances of a global unit follow each other. */
static bool is_last(const StringList *units, const char *unit) {
        return units->length > 0 && str_equals(units->items[units->length - 1], unit);
}

void rollout_find_leaving(Rollout *run, bool is_end) {
        string_list_deinit(&run->leaving);
        instances_foreach (&run->app->instances, instance)
                if (must_leave(run, instance, is_end))
                        run->lacks_memory |= !is_last(&run->leaving, instance->unit) &&
                                             string_list_add(&run->leaving, instance->unit) < 0;
}

static void announce_leaving(Rollout *run) {
        run->touched += run->leaving.length;
        for (size_t i = 0; run->request.verb < CHANGE_STOP && i < run->leaving.length; i++) {
                const Instance *instance = instances_find(&run->app->instances, run->leaving.items[i]);
                const Part *part = map_get(&run->by_service, slice_from(instance->service.text));
                const bool returns = part && instance->number <= part->replicas && part->texts[instance->is_timer];

                if (!returns || (instance->number == 1 && !instance->is_timer))
                        rollout_tell(run, ROLLOUT_SAY, "  %-*s  %s", run->width, instance->service.text,
                                     returns ? "stopping, for a change of its network, port or machine"
                                             : "removing an instance");
        }
}

static bool is_at_rest(const Instance *instance) {
        return instance->desired != UNIT_LAUNCHED && instance_has_stopped(instance);
}

bool rollout_stop_unit(Rollout *run, const Instance *instance, bool destroys) {
        rollout_await(run, instance);
        if (instance->desired == UNIT_LAUNCHED)
                rollout_put(run, instance->unit, NULL, UNIT_LOADED);
        else if (instance->desired == UNIT_LOADED && !instance->state.launched && !instance_has_stopped(instance))
                rollout_put(run, instance->unit, NULL, UNIT_INACTIVE); /* fleet leaves alone what a timer has started */
        else if (destroys && instance->exists && is_at_rest(instance))
                (void)rollout_act(run, ROLLOUT_DESTROY_UNIT, instance->unit, NULL);
        return destroys ? !instance->exists : is_at_rest(instance);
}

/* Sets the services that the leaving units which still run depend on, in either version. */
static void find_needed(Rollout *run, Map *needed) {
        const Version *versions[] = {run->app->current, run->app->pending};

        for (size_t i = 0; i < run->leaving.length; i++) {
                const Instance *instance = instances_find(&run->app->instances, run->leaving.items[i]);

                for (size_t k = 0; k < ARRAY_SIZE(versions) && !is_at_rest(instance); k++) {
                        const Service *service = version_service(versions[k], instance->service.text);

                        for (size_t n = 0; service && n < service->n_needs; n++)
                                run->lacks_memory |=
                                        map_put(needed, slice_from(service->needs[n].service), run, NULL) < 0;
                }
        }
}

/* A scheduled run that is in nobody's way goes on while the other services change. Its unit leaves at the end. */
static void put_off_runs(Rollout *run) {
        _cleanup_string_list_ StringList now = {0};

        for (size_t i = 0; i < run->leaving.length; i++)
                if (!schedule_leaves_last(run, instances_find(&run->app->instances, run->leaving.items[i])))
                        run->lacks_memory |= string_list_add(&now, run->leaving.items[i]) < 0;
        string_list_swap(&run->leaving, &now);
}

/* Each unit stops before those that it depends on. Two versions can order services in opposite ways; then all go at once. */
bool rollout_clear(Rollout *run, bool is_end) {
        _cleanup_map_ Map needed = {0};
        bool is_stuck = true, is_over = true;

        if (!run->has_entered)
                rollout_find_leaving(run, is_end);
        if (!is_end)
                put_off_runs(run);
        if (!run->has_entered)
                announce_leaving(run);
        find_needed(run, &needed);
        for (size_t i = 0; i < run->leaving.length; i++) {
                const Instance *instance = instances_find(&run->app->instances, run->leaving.items[i]);

                is_stuck &= is_at_rest(instance) || (instance->desired == UNIT_LAUNCHED &&
                                                     map_get(&needed, slice_from(instance->service.text)));
        }
        for (size_t i = 0; i < run->leaving.length; i++) {
                const Instance *instance = instances_find(&run->app->instances, run->leaving.items[i]);

                if ((!is_stuck && map_get(&needed, slice_from(instance->service.text))) ||
                    schedule_holds_back(run, instance, "it is removed"))
                        is_over = false;
                else
                        is_over &= rollout_stop_unit(run, instance, run->request.verb != CHANGE_STOP);
        }
        return is_over;
}

/* ---- machines ---- */

static const char *planned_home(const Rollout *run, const Unit *unit) {
        return run->goes_back ? "" : pairs_get(&run->app->head.change.homes, unit->name.text);
}

/*
 * A volume stays where it is made. So while fleet chooses that, the unit's text allows only the machine of the plan. fleet
 * refuses Conflicts= beside MachineID=. The plan has kept to it, and it is back before the unit starts.
 */
static void submit_pinned(Rollout *run, Unit *unit) {
        _cleanup_buffer_ Buffer pinned = BUFFER_INIT;
        Slice rest = slice_from(unit_text(unit)), line;

        while (slice_split(&rest, '\n', &line) && rest.data) {
                if (!str_starts_with(line.data, "Conflicts="))
                        (void)buffer_append(&pinned, line.data, line.length + 1);
                if (slice_equals(line, slice_from("[X-Fleet]")))
                        (void)buffer_printf(&pinned, "MachineID=%s\n", planned_home(run, unit));
        }
        run->lacks_memory |= !buffer_string(&pinned);
        unit->is_pinned = true;
        rollout_put(run, unit->name.text, buffer_string(&pinned), UNIT_INACTIVE);
}

/* fleet must know all units before it chooses the machine for the first, and all names must exist before a program looks one up. */
bool rollout_submit(Rollout *run) {
        for (Part *part = run->parts; part && part < run->parts + run->n_parts; part++)
                for (Unit *unit = part->units; unit < part->units + part->n_units; unit++) {
                        const Instance *instance = unit_instance(run, unit);
                        const bool is_idle = instance->desired != UNIT_LAUNCHED && !*instance->machine;

                        if (is_idle && *planned_home(run, unit))
                                submit_pinned(run, unit);
                        else if (is_idle && !unit_has_its_text(run, unit))
                                rollout_put(run, unit->name.text, unit_text(unit), UNIT_INACTIVE);
                }
        return true;
}

static bool awaits_machine(const Instance *instance) {
        return !*instance->machine && !instance->is_unplaceable && !instance->needs_decision;
}

/* Places the new units one after the other, as the plan has assumed. Only those with data take a moment for that. */
bool rollout_place(Rollout *run) {
        const bool has_time = run->now < run->entered + PLACING;

        rollout_look_again(run, run->entered + PLACING);
        for (; run->cursor < run->n_parts; run->cursor++) {
                const Part *part = &run->parts[run->cursor];
                const bool waits = has_time && version_stays_with_data(run->version, part->service->name);

                for (const Unit *unit = part->units; unit < part->units + part->n_units; unit++) {
                        const Instance *instance = unit_instance(run, unit);

                        if (!part->service->is_spread && !unit->is_pinned)
                                continue;
                        if (instance->desired == UNIT_INACTIVE)
                                rollout_put(run, unit->name.text, NULL, UNIT_LOADED);
                        if (waits && part->service->volumes.length > 0 && instance->desired != UNIT_LAUNCHED &&
                            awaits_machine(instance))
                                return false;
                }
        }
        return true;
}

/* Returns whether it is decided where the unit runs. */
static bool check_home(Rollout *run, Unit *unit) {
        const Instance *instance = unit_instance(run, unit);
        _cleanup_free_ char *why = NULL;

        if (instance->needs_decision) {
                (void)rollout_act(run, ROLLOUT_SETTLE_VOLUMES, unit->name.text, NULL);
                run->entered = 0; /* a person takes any time */
                return false;
        }
        if (*instance->machine && !*instance->waiting)
                return true;
        if (!instance->is_unplaceable && run->now < run->entered + PINNED)
                return false;
        why = str_printf("the plan has named the machine %s, but it cannot run there: %s. No service was started; "
                         "deploy again for a new plan",
                         planned_home(run, unit), instance->waiting);
        run->lacks_memory |= !why;
        unit_fail(run, unit, why ?: "", "");
        return true;
}

bool rollout_unpin(Rollout *run) {
        run->entered = run->entered ?: run->now;
        rollout_look_again(run, run->entered + PINNED);
        for (Part *part = run->parts; part && part < run->parts + run->n_parts; part++)
                for (Unit *unit = part->units; unit < part->units + part->n_units; unit++)
                        if (unit->is_pinned && !run->has_failed && !check_home(run, unit))
                                return false;
        for (Part *part = run->parts; part && part < run->parts + run->n_parts; part++)
                for (Unit *unit = part->units; unit < part->units + part->n_units; unit++)
                        if (unit->is_pinned)
                                rollout_put(run, unit->name.text, unit_text(unit),
                                            run->has_failed ? UNIT_INACTIVE : UNIT_LOADED);
        return true;
}

/* ---- large files ---- */

static bool gives_up(Rollout *run, Unit *unit) {
        const Instance *instance = unit_instance(run, unit);

        if (unit->stranded_since == 0 || instance->needs_decision)
                unit->stranded_since = run->now;
        rollout_look_again(run, unit->stranded_since + ROLLOUT_PATIENCE);
        if (run->now < unit->stranded_since + ROLLOUT_PATIENCE)
                return false;
        unit_fail(run, unit, *instance->waiting ? instance->waiting : "it has no machine", "");
        return true;
}

/* They go to their machine before their service starts, so that machine must be chosen first. Returns whether that is over. */
static bool upload_for(Rollout *run, Unit *unit) {
        const Instance *instance = unit_instance(run, unit);
        const UnitVerdict verdict = unit_verdict_now(run, unit);
        RolloutAction *action;

        if (unit_has_its_text(run, unit) && (verdict_is_running(&verdict) || verdict.kind == VERDICT_DONE))
                return true; /* it has got its files */
        if (instance->desired == UNIT_INACTIVE)
                rollout_put(run, unit->name.text, NULL, UNIT_LOADED);
        else if (instance->needs_decision && !*instance->machine)
                (void)rollout_act(run, ROLLOUT_SETTLE_VOLUMES, unit->name.text, NULL);
        if (!instance->is_present)
                return instance->is_unplaceable || gives_up(run, unit);
        unit->stranded_since = 0;
        action = rollout_act(run, ROLLOUT_UPLOAD, unit->name.text, NULL);
        action->service = unit->part->service;
        action->machine = instance->machine;
        return true;
}

bool rollout_upload(Rollout *run) {
        for (; run->cursor < run->n_parts; run->cursor++) {
                const Part *part = &run->parts[run->cursor];

                if (part->n_units > 0 && list_has(run->request.uploads, part->service->name) &&
                    !upload_for(run, &part->units[0]))
                        return false;
        }
        if (run->is_marked && run->app->head.change.is_sending && !run->has_failed) {
                run->app->head.change.is_sending = false;
                (void)rollout_act(run, ROLLOUT_WRITE_HEAD, NULL, NULL);
        }
        return true;
}
