/*
 * Brings an application's units in line with a version. A service begins when those that it depends on are ready, and its
 * instances are replaced one by one. Each replacement is a trial that fleet judges and undoes by itself, so this command
 * may die at any moment. It keeps no state of its own: the next run compares the units again, and does what is left.
 */

#include "app/deploy/upload.h"
#include "app/placement.h"
#include "base/array.h"
#include "base/json.h"
#include "cli/app/rollout.h"
#include "cli/fleet/dry-run.h"
#include "cli/fleet/log-tail.h"
#include "cli/fleet/volumes.h"
#include "fleetclient/names.h"

enum {
        TRIAL_STEADY_MSEC = 3000,
        TRIAL_MARGIN_MSEC = 120000, /* for stopping the old container and creating the new one */
        PLACING_SEC = 10,           /* after that, the rest is placed in any order */
        TELL_SEC = 3,               /* a shorter wait is not worth a line */
};

typedef enum Phase {
        PHASE_PENDING,
        PHASE_STOPPING, /* for a restart */
        PHASE_TRIAL,
        PHASE_WATCHED,
        PHASE_GOOD,
        PHASE_BAD,
} Phase;

/* One unit. */
typedef struct Step {
        AppName unit;
        const char *service, *kind, *desired;
        char *text;
        const json_t *record;
        unsigned number;
        char hash[UNIT_HASH_HEX_SIZE];
        Phase phase;
        bool was_running;          /* when its trial began */
        bool is_touched, is_alone; /* alone: no other instance of the service may change meanwhile */
        InstanceWatch watch;
        Usec began;
        char *told; /* what it was last said to wait for */
} Step;

typedef struct Applying {
        App *app;
        AppChange *change;
        Step *steps; /* in the order of the services */
        size_t length, capacity;
        json_t *ready; /* service → "started", or "good" when all its steps are */
        int width;     /* of the names that are printed */
        bool has_failed, has_acted;
        bool has_lost_lock;
        Usec look_again;
} Applying;

static void applying_deinit(Applying *run) {
        for (size_t i = 0; i < run->length; i++) {
                free(run->steps[i].text);
                free(run->steps[i].told);
        }
        free(run->steps);
        json_decref(run->ready);
}

static const json_t *entry_of(const Applying *run, const Step *step) {
        return json_object_get(run->app->units, step->unit.text);
}

/* "web", or "web 2" if there are several. */
static AppName label_of(const Applying *run, const Step *step) {
        AppName label;

        (void)snprintf(label.text, sizeof(label.text), "%s", step->service);
        if (app_replicas(run->app, run->change->version, step->service) > 1)
                (void)snprintf(label.text, sizeof(label.text), "%s %u", step->service, step->number);
        return label;
}

static void say(const Applying *run, const Step *step, const char *what, const char *more) {
        _cleanup_free_ char *named = machine_names_apply(fleet_names(), more);

        printf("  %-*s  %s%s\n", run->width, label_of(run, step).text, what, named ?: more);
}

/* ---- the steps ---- */

static int add_step(Applying *run, const char *service, unsigned number, bool is_timer) {
        const json_t *record = app_service(run->change->version, service);
        const bool is_scheduled = str_equals(json_text(record, "kind"), "scheduled");
        Step *step;

        if (array_reserve(&run->steps, &run->capacity, run->length + 1) < 0)
                return app_out_of_memory(run->app);
        step = &run->steps[run->length++];
        *step = (Step){.unit = app_unit_name(run->app->name, service, number, is_timer ? "timer" : "service"),
                       .service = service,
                       .kind = is_timer ? "timer" : json_text(record, "kind"),
                       .desired = is_scheduled && !is_timer ? "loaded" : "launched",
                       .record = record,
                       .number = number};
        run->width = max_of(run->width, (int)strlen(label_of(run, step).text));
        return app_text_of(run->app, run->change->version, service, is_timer, &step->text)
                       ?: app_parse_unit(run->app, step->text, NULL, step->hash);
}

static int list_steps(Applying *run) {
        const json_t *version = run->change->version, *order = json_object_get(version, "order");

        for (size_t i = 0; i < json_array_size(order); i++) {
                const char *service = json_item(order, i);
                const unsigned replicas = app_replicas(run->app, version, service);
                const bool has_timer = json_object_get(app_service(version, service), "timer");

                if (run->change->only && !string_list_contains(run->change->only, service))
                        continue;
                for (unsigned k = 0; k < (has_timer ? 2 * replicas : replicas); k++) {
                        const int code = add_step(run, service, k % replicas + 1, k >= replicas);

                        if (code != 0)
                                return code;
                }
        }
        return 0;
}

