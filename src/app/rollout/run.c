/*
 * The main stage. A service begins when those that it depends on are ready, and its instances are replaced one by one.
 * If it starts first, an additional instance with the new text must work before any of them is touched, and serves until
 * all work again. A unit that has worked is watched until the end, since the others may take much longer.
 */
#include "app/rollout/internal.h"

/* A health check may pass at once, and the program may still find a missing setting a moment later. */
bool unit_is_settled(Rollout *run, const Unit *unit) {
        const Usec steady = unit->watch.running_since + VERDICT_STEADY;

        if (unit->phase != PHASE_GOOD || !unit_counts(unit) || unit->watch.running_since == 0 || unit->is_timer ||
            unit->part->service->kind != SERVICE_LASTING)
                return unit->phase >= PHASE_GOOD;
        rollout_look_again(run, steady);
        return run->now >= steady && !unit_verdict_now(run, unit).is_young;
}

static bool is_part_settled(Rollout *run, const Part *part) {
        for (size_t i = 0; i < part->n_units; i++)
                if (!unit_is_settled(run, &part->units[i]))
                        return false;
        return true;
}

/* ---- dependencies ---- */

/* Returns whether the part may begin, and sets its `obstacle`. A service that is no part of the rollout holds up nobody. */
static bool check_needs(const Rollout *run, Part *part) {
        const Service *service = part->service;
        bool is_ready = true;

        part->obstacle = NULL;
        for (const Dependency *need = service->needs; need && need < service->needs + service->n_needs; need++) {
                const Part *other = map_get(&run->by_service, slice_from(need->service));

                if (!other || (need->is_optional && application_why_away(run->app, run->version, need->service)))
                        continue;
                if (other->is_good && other->service->kind == SERVICE_JOB) /* the unit also needs what the job needs */
                        part->obstacle = part->obstacle ?: other->obstacle;
                if (other->is_good || (other->is_started && need->kind == NEED_STARTED))
                        continue;
                is_ready = false;
                part->obstacle = part->obstacle ?: other->broken;
        }
        return is_ready;
}

static void sum_up(const Rollout *run, Part *part) {
        part->is_good = part->is_started = true;
        part->broken = NULL;
        for (const Unit *unit = part->units; unit < part->units + part->n_units; unit++) {
                const UnitVerdict verdict = unit_verdict_now(run, unit);
                const bool runs =
                        verdict.is_launched && (verdict_is_running(&verdict) || verdict.reason == REASON_RESTARTING);

                part->is_good &= unit->phase == PHASE_GOOD;
                part->is_started &=
                        unit->phase == PHASE_GOOD || (unit->phase >= PHASE_WATCHED && unit_has_its_text(run, unit) &&
                                                      runs && !(run->has_acted && unit->began == run->now));
                if (unit->phase == PHASE_BAD)
                        part->broken = part->obstacle ?: part->service->name;
        }
}

/* ---- the stand-in ---- */

static bool would_stop_serving(const Rollout *run, const Unit *unit) {
        return unit->phase == PHASE_PENDING && !unit_has_its_text(run, unit) &&
               unit_verdict_now(run, unit).kind == VERDICT_WORKS;
}

static bool needs_stand_in(const Rollout *run, const Part *part) {
        for (size_t i = 0; part->starts_first && i < part->n_units; i++)
                if (would_stop_serving(run, &part->units[i]))
                        return true;
        return false;
}

static void follow_stand_in(Rollout *run, Part *part) {
        if (part->stand_in <= STAND_IN_SERVES)
                unit_follow(run, &part->extra);
        if (part->stand_in == STAND_IN_STARTS && part->extra.phase == PHASE_GOOD && unit_is_settled(run, &part->extra))
                part->stand_in = STAND_IN_SERVES;
        if (part->stand_in == STAND_IN_LEAVES && !unit_instance(run, &part->extra)->exists)
                part->stand_in = STAND_IN_GONE;
}

