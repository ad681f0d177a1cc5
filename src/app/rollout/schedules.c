/*
 * Keeps a change from ending a run of a scheduled service.
 *
 * Usually the rollout gives the service its new text at once, and the agent lets the run finish with the earlier one
 * (fleet/agent/agent-schedules.c). The agent cannot do that for a service that goes, moves, or claims other volumes, ports
 * or networks. Then the rollout waits for the run, as late as it can without keeping another service off. It also waits
 * before it stops a database that the run depends on. No wait lasts for ever, and none ends with a kill.
 */
#include <errno.h>
#include <inttypes.h>

#include "app/rollout/internal.h"
#include "base/text.h"

#define RUN_WAIT (600 * USEC_PER_SEC)

static const Instance *timer_of(const Rollout *run, const Instance *instance) {
        return instances_find(&run->app->instances,
                              app_unit_name(run->app->name, instance->service.text, instance->number, "timer").text);
}

static bool has_schedule(const Rollout *run, const Instance *instance) {
        if (instance->is_timer || instance->desired != UNIT_LOADED || !instance->is_present)
                return false;
        return instance_has_run(instance) || timer_of(run, instance)->exists;
}

/* ---- waiting ---- */

/* Whether the run under way is the first of this instance that the rollout has met. An older fleet does not date runs. */
static bool is_first_run(Rollout *run, const Instance *instance) {
        _cleanup_free_ char *begun = str_printf("%" PRIu64, instance->state.triggered);

        if (!begun ||
            (!pairs_has(&run->first_runs, instance->unit) && pairs_set(&run->first_runs, instance->unit, begun) < 0)) {
                run->lacks_memory = true;
                return true;
        }
        return str_equals(pairs_get(&run->first_runs, instance->unit), begun);
}

/* `reason` is a clause such as "it is removed". */
static void await_run(Rollout *run, const Instance *instance, const char *reason) {
        const AppName container = app_container_name(run->app->name, instance->service.text, instance->number);

        run->awaited_run = instance;
        if (string_list_contains(&run->told_runs, instance->unit))
                return;
        run->lacks_memory |= string_list_add(&run->told_runs, instance->unit) < 0;
        rollout_tell(run, ROLLOUT_SAY,
                     "Waiting for the run of %s to end, since %s. \"faering containers stop %s\" on %s ends it now",
                     instance->service.text, reason, container.text, instance->machine);
}

/*
 * The timer must have stopped before the service is touched, or a run could begin just then. It stays on during the
 * first run, which may be long, so that a command which ends meanwhile leaves the schedule as it is.
 */
bool schedule_holds_back(Rollout *run, const Instance *instance, const char *reason) {
        const Instance *timer = timer_of(run, instance);
        const bool has_run = instance_has_run(instance);

        if (!has_schedule(run, instance))
                return false;
        if (run->request.verb >= CHANGE_STOP) /* it ends a run, but must first know whether there is one */
                return instance_has_stopped(instance) &&
                       (timer->desired == UNIT_LAUNCHED || !instance_has_stopped(timer));
        if (has_run)
                await_run(run, instance, reason);
        if (has_run && instance->state.triggered > 0 && is_first_run(run, instance))
                return true;
        if (timer->desired == UNIT_LAUNCHED)
                rollout_put(run, timer->unit, NULL, UNIT_LOADED);
        return has_run || timer->desired == UNIT_LAUNCHED || !instance_has_stopped(timer);
}

int schedules_check_wait(Rollout *run, Error *error) {
        const Instance *instance = run->awaited_run;
        const Usec limit = run->request.wait > 0 ? run->request.wait : RUN_WAIT;

        if (!instance || run->outcome != ROLLOUT_UNDER_WAY) {
                run->run_awaited = 0;
                return 0;
        }
        if (run->run_awaited == 0)
                run->run_awaited = run->now;
        rollout_look_again(run, run->run_awaited + limit);
        if (run->now < run->run_awaited + limit || run->has_acted)
                return 0;
        return error_set(error, -ETIMEDOUT,
                         "the run of %s has not ended after %g s, and goes on. --wait 3h would wait longer for it",
                         instance->service.text, (double)limit / USEC_PER_SEC);
}

/* ---- a new text ---- */

/* Appends the lines of [X-Fleet] that fleet acts on while a machine still runs the earlier text. */
static void list_claims(const char *text, Buffer *to) {
        Slice rest = slice_from(strstr(text, "\n[X-Fleet]\n") ?: ""), line;

        while (slice_split(&rest, '\n', &line) && !slice_equals(line, slice_from("[X-Faering]")))
                if (!str_starts_with(line.data, "Files=") && !str_starts_with(line.data, "Copy"))
                        (void)buffer_append(to, line.data, line.length);
}

/* `version` may be NULL, or lack the service. */
static bool has_other_claims(const Part *part, const AppOptions *options, const Version *version) {
        const Service *old = version_service(version, part->service->name);
        _cleanup_free_ char *text = old ? service_text(options, version, old, false) : NULL;
        _cleanup_buffer_ Buffer before = BUFFER_INIT, after = BUFFER_INIT;

        if (!text)
                return old;
        list_claims(text, &before);
        list_claims(part->texts[FORM_SERVICE], &after);
        return !str_equals(text_of(&before), text_of(&after));
}