/* ---- what must go first ---- */

/* A finished job that the version lacks stays until the end, so that going back does not run it again. */
static int remove_units(Applying *run, bool is_end) {
        App *app = run->app;
        const json_t *version = run->change->version, *earlier = run->change->earlier;
        json_auto_t *wanted = json_object();
        _cleanup_string_list_ StringList units = {0};
        const char *unit;
        json_t *entry;

        for (size_t i = 0; i < run->length; i++)
                (void)json_object_set_new(wanted, run->steps[i].unit.text, json_string(run->steps[i].hash));
        if (json_object_size(wanted) != run->length)
                return app_out_of_memory(app);
        json_object_foreach (app->units, unit, entry) {
                const AppName service = app_service_of(app, unit, NULL);
                const bool is_wanted = json_object_get(wanted, unit);

                if (!app_is_instance(app, unit) || (!is_end && json_flag(entry, "done")) ||
                    (run->change->only && !string_list_contains(run->change->only, service.text)))
                        continue;
                if (is_wanted && (is_end || str_equals(json_text(wanted, unit), json_text(entry, "hash")) ||
                                  !app_is_in_the_way(app, version, earlier, service.text)))
                        continue;
                if (!is_wanted || str_equals(unit, app_unit_name(app->name, service.text, 1, "service").text))
                        printf("  %-*s  %s\n", run->width, service.text,
                               is_wanted ? "stopping, for a change of its network, port or machine"
                                         : "removing an instance");
                if (string_list_add(&units, unit) < 0)
                        return app_out_of_memory(app);
        }
        run->change->touched += units.length;
        return app_stop_units(app, &units, true);
}

/* fleet must know all units before it chooses the machine for the first, and all names must exist before a program looks one up. */
static int submit_new(Applying *run) {
        for (size_t i = 0; i < run->length; i++) {
                const Step *step = &run->steps[i];
                const int code =
                        entry_of(run, step) ? 0 : app_put_unit(run->app, step->unit.text, step->text, "inactive");

                if (code != 0)
                        return code;
        }
        return app_look(run->app);
}

static bool awaits_machine(const Applying *run, const Step *step) {
        const json_t *entry = entry_of(run, step);

        return !*json_text(entry, "machine") && !json_flag(entry, "unplaceable") && !json_flag(entry, "needsDecision");
}

/* Places the new units one after the other, as the plan has assumed. Only those with data take a moment for that. */
static int place_new(Applying *run) {
        const Usec end = clock_monotonic() + PLACING_SEC * USEC_PER_SEC;

        for (size_t i = 0; i < run->length; i++) {
                const Step *step = &run->steps[i];
                int code;

                if (!app_is_spread(step->record) || !str_equals(json_text(entry_of(run, step), "desired"), "inactive"))
                        continue;
                code = app_put_unit(run->app, step->unit.text, NULL, "loaded");
                while (code == 0 && app_stays_with_data(run->change->version, step->service) &&
                       awaits_machine(run, step) && clock_monotonic() < end)
                        code = app_wait(run->app, end);
                if (code != 0)
                        return code;
        }
        return app_look(run->app);
}

/* Only a person can say which data counts. */
static int settle_volumes(Applying *run, const Step *step) {
        if (!json_flag(entry_of(run, step), "needsDecision"))
                return 0;
        run->has_acted = true;
        return fleet_wait_volumes(app_group(run->app), step->unit.text, &(FleetWaiting){.yes = run->change->yes});
}

/* Large folders go to their machine before their service starts, so that machine must be chosen first. */
static int send_uploads(Applying *run) {
        json_auto_t *sent = json_array();
        App *app = run->app;

        for (size_t i = 0; i < run->length; i++) {
                const Step *step = &run->steps[i];
                const json_t *work = json_object_get(run->change->work, step->service);
                const InstanceState state = instance_judge(entry_of(run, step), step->kind).state;
                int code = 0;

                if (step->number > 1 || json_array_size(json_object_get(work, "uploads")) == 0 ||
                    str_equals(step->kind, "timer"))
                        continue;
                if (str_equals(json_text(entry_of(run, step), "hash"), step->hash) && state >= INSTANCE_STARTING &&
                    state != INSTANCE_FAILED && state != INSTANCE_RESTARTING) /* it has got its files */
                        continue;
                if (str_equals(json_text(entry_of(run, step), "desired"), "inactive"))
                        code = app_put_unit(app, step->unit.text, NULL, "loaded") ?: app_look(app);
                while (code == 0 && !*app_machine_of(app, step->service, 1) &&
                       !json_flag(entry_of(run, step), "unplaceable"))
                        code = settle_volumes(run, step) ?: app_wait(app, 0);
                if (code != 0)
                        return code;
                code = *app_machine_of(app, step->service, 1)
                               ? app_upload(app, app_machine_of(app, step->service, 1), step->record, work, sent)
                               : 0;
                if (code != 0)
                        return code;
        }
        return 0;
}