/* After a failure it stays, and serves on the way back. */
static void dismiss_stand_in(Rollout *run, Part *part) {
        const bool is_there = part->stand_in == STAND_IN_STARTS || part->stand_in == STAND_IN_SERVES;

        if (is_there && !run->has_failed &&
            ((part->is_good && is_part_settled(run, part)) || part->extra.phase == PHASE_BAD)) {
                part->stand_in = STAND_IN_LEAVES;
                run->touched++;
                rollout_act(run, ROLLOUT_NAME_CONFLICTS, part->extra.name.text, NULL)->service = part->service;
                if (part->is_good)
                        unit_say(run, &part->extra, "removing the additional instance", "");
        }
        if (part->stand_in == STAND_IN_LEAVES && rollout_stop_unit(run, unit_instance(run, &part->extra), true))
                part->stand_in = STAND_IN_GONE;
}

/* ---- a service ---- */

/* Whether the unit runs now, and would be stopped. */
static bool is_disturbed(const Rollout *run, const Unit *unit) {
        if (unit->place &&
            unit_has_its_text(run, unit)) /* the machines of a global unit cannot take turns in a restart */
                return false;
        return unit_needs_change(run, unit) && unit_verdict_now(run, unit).kind != VERDICT_STOPPED;
}

static bool has_untouched_server(const Rollout *run, const Part *part) {
        for (size_t i = 0; i < part->n_units; i++)
                if (part->units[i].phase == PHASE_PENDING &&
                    unit_verdict_now(run, &part->units[i]).kind == VERDICT_WORKS)
                        return true;
        return false;
}

/* A unit without a machine is left out, since it may find room only when the others have been replaced. */
static bool is_broken(const Rollout *run, const Unit *unit) {
        const UnitVerdict verdict = unit_verdict_now(run, unit);

        return !unit->place && verdict.kind == VERDICT_FAILED && verdict.reason != REASON_UNPLACEABLE;
}

/*
 * The instances of a published service that need not be stopped, or that serve nobody, take the visitors while the others
 * are replaced. So they begin first. Returns whether one that has begun has still to settle.
 */
static bool begin_undisturbed(Rollout *run, Part *part, bool is_ready) {
        const bool is_served = has_untouched_server(run, part);
        bool is_busy = false;

        if (part->service->publish.keys.length == 0 || service_writes_alone(part->service))
                return false;
        for (Unit *unit = part->units; unit < part->units + part->n_units && !run->has_failed; unit++) {
                if (unit->phase == PHASE_PENDING && is_disturbed(run, unit) && !(is_served && is_broken(run, unit)))
                        continue;
                if (unit->phase == PHASE_PENDING && is_ready)
                        unit_begin(run, unit);
                is_busy |= !unit_is_settled(run, unit);
        }
        return is_busy || run->has_failed;
}

/* Services that are kept apart stand in for each other, so they take turns like the instances of one. With roles, those set the order. */
static bool awaits_partner(const Rollout *run, const Part *part) {
        const Service *service = part->service;

        for (const Part *other = run->parts; service->is_apart && other < run->parts + run->n_parts; other++) {
                const bool is_any_order = part_has_roles(part) || part_has_roles(other);

                if (other == part || (other > part && !is_any_order))
                        continue;
                if (!service_conflicts_with(service, run->app->name, other->service->name) &&
                    !service_conflicts_with(other->service, run->app->name, service->name))
                        continue;
                for (size_t i = 0; i < other->n_units; i++)
                        if (other->units[i].phase < PHASE_GOOD &&
                            (!is_any_order || other->units[i].phase != PHASE_PENDING))
                                return true;
        }
        return false;
}

