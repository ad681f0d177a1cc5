/*
 * Leads a rollout through its stages, and keeps the head true. Before the first unit changes, the head names the change
 * and the pending version. That version becomes the current one only in the step that has seen all its new units work.
 * A failure leads through the same stages again, with the current version.
 */
#include <assert.h>
#include <errno.h>

#include "app/model/units.h"
#include "app/rollout/internal.h"

#define VOLUME_WAIT (1800 * USEC_PER_SEC) /* a move or a recovery of much data may take long */

static bool is_switch(ChangeVerb verb) {
        return verb < CHANGE_START;
}

/* ---- the parts ---- */

static void forget_parts(Rollout *run) {
        for (Part *part = run->parts; part && part < run->parts + run->n_parts; part++) {
                for (size_t i = 0; i < part->n_units; i++) {
                        free(part->units[i].machine);
                        free(part->units[i].told);
                }
                free(part->extra.told);
                free(part->units);
                unit_networking_deinit(&part->networking);
                for (Form form = 0; form < FORMS; form++)
                        free(part->texts[form]);
        }
        free(take_ptr(run->parts));
        run->n_parts = 0;
        map_deinit(&run->by_service);
}

/* How many of the part's instances the current version has just as they are wanted. -ENOMEM. */
static int count_unchanged(const Rollout *run, const Part *part) {
        const Application *app = run->app;
        const Service *old = version_service(app->current, part->service->name);
        _cleanup_free_ char *text = old ? service_text(&app->head.before, app->current, old, false) : NULL;
        const bool is_same = text && str_equals(text, part->texts[0]) && str_equals(old->timer, part->service->timer);

        if (old && !text)
                return -ENOMEM;
        return is_same ? (int)app_options_replicas(&app->head.before, old) : 0;
}

static Unit make_unit(const Rollout *run, Part *part, unsigned number, bool is_timer) {
        return (Unit){
                .part = part,
                .name = app_unit_name(run->app->name, part->service->name, number, is_timer ? "timer" : "service"),
                .number = number,
                .is_timer = is_timer};
}

/*
 * With the mark, fleet does not take the stand-in for a second instance. One instance connects from the address of its name.
 * Visitors wait for the stand-in, so it prefers a machine that need not fetch the whole image.
 */
static int write_stand_in(const Rollout *run, Part *part) {
        const Pairs *holders = run->request.image_holders;
        Slice rest = slice_from(holders ? pairs_get(holders, part->service->name) : ""), machine;
        _cleanup_buffer_ Buffer text = BUFFER_INIT;

        (void)buffer_append_string(&text, part->texts[FORM_SERVICE]);
        if (strstr(part->texts[FORM_SERVICE], "\n" APP_ENDPOINT))
                (void)buffer_append_string(&text, "StandIn=true\n");
        while (rest.length > 0 && slice_split(&rest, ' ', &machine))
                (void)buffer_printf(&text, "ImageOn=%.*s\n", (int)machine.length, machine.data);
        part->texts[FORM_STAND_IN] = buffer_steal_string(&text, NULL);
        if (!part->texts[FORM_STAND_IN])
                return -ENOMEM;
        return text_hash(part->texts[FORM_STAND_IN], part->hashes[FORM_STAND_IN], NULL);
}

static int add_part(Rollout *run, const Service *service, Error *error) {
        const size_t forms = *service->timer ? 2 : 1;
        Part *part = &run->parts[run->n_parts++];
        int unchanged;

        *part = (Part){.service = service, .replicas = application_replicas(run->app, service)};
        part->starts_first = is_switch(run->request.verb) && !list_has(run->request.crowded, service->name) &&
                             application_order(run->app, run->version, service) == ORDER_STARTS_FIRST;
        for (size_t form = 0; form < forms; form++) {
                int r;

                part->texts[form] = service_text(&run->app->head.options, run->version, service, form);
                r = part->texts[form] ? text_hash(part->texts[form], part->hashes[form], error) : -ENOMEM;
                if (r < 0)
                        return r == -ENOMEM ? r : error_prefix(error, r, "a unit of %s cannot be read", run->app->name);
        }
        unchanged = count_unchanged(run, part);
        part->units = calloc(forms * part->replicas + 1, sizeof(*part->units));
        if (unchanged < 0 || !part->units || write_stand_in(run, part) < 0 ||
            text_networking(part->texts[FORM_SERVICE], &part->networking) < 0 ||
            map_put(&run->by_service, slice_from(service->name), part, NULL) < 0)
                return -ENOMEM;
        for (; part->n_units < forms * part->replicas; part->n_units++) {
                Unit *unit = &part->units[part->n_units];

                *unit = make_unit(run, part, part->n_units % part->replicas + 1, part->n_units >= part->replicas);
                unit->is_new = unit->number > (unsigned)unchanged;
                run->width = max_of(run->width, (int)strlen(unit_label(unit).text));
        }
        part->extra = make_unit(run, part, part->replicas + 1, false);
        global_follow_machines(run, part);
        return 0;
}