/* ---- one unit ---- */

static int begin_trial(Applying *run, Step *step) {
        const json_int_t timeout =
                str_equals(step->kind, "job") ? 0 : json_int(step->record, "healthMsec") + TRIAL_MARGIN_MSEC;
        _cleanup_json_answer_ JsonAnswer answer = {0};
        json_auto_t *options = NULL, *body = NULL;
        int code = app_check_lock(run->app) ?: app_parse_unit(run->app, step->text, &options, NULL);

        if (code != 0)
                return code;
        step->phase = PHASE_TRIAL;
        step->was_running = instance_judge(entry_of(run, step), step->kind).state == INSTANCE_RUNNING;
        body = json_pack("{s:O, s:i, s:I}", "options", options, "steadyMsec", TRIAL_STEADY_MSEC, "timeoutMsec",
                         timeout);
        return body ? app_request(run->app, "PUT", body, &answer, "/faering/v1/trials/%s", step->unit.text)
                    : app_out_of_memory(run->app);
}

static int begin_restart(Applying *run, Step *step) {
        _cleanup_json_answer_ JsonAnswer answer = {0};
        int code;

        step->phase = PHASE_STOPPING;
        code = app_put_unit(run->app, step->unit.text, NULL, "loaded");
        if (code != 0)
                return code;
        return str_equals(step->kind, "job")
                       ? app_request(run->app, "DELETE", NULL, &answer, "/faering/v1/done/%s", step->unit.text)
                       : 0;
}

static bool is_on_trial(const json_t *entry) {
        return str_equals(json_text(json_object_get(entry, "trial"), "state"), "running");
}

static bool must_restart(const Applying *run, const Step *step) {
        const json_t *entry = entry_of(run, step);
        const InstanceState state = instance_judge(entry, step->kind).state;

        return str_equals(json_text(entry, "hash"), step->hash) && str_equals(step->desired, "launched") &&
               (state == INSTANCE_FAILED || (state != INSTANCE_STOPPED && run->change->restarts &&
                                             string_list_contains(run->change->restarts, step->service)));
}

/* `is_busy`: another instance of the service is under way. */
static int begin(Applying *run, Step *step, bool is_busy) {
        const json_t *entry = entry_of(run, step);
        const InstanceState state = instance_judge(entry, step->kind).state;
        const bool is_same = str_equals(json_text(entry, "hash"), step->hash),
                   is_launched = str_equals(step->desired, "launched");
        const bool restarts = must_restart(run, step);

        if (run->change->work && !json_object_get(run->change->work, step->service) && is_same &&
            state == INSTANCE_STOPPED) {
                step->phase = PHASE_GOOD; /* its profile is not selected */
                return 0;
        }
        step->is_alone = state != INSTANCE_STOPPED && (restarts || !is_same);
        if (is_busy && (step->is_alone || str_equals(step->kind, "timer")))
                return 0;
        if (is_on_trial(entry) && !is_same && !run->change->is_undo) /* an earlier command has left it to fleet */
                return 0;
        step->began = clock_monotonic();
        step->phase = is_on_trial(entry) && is_same ? PHASE_TRIAL : PHASE_WATCHED;
        if (is_same && !restarts && str_equals(json_text(entry, "desired"), step->desired)) {
                step->is_alone = step->is_touched = step->phase == PHASE_TRIAL;
                return 0;
        }
        step->is_touched = run->has_acted = true;
        run->change->touched++;
        if (restarts) {
                say(run, step, "restarting", "");
                return begin_restart(run, step);
        }
        if (is_launched && !str_equals(step->kind, "timer"))
                say(run, step, step->is_alone ? "replacing" : "starting", "");
        if (!is_same && !run->change->is_undo && is_launched && !str_equals(step->kind, "timer") &&
            str_equals(json_text(entry, "desired"), "launched") &&
            (state == INSTANCE_RUNNING || state == INSTANCE_DONE))
                return begin_trial(run, step);
        return app_put_unit(run->app, step->unit.text, is_same ? NULL : step->text, step->desired);
}