/* Why the agent could not keep a run going once the unit has its new text, or NULL. */
static const char *find_obstacle(const Rollout *run, const Unit *unit) {
        const Application *app = run->app;
        const Part *part = unit->part;
        bool differs = has_other_claims(part, &app->head.before, app->current) ||
                       has_other_claims(part, &app->head.options, app->pending);

        for (size_t i = 0; i < app->n_superseded; i++)
                differs |= has_other_claims(part, &app->head.options, app->superseded[i]);
        if (part->service->kind != SERVICE_SCHEDULED)
                return "it loses its schedule";
        if (differs)
                return "its volumes, networks or other needs change";
        return unit_instance(run, unit)->state.spares_runs ? NULL : "a machine has an older release";
}

bool schedule_holds_unit_back(Rollout *run, const Unit *unit) {
        const Instance *instance = unit_instance(run, unit);
        const char *obstacle;

        if (unit->is_timer) /* the service may still need its timer to be off */
                return unit->part->units[unit->number - 1].phase == PHASE_PENDING;
        if (!has_schedule(run, instance) || unit_has_its_text(run, unit))
                return false;
        if (unit->part->obstacle && !run->goes_back) /* it will not be changed */
                return false;
        obstacle = find_obstacle(run, unit);
        return obstacle && schedule_holds_back(run, instance, obstacle);
}

/* ---- before anything stops ---- */

/* Adds the services that this one depends on, directly or not, in the version that has started its run. */
static void find_needs(Rollout *run, const char *name, StringList *needs) {
        run->lacks_memory |= string_list_add(needs, name) < 0;
        for (size_t i = 0; i < needs->length; i++) {
                const Service *service = version_service(run->app->current, needs->items[i])
                                                 ?: version_service(run->app->pending, needs->items[i]);

                for (size_t k = 0; service && k < service->n_needs; k++)
                        run->lacks_memory |= list_add_once(needs, service->needs[k].service) < 0;
        }
}

static bool is_leaving(const Rollout *run, const char *service) {
        return string_list_contains(&run->leaving, app_unit_name(run->app->name, service, 1, "service").text);
}

/* Whether the service looks like a database, works, and is about to be stopped. A run may hang on one that does not work. */
static bool interrupts_database(const Rollout *run, const char *name) {
        const Part *part = map_get(&run->by_service, slice_from(name));

        if (!part || part->service->kind != SERVICE_LASTING || !part->service->writes_data ||
            part->service->publish.keys.length > 0)
                return false;
        for (const Unit *unit = part->units; unit < part->units + part->n_units; unit++)
                if (unit_needs_change(run, unit) && unit_verdict_now(run, unit).kind == VERDICT_WORKS)
                        return true;
        return false;
}

/* The name of such a database among those that the instance depends on, or NULL. Borrowed from `needs`. */
static const char *find_interrupted(const Rollout *run, const StringList *needs) {
        for (size_t i = 1; i < needs->length; i++)
                if (interrupts_database(run, needs->items[i]))
                        return needs->items[i];
        return NULL;
}

bool schedule_leaves_last(Rollout *run, const Instance *instance) {
        _cleanup_string_list_ StringList needs = {0};

        if (run->request.verb >= CHANGE_STOP || !instance_has_run(instance) ||
            application_is_in_the_way(run->app, run->version, instance->service.text))
                return false;
        find_needs(run, instance->service.text, &needs);
        for (size_t i = 1; i < needs.length; i++)
                if (is_leaving(run, needs.items[i]))
                        return false;
        return true;
}

static bool moves(const Rollout *run, const Instance *instance) {
        const char *machine = run->request.planned ? pairs_get(run->request.planned, instance->unit) : "";

        return *machine && !str_equals(machine, instance->machine);
}

/* The timer stays on for a move or a database. A run that begins just then fails, which is reported, and is not skipped. */
static bool holds_change_back(Rollout *run, const Instance *instance) {
        _cleanup_string_list_ StringList needs = {0};
        _cleanup_free_ char *reason = NULL;
        const char *database;

        if (string_list_contains(&run->leaving, instance->unit) && !schedule_leaves_last(run, instance))
                return schedule_holds_back(run, instance, "it must stop before the other services change");
        if (run->goes_back || !instance_has_run(instance)) /* after a failure, the way back is urgent */
                return false;
        find_needs(run, instance->service.text, &needs);
        database = find_interrupted(run, &needs);
        if ((!database && !moves(run, instance)) || !is_first_run(run, instance))
                return false;
        reason = database ? str_printf("it depends on %s, which is going to stop", database)
                          : strdup("it moves to another machine");
        run->lacks_memory |= !reason;
        await_run(run, instance, reason ?: "");
        return true;
}

bool schedules_clear_way(Rollout *run) {
        bool is_clear = true;

        if (run->request.verb >= CHANGE_STOP)
                return true;
        rollout_find_leaving(run, false);
        instances_foreach (&run->app->instances, instance)
                if (has_schedule(run, instance) && holds_change_back(run, instance))
                        is_clear = false;
        return is_clear;
}