/* A stop and a removal want no unit. */
static int make_parts(Rollout *run, Error *error) {
        forget_parts(run);
        if (run->request.verb >= CHANGE_STOP)
                return 0;
        run->parts = calloc(run->version->n_services + 1, sizeof(*run->parts));
        if (!run->parts)
                return -ENOMEM;
        version_foreach (run->version, service) {
                const bool is_concerned = !run->request.services || list_has(run->request.services, service->name);
                const int r = is_concerned ? add_part(run, service, error) : 0;

                if (r < 0)
                        return r;
        }
        return 0;
}

/* ---- the head ---- */

/* A pending version that never became current is abandoned, and app_prune() removes it. */
static int set_pending(Application *app, Version *version) {
        Head *head = &app->head;
        Version *old = app->pending;

        if (head->pending > 0 && head->pending != version_number(version) &&
            !numbers_have(&head->versions, head->pending) && numbers_add(&head->abandoned, head->pending) < 0)
                return -ENOMEM;
        if (old && version && old->number != version->number && !numbers_have(&head->change.superseded, old->number) &&
            (numbers_add(&head->change.superseded, old->number) < 0 || application_add_superseded(app, old) < 0))
                return -ENOMEM;
        app->pending = version_ref(version);
        head->pending = version_number(version);
        (void)version_unref(old);
        return 0;
}

/* Other applications look into the head for the names that are taken, and for the networks that they join. */
static int claim_names(Head *head, const Version *version) {
        version_foreach (version, service)
                for (size_t i = 0; i < service->own_volumes.length; i++)
                        if (list_add_once(&head->volumes, service->own_volumes.items[i]) < 0)
                                return -ENOMEM;
        head->is_removed = false;
        json_decref(head->networks);
        head->networks = json_incref(version->networks);
        return 0;
}

static int make_current(Application *app, Version *version) {
        Head *head = &app->head;
        Version *old = app->current;

        if (!numbers_have(&head->versions, version->number) && numbers_add(&head->versions, version->number) < 0)
                return -ENOMEM;
        head->current = version->number;
        app->current = version_ref(version);
        (void)version_unref(old);
        if (set_pending(app, NULL) < 0 || app_options_copy(&head->before, &head->options) < 0)
                return -ENOMEM;
        return claim_names(head, version);
}

static int copy_list(StringList *to, const StringList *from) {
        return from ? string_list_add_all(to, from) : 0;
}

/* An earlier attempt may have changed the data since its copies were made, so those are the ones to return to. */
static int mark_change(Rollout *run) {
        const RolloutRequest *request = &run->request;
        Head *head = &run->app->head;
        Change change = {.verb = request->verb,
                         .copies = head->change.copies,
                         .superseded = head->change.superseded,
                         .is_sending = request->uploads && request->uploads->length > 0,
                         .goes_back = run->goes_back};

        head->change.copies = (Pairs){0};
        head->change.superseded = (Numbers){0};
        change_deinit(&head->change);
        head->change = change;
        run->is_marked = true;
        if (pairs_add_missing(&head->change.copies, request->copies) < 0 ||
            pairs_add_missing(&head->change.homes, request->homes) < 0 ||
            copy_list(&head->change.services, request->services) < 0 ||
            copy_list(&head->change.restarts, request->restarts) < 0)
                return -ENOMEM;
        return copy_list(&head->change.unselected, request->unselected);
}