/* The reason without its "it failed: ", which an older daemon does not send apart. */
static const char *explain_trial(const json_t *trial) {
        const char *why = json_text(trial, "why");

        if (*json_text(trial, "detail"))
                return json_text(trial, "detail");
        return str_starts_with(why, "it failed: ") ? why + strlen("it failed: ") : why;
}

static void fail(Applying *run, Step *step, const char *why, const char *machine) {
        step->phase = PHASE_BAD;
        run->has_failed |= step->is_touched;
        ui_complain(run->app->ui, "%s of %s %s: %s", label_of(run, step).text, run->app->name,
                    step->is_touched ? "has failed" : "has not changed, and does not work",
                    *why ? why : "it does not run");
        if (*machine)
                fleet_print_log_tail(app_group(run->app), step->unit.text, machine, 2 * FLEET_TAIL_LINES, "    ",
                                     stderr);
}

/* If this command has slept, another one may have got the lock. Then the service is not at fault, and nothing is undone. */
static void fail_as_changed(Applying *run, Step *step) {
        run->has_lost_lock = run->has_lost_lock || app_check_lock(run->app) != 0;
        if (!run->has_lost_lock)
                fail(run, step, "somebody else has changed its unit meanwhile", "");
}

static void succeed(Applying *run, Step *step) {
        const json_t *entry = entry_of(run, step);
        const bool is_done = instance_judge(entry, step->kind).state == INSTANCE_DONE;

        step->phase = PHASE_GOOD;
        if (!step->is_touched || str_equals(step->kind, "scheduled"))
                return;
        if (str_equals(step->kind, "timer"))
                say(run, step, "scheduled: ", json_text(step->record, "schedule"));
        else if (is_done && str_equals(step->kind, "service"))
                say(run, step, "done",
                    ". It runs again after each boot, unless you give it \"x-faering: {once: true}\"");
        else
                say(run, step, is_done ? "done" : *json_text(entry, "health") ? "healthy" : "running", "");
}

static void look_again_at(Applying *run, Usec time) {
        if (time > 0 && (run->look_again == 0 || time < run->look_again))
                run->look_again = time;
}

static void tell_wait(Applying *run, Step *step, Instance instance) {
        const Usec due = step->began + TELL_SEC * USEC_PER_SEC;

        if (!*instance.why || str_equals(step->told ?: "", instance.why) ||
            (instance.state != INSTANCE_RESTARTING && step->watch.troubled_since > 0))
                return;
        if (instance.state != INSTANCE_RESTARTING && clock_monotonic() < due) {
                look_again_at(run, due + USEC_PER_SEC);
                return;
        }
        free(step->told);
        step->told = strdup(instance.why);
        say(run, step,
            instance.state == INSTANCE_RESTARTING ? "has ended, and starts again: " : "waiting: ", instance.why);
}

static void follow_trial(Applying *run, Step *step) {
        const json_t *trial = json_object_get(entry_of(run, step), "trial");
        const bool has_passed = str_equals(json_text(trial, "state"), "passed");

        if (!str_equals(json_text(trial, "to"), step->hash))
                fail_as_changed(run, step);
        else if (has_passed && step->was_running && str_equals(step->kind, "service") &&
                 instance_judge(entry_of(run, step), step->kind).state == INSTANCE_DONE)
                fail(run, step,
                     "it has ended at once, with status 0. If it is meant to, give it \"x-faering: {once: true}\"",
                     json_text(trial, "machine"));
        else if (has_passed)
                succeed(run, step);
        else if (str_equals(json_text(trial, "state"), "undone"))
                fail(run, step, explain_trial(trial), json_text(trial, "machine"));
}