static void begin_units(Rollout *run, Part *part, bool is_ready) {
        bool is_busy = begin_undisturbed(run, part, is_ready) || part->stand_in == STAND_IN_STARTS ||
                       part->stand_in == STAND_IN_LEAVES || awaits_partner(run, part);

        if (is_ready && !part->obstacle && !is_busy && part->stand_in == STAND_IN_NONE && needs_stand_in(run, part)) {
                part->stand_in = STAND_IN_STARTS;
                unit_begin_stand_in(run, &part->extra);
                is_busy = true;
        }
        for (Unit *unit = part->units; unit < part->units + part->n_units && !run->has_failed; unit++) {
                const bool waits = is_busy && (unit->is_timer || is_disturbed(run, unit));

                if (part_has_roles(part) && !part->obstacle && unit->phase == PHASE_PENDING &&
                    is_disturbed(run, unit) && roles_hold_back(run, unit))
                        continue;
                if (unit->phase == PHASE_PENDING && (part->obstacle || (is_ready && !waits)))
                        unit_begin(run, unit);
                is_busy |=
                        part->service->publish.keys.length > 0 ? !unit_is_settled(run, unit) : unit->phase < PHASE_GOOD;
        }
}

static void advance_part(Rollout *run, Part *part) {
        const bool is_ready = check_needs(run, part);

        for (size_t i = 0; i < part->n_units; i++)
                if (part->units[i].phase != PHASE_PENDING)
                        unit_follow(run, &part->units[i]);
        follow_stand_in(run, part);
        if (!run->has_failed && global_clear_way(run, part))
                begin_units(run, part, is_ready);
        if (!run->has_failed && part->service->is_global && is_part_settled(run, part))
                global_end_roll(run, part);
        sum_up(run, part);
        dismiss_stand_in(run, part);
}

/* ---- all services ---- */

/* After a failure, a job or a service that is busy with its data is not cut off for the sake of another. */
static bool must_finish(const Rollout *run, const Unit *unit) {
        const Service *service = unit->part->service;
        const UnitVerdict verdict = unit_verdict_now(run, unit);

        if (unit->phase == PHASE_STOPPING)
                return true;
        return (unit->phase == PHASE_TRIAL || unit->phase == PHASE_WATCHED) && unit_counts(unit) &&
               (service->kind == SERVICE_JOB || service->writes_data) && verdict.kind != VERDICT_WORKS &&
               (verdict_is_running(&verdict) || verdict.reason == REASON_BEGINS || verdict.reason == REASON_ENDING);
}

/* A version that stays must not be off because one of its services does not work. fleet holds each unit until its turn. */
static void launch_the_rest(Rollout *run) {
        for (Part *part = run->parts; part && part < run->parts + run->n_parts; part++)
                for (Unit *unit = part->units; unit < part->units + part->n_units; unit++)
                        if (unit_instance(run, unit)->desired != unit_desired(unit) && unit->phase != PHASE_STOPPING &&
                            !unit->was_launched && unit_needs_change(run, unit)) {
                                unit->was_launched = true;
                                rollout_put(run, unit->name.text, unit_text(unit), unit_desired(unit));
                        }
}

bool rollout_run(Rollout *run) {
        bool is_over = true;

        for (size_t i = 0; i < run->n_parts; i++)
                advance_part(run, &run->parts[i]);
        for (const Part *part = run->parts; part && part < run->parts + run->n_parts; part++) {
                for (const Unit *unit = part->units; unit < part->units + part->n_units; unit++)
                        is_over &= run->has_failed ? !must_finish(run, unit) : unit_is_settled(run, unit);
                is_over &= run->has_failed || part->broken || part->stand_in == STAND_IN_NONE ||
                           part->stand_in == STAND_IN_GONE;
        }
        if (is_over && !run->has_failed && !roles_are_settled(run))
                return false;
        if (is_over && !run->has_acted &&
            (!run->has_failed || (run->version->number == run->app->head.current && !rollout_can_go_back(run))))
                launch_the_rest(run);
        return is_over && !run->has_acted;
}