static bool has_work(const Rollout *run) {
        for (const Part *part = run->parts; part && part < run->parts + run->n_parts; part++)
                for (size_t i = 0; i < part->n_units; i++)
                        if (unit_needs_change(run, &part->units[i]))
                                return true;
        return run->leaving.length > 0 || run->request.verb == CHANGE_REMOVE;
}

/* Whether this command does all that the unfinished one was to do, so that it may take over its place in the head. */
static bool covers_change(const Rollout *run) {
        const Change *change = &run->app->head.change;
        const RolloutRequest *request = &run->request;

        if (request->verb == CHANGE_REMOVE)
                return true;
        if (run->app->pending || change->verb == CHANGE_REMOVE)
                return is_switch(request->verb);
        if (change->verb == CHANGE_NONE || !request->services)
                return true;
        for (size_t i = 0; i < change->services.length; i++)
                if (!list_has(request->services, change->services.items[i]))
                        return false;
        return change->services.length > 0;
}

static int begin_switch(Rollout *run) {
        Application *app = run->app;

        run->switches = true;
        app->head.starts_first |= !application_latest(app);
        if (run->version->number > app->head.last)
                (void)rollout_act(run, ROLLOUT_WRITE_VERSION, NULL, NULL);
        app->head.last = max_of(app->head.last, run->version->number);
        if (set_pending(app, run->version) < 0)
                return -ENOMEM;
        return claim_names(&app->head, run->version);
}

bool rollout_takes_back(const Application *app, const RolloutRequest *request) {
        const Head *head = &app->head;

        return request->verb == CHANGE_ROLLBACK && request->version->number == head->current && head->pending > 0 &&
               (head->pending != head->current || head->change.goes_back || head->change.has_failed ||
                head->change.is_sending);
}

/* On the way back, the pending version stays in the head until its units are gone. */
static int begin(Rollout *run, Error *error) {
        Application *app = run->app;
        Head *head = &app->head;
        const bool is_current = version_number(app->current) == run->version->number;
        bool is_needed;
        int r;

        run->goes_back = rollout_takes_back(app, &run->request);
        if (run->goes_back && app_options_copy(&head->options, &head->before) < 0)
                return -ENOMEM;
        r = make_parts(run, error);
        if (r < 0)
                return r;
        rollout_find_leaving(run, true);
        is_needed = has_work(run) || head->change.verb != CHANGE_NONE;
        if (is_switch(run->request.verb) &&
            (is_needed || !is_current || app->pending || !app_options_equal(&head->options, &head->before, true))) {
                run->switches = true;
                if ((!run->goes_back && begin_switch(run) < 0) || mark_change(run) < 0)
                        return -ENOMEM;
        } else if (is_needed && covers_change(run) && mark_change(run) < 0) {
                return -ENOMEM;
        }
        if (run->is_marked ||
            (is_switch(run->request.verb) && !app_options_equal(&head->options, &head->before, false)))
                (void)rollout_act(run, ROLLOUT_WRITE_HEAD, NULL, NULL);
        return 0;
}

/* ---- the end ---- */

bool rollout_can_go_back(const Rollout *run) {
        const Application *app = run->app;

        return run->switches && app->current && !run->goes_back &&
               (app->current->number != run->version->number ||
                !app_options_equal(&app->head.options, &app->head.before, true));
}

static int go_back(Rollout *run, Error *error) {
        Application *app = run->app;

        rollout_tell(run, ROLLOUT_SAY, "Going back to version %u", app->current->number);
        if (app_options_copy(&app->head.options, &app->head.before) < 0)
                return -ENOMEM;
        app->head.change.goes_back = run->goes_back = run->has_undone_failure = true;
        app->head.change.is_sending = run->has_failed = false;
        run->request.uploads = run->request.crowded = NULL;
        run->request.planned = NULL;
        run->request.wait = 0;
        (void)rollout_act(run, ROLLOUT_WRITE_HEAD, NULL, NULL);
        forget_parts(run);
        (void)version_unref(run->version);
        run->version = version_ref(app->current);
        run->stage = STAGE_AWAIT_RUNS;
        return make_parts(run, error);
}

static bool is_all_well(const Rollout *run) {
        for (size_t i = 0; i < run->n_parts; i++)
                if (!run->parts[i].is_good)
                        return false;
        return true;
}