static void follow_start(Applying *run, Step *step, Instance instance) {
        const json_t *entry = entry_of(run, step);
        const Usec now = clock_monotonic();
        /* A service that was unhealthy before may recover through the change of another, but only at its next check. */
        const Usec patience = step->began + (Usec)json_int(step->record, "healthMsec") * USEC_PER_MSEC / 2;
        Verdict verdict = instance_watch(&step->watch, entry, step->kind, now, clock_wall());

        if (!str_equals(json_text(entry, "hash"), step->hash) ||
            !str_equals(json_text(entry, "desired"), step->desired)) {
                fail_as_changed(run, step);
                return;
        }
        if (str_equals(step->kind, "scheduled") && str_equals(json_text(entry, "stateHash"), step->hash))
                verdict = VERDICT_GOOD;
        if (instance.state == INSTANCE_RUNNING &&
            (str_equals(step->kind, "timer") || (!step->is_touched && !*json_text(entry, "ended"))))
                verdict = VERDICT_GOOD;
        if (instance.state == INSTANCE_UNHEALTHY && !step->is_touched && run->change->touched > 0 && now < patience) {
                look_again_at(run, patience);
                return;
        }
        look_again_at(run, verdict == VERDICT_OPEN ? step->watch.look_again : 0);
        if (verdict == VERDICT_GOOD)
                succeed(run, step);
        else if (verdict == VERDICT_BAD || (*json_text(entry, "machine") && !json_flag(entry, "present") &&
                                            *instance.why && app_stays_with_data(run->change->version, step->service)))
                fail(run, step, instance.why, json_flag(entry, "present") ? json_text(entry, "machine") : "");
}

static int follow(Applying *run, Step *step) {
        const json_t *entry = entry_of(run, step);
        const Instance instance = instance_judge(entry, step->kind);

        if (step->phase == PHASE_STOPPING) {
                if (!instance_has_stopped(entry))
                        return 0;
                step->phase = PHASE_WATCHED;
                run->has_acted = true;
                return app_put_unit(run->app, step->unit.text, NULL, step->desired);
        }
        if (step->phase == PHASE_TRIAL)
                follow_trial(run, step);
        else
                follow_start(run, step, instance);
        if (step->phase >= PHASE_GOOD)
                return 0;
        tell_wait(run, step, instance);
        return settle_volumes(run, step);
}

/* ---- all units ---- */

static bool is_under_way(const Step *step) {
        return step->phase > PHASE_PENDING && step->phase < PHASE_GOOD;
}

/* A service that has no steps is not in `ready`, and holds up nobody. */
static bool may_begin(const Applying *run, const Step *step) {
        const json_t *condition;
        const char *other;

        json_object_foreach (json_object_get(step->record, "needs"), other, condition) {
                const char *reached = json_string_value(json_object_get(run->ready, other)) ?: "good";

                if (!str_equals(reached, "good") && !str_equals(reached, json_as_text(condition)))
                        return false;
        }
        return !run->has_failed;
}

/* Works on the `count` steps of one service. */
static int advance(Applying *run, Step *steps, size_t count) {
        bool is_busy = false, is_good = true, is_started = true;

        for (size_t i = 0; i < count; i++) {
                Step *step = &steps[i];
                Instance instance;
                int code = step->phase == PHASE_PENDING && may_begin(run, step) ? begin(run, step, is_busy) : 0;
                /* What was just changed is judged after the next look. */
                const bool is_new = step->phase != PHASE_PENDING && step->is_touched && run->has_acted;

                if (code != 0)
                        return code;
                code = is_under_way(step) && !is_new ? follow(run, step) : 0;
                if (code != 0)
                        return code;
                instance = instance_judge(entry_of(run, step), step->kind);
                if (step->phase == PHASE_GOOD && step->is_touched && instance.state == INSTANCE_FAILED &&
                    str_equals(step->kind, "service")) /* it ran at first, and others have taken longer */
                        fail(run, step, instance.why, json_text(entry_of(run, step), "machine"));
                is_busy |= step->phase < PHASE_GOOD;
                is_good &= step->phase == PHASE_GOOD;
                is_started &= step->phase == PHASE_GOOD ||
                              (step->phase == PHASE_WATCHED && !is_new && instance.state >= INSTANCE_STARTING &&
                               instance.state <= INSTANCE_RESTARTING) ||
                              (step->phase == PHASE_BAD && instance.state == INSTANCE_UNHEALTHY);
        }
        return json_object_set_new(run->ready, steps->service,
                                   json_string(is_good      ? "good"
                                               : is_started ? "started"
                                                            : "")) < 0
                       ? app_out_of_memory(run->app)
                       : 0;
}

/* After a failure, only what fleet or a job is in the middle of is waited for. */
static bool goes_on(const Applying *run) {
        for (size_t i = 0; i < run->length; i++) {
                const Step *step = &run->steps[i];

                if (is_under_way(step) &&
                    (!run->has_failed || step->phase != PHASE_WATCHED ||
                     (str_equals(step->kind, "job") && !json_flag(entry_of(run, step), "unplaceable") &&
                      instance_judge(entry_of(run, step), "job").state == INSTANCE_STARTING)))
                        return true;
                if (step->phase == PHASE_PENDING && !run->has_failed && is_on_trial(entry_of(run, step)))
                        return true;
        }
        return run->has_acted;
}