/* Whether the cluster has just the units that are wanted, whether they work or not. */
static bool is_complete(Rollout *run) {
        for (const Part *part = run->parts; part && part < run->parts + run->n_parts; part++)
                for (size_t i = 0; i < part->n_units; i++)
                        if (!unit_has_its_text(run, &part->units[i]))
                                return false;
        rollout_find_leaving(run, true);
        return run->leaving.length == 0;
}

/* A change that has brought neither a version nor options has nothing to finish, whether it has worked or not. */
static int end(Rollout *run, Error *error) {
        Head *head = &run->app->head;
        const bool could_go_back = rollout_can_go_back(run);
        const bool stays = run->has_failed && run->switches &&
                           (could_go_back || run->goes_back || !run->app->current || !is_complete(run));

        if (run->has_failed && !run->has_undone_failure) {
                rollout_tell(run, ROLLOUT_RECORD_FAILURE, "%s", run->failure.text);
                rollout_tell_aftermath(run, could_go_back && !run->request.no_rollback);
        }
        if (run->has_failed && could_go_back && !run->request.no_rollback)
                return go_back(run, error);
        run->stage = STAGE_OVER;
        if (run->has_failed)
                run->outcome = ROLLOUT_FAILED;
        else if (run->has_undone_failure)
                run->outcome = ROLLOUT_UNDONE;
        else
                run->outcome = ROLLOUT_APPLIED;
        if (run->outcome == ROLLOUT_APPLIED && run->switches)
                run->has_lost_jobs = recoveries_tell_lost_jobs(run);
        if (!run->is_marked || run->request.verb == CHANGE_REMOVE) /* the driver also has the versions to forget */
                return 0;
        (void)rollout_act(run, ROLLOUT_WRITE_HEAD, NULL, NULL);
        head->change.has_failed = stays;
        if (stays)
                return 0;
        change_deinit(&head->change);
        return run->switches ? make_current(run->app, run->version) : 0;
}

/* ---- the stages ---- */

/* The services must still work when the last unit has gone. */
static bool tidy(Rollout *run) {
        const bool is_clear = run->has_failed || rollout_clear(run, true);

        return rollout_run(run) && is_clear;
}

static bool work_on_stage(Rollout *run) {
        switch (run->stage) {
        case STAGE_AWAIT_RUNS:
                return schedules_clear_way(run);
        case STAGE_CLEAR:
                return rollout_clear(run, false);
        case STAGE_SUBMIT:
                return rollout_submit(run);
        case STAGE_PLACE:
                return rollout_place(run);
        case STAGE_UNPIN:
                return rollout_unpin(run);
        case STAGE_UPLOAD:
                return run->has_failed || rollout_upload(run);
        case STAGE_RUN:
                return run->has_failed && !run->has_entered ? true : rollout_run(run);
        case STAGE_TIDY:
                return tidy(run);
        default:
                assert(!"this stage is no work on units");
                return true;
        }
}

/* A stage begins only on a look that shows all that the earlier ones have done. */
static int advance(Rollout *run, Error *error) {
        while (run->stage != STAGE_OVER && !run->has_acted) {
                if (run->stage == STAGE_END) {
                        const int r = end(run, error);

                        if (r < 0)
                                return r;
                        continue;
                }
                if (!run->has_entered)
                        run->entered = run->now;
                if (run->stage == STAGE_BEGIN) {
                        const int r = begin(run, error);

                        if (r < 0)
                                return r;
                } else if (!work_on_stage(run)) {
                        run->has_entered = true;
                        return 0;
                }
                run->stage++;
                run->cursor = 0;
                run->has_entered = false;
        }
        return 0;
}

/* No version could take the place of a container that may still run, so there is no way back either. */
static int wait_for_engine(Rollout *run, Error *error) {
        const Instance *instance = run->unconfirmed;
        Usec limit = max_of(run->request.wait, ROLLOUT_PATIENCE);

        if (!instance || run->outcome != ROLLOUT_UNDER_WAY) {
                run->engine_missed = 0;
                run->has_named_engine = false;
                return 0;
        }
        limit += rollout_extra_stop_time(run, instance->service.text);
        if (run->engine_missed == 0)
                run->engine_missed = run->now;
        if (!run->has_named_engine && run->now >= run->engine_missed + TELL) {
                run->has_named_engine = true;
                rollout_tell(run, ROLLOUT_SAY, "Waiting for the container engine of %s to end a container of %s",
                             instance->machine, instance->service.text);
        }
        rollout_look_again(run, run->engine_missed + (run->has_named_engine ? limit : TELL));
        if (run->now < run->engine_missed + limit || run->has_acted)
                return 0;
        return error_set(error, -ETIMEDOUT,
                         "a container of %s may still run on %s, whose container engine does not end it. See "
                         "\"systemctl status faering-containers\" there",
                         instance->service.text, instance->machine);
}

/* A move stands still while its machine cannot show that nothing writes. The version is not at fault for that. */
static int wait_for_volume(Rollout *run, Error *error) {
        const Instance *instance = run->without_data;
        Usec limit = max_of(run->request.wait, VOLUME_WAIT);

        if (!instance || run->outcome != ROLLOUT_UNDER_WAY) {
                run->data_missed = 0;
                return 0;
        }
        limit += rollout_extra_stop_time(run, instance->service.text);
        if (run->data_missed == 0)
                run->data_missed = run->now;
        rollout_look_again(run, run->data_missed + limit);
        if (run->now < run->data_missed + limit || run->has_acted)
                return 0;
        return error_set(error, -ETIMEDOUT, "%s still waits for its data: %s", instance->service.text,
                         instance->waiting);
}

int rollout_step(Rollout *rollout, Usec now, WallUsec wall, RolloutStep *ret, Error *error) {
        int r;

        assert(now > 0 && rollout->outcome == ROLLOUT_UNDER_WAY);
        rollout_forget_actions(rollout);
        rollout->now = now;
        rollout->wall = wall;
        rollout->unconfirmed = rollout->without_data = rollout->awaited_run = NULL;
        for (size_t i = 0; i < rollout->n_parts; i++)
                global_follow_machines(rollout, &rollout->parts[i]);
        recoveries_follow(rollout);
        r = rollout->lacks_memory ? -ENOMEM : advance(rollout, error);
        if (r < 0)
                return r;
        r = wait_for_engine(rollout, error);
        if (r < 0)
                return r;
        r = schedules_check_wait(rollout, error);
        if (r < 0)
                return r;
        r = wait_for_volume(rollout, error);
        if (r < 0 || rollout->lacks_memory)
                return r < 0 ? r : -ENOMEM;
        *ret = (RolloutStep){.actions = rollout->actions,
                             .n_actions = rollout->n_actions,
                             .outcome = rollout->outcome,
                             .is_well = is_all_well(rollout),
                             .has_lost_jobs = rollout->has_lost_jobs,
                             .looks_at_once = rollout->has_acted,
                             .until = rollout->until,
                             .touched = rollout->touched};
        return 0;
}

Rollout *rollout_new(Application *app, const RolloutRequest *request) {
        Rollout *rollout = calloc(1, sizeof(*rollout));

        assert(request->version);
        if (rollout)
                *rollout = (Rollout){.app = app, .request = *request, .version = version_ref(request->version)};
        return rollout;
}

Rollout *rollout_free(Rollout *rollout) {
        if (!rollout)
                return NULL;
        rollout_forget_actions(rollout);
        forget_parts(rollout);
        string_list_deinit(&rollout->leaving);
        string_list_deinit(&rollout->told_runs);
        pairs_deinit(&rollout->first_runs);
        pairs_deinit(&rollout->lost_homes);
        string_list_deinit(&rollout->early_jobs);
        string_list_deinit(&rollout->recovered);
        (void)version_unref(rollout->version);
        free(rollout->actions);
        free(rollout);
        return NULL;
}

/* A deploy that was still sending files cannot go on without its folder. */
RolloutRequest rollout_resumption(const Application *app, const Change *change) {
        const bool goes_back = app->current && (change->goes_back || change->is_sending);

        return (RolloutRequest){.verb = goes_back ? CHANGE_ROLLBACK : head_unfinished(&app->head),
                                .version = goes_back ? app->current : application_latest(app),
                                .services = change->services.length > 0 ? &change->services : NULL,
                                .restarts = &change->restarts,
                                .homes = &change->homes,
                                .unselected = &change->unselected};
}