static int run_steps(Applying *run) {
        for (;;) {
                int code = 0;

                run->has_acted = false;
                run->look_again = 0;
                for (size_t first = 0, end = 0; code == 0 && first < run->length; first = end) {
                        while (end < run->length && run->steps[end].service == run->steps[first].service)
                                end++;
                        code = advance(run, run->steps + first, end - first);
                        if (run->has_lost_lock)
                                return CLI_FAILED;
                }
                if (code != 0 || !goes_on(run))
                        return code;
                code = run->has_acted ? app_look(run->app) : app_wait(run->app, run->look_again);
                if (code != 0)
                        return code;
        }
}

int app_apply(App *app, AppChange *change) {
        _cleanup_(applying_deinit) Applying run = {.app = app, .change = change, .ready = json_object()};
        bool is_well = true;
        int code = list_steps(&run);

        if (code != 0)
                return code;
        code = remove_units(&run, false);
        if (code != 0)
                return code;
        code = submit_new(&run) ?: place_new(&run);
        if (code != 0)
                return code;
        code = send_uploads(&run);
        if (code != 0)
                return code;
        code = run_steps(&run);
        if (code != 0)
                return code;
        change->has_failed = run.has_failed;
        for (size_t i = 0; i < run.length; i++) {
                const Step *step = &run.steps[i];
                const json_t *entry = entry_of(&run, step);

                is_well &= step->phase == PHASE_GOOD;
                change->has_failed |=
                        step->phase == PHASE_PENDING && (!str_equals(json_text(entry, "hash"), step->hash) ||
                                                         !str_equals(json_text(entry, "desired"), step->desired));
        }
        code = change->has_failed ? 0 : remove_units(&run, true);
        change->is_applied = code == 0 && !change->has_failed;
        if (code != 0)
                return code;
        return is_well ? CLI_OK : CLI_FAILED;
}

/* ---- the dry run ---- */

/* Says what begin() would do. */
static void preview_step(const Applying *run, const Step *step, const json_t *rows, DryRun *dry) {
        const json_t *entry = entry_of(run, step), *row;
        const bool is_done = json_flag(entry, "done"), restarts = must_restart(run, step);
        const bool runs = str_equals(step->desired, "launched") && (!is_done || restarts);
        size_t i;

        json_array_foreach (rows, i, row)
                if (str_equals(json_text(row, "unit"), step->unit.text)) {
                        dry_run_say_row(dry, row, runs);
                        return;
                }
        if (restarts)
                dry_run_say_in_place(dry, entry, is_done ? "run again" : "restart");
        else if (!str_equals(json_text(entry, "hash"), step->hash))
                dry_run_say_in_place(dry, entry, "be replaced");
        else if (!is_done && (!str_equals(json_text(entry, "desired"), step->desired) || *json_text(entry, "waiting")))
                dry_run_say_in_place(dry, entry, runs ? "start" : "be loaded");
}

int app_preview(App *app, AppChange *change) {
        _cleanup_(applying_deinit) Applying run = {.app = app, .change = change};
        json_auto_t *rows = NULL, *told = json_object();
        DryRun dry = {.group = app_group(app)};
        const json_t *entry;
        const char *unit;
        int code = list_steps(&run) ?: app_forecast_rows(app, change->version, change->only, &rows);

        if (code != 0)
                return code;
        for (size_t i = 0; i < run.length; i++) {
                preview_step(&run, &run.steps[i], rows, &dry);
                if (json_object_set(told, run.steps[i].unit.text, json_true()) < 0)
                        return app_out_of_memory(app);
        }
        json_object_foreach (app->units, unit, entry) {
                const AppName service = app_service_of(app, unit, NULL);
                const json_t *volumes = json_object_get(app_service(change->version, service.text), "volumes");
                const char *machine = json_text(entry, "machine");

                if (json_object_get(told, unit) || !app_is_instance(app, unit) ||
                    (change->only && !string_list_contains(change->only, service.text)))
                        continue;
                dry_run_say(&dry, "%s would be removed%s%s%s", unit, *machine ? " from " : "", machine,
                            json_array_size(volumes) > 0 ? "; its data is kept" : "");
                if (json_object_set(told, unit, json_true()) < 0)
                        return app_out_of_memory(app);
        }
        code = dry_run_say_rows(&dry, rows, told);
        if (code == 0)
                dry_run_end(&dry);
        return code;
}
