/*
 * Carries out a rollout's actions on the cluster, and prints what it has to say. All decisions are in app/rollout.
 *
 * A signal may come while this waits for fleet, sends files or asks. So the text about what is left is prepared at each
 * step, and the handler only writes it and lets the signal end the command.
 */
#include <errno.h>
#include <signal.h>
#include <stdio.h>
#include <unistd.h>

#include "app/deploy/event.h"
#include "app/deploy/upload.h"
#include "base/duration.h"
#include "base/json.h"
#include "base/service-names.h"
#include "base/text.h"
#include "cli/app/change.h"
#include "cli/app/conflicts.h"
#include "cli/confirm.h"
#include "cli/fleet/log-tail.h"
#include "cli/fleet/volumes.h"
#include "client/fleet/names.h"

#define WAIT_MAX (7 * 24 * 3600 * USEC_PER_SEC)

enum { FAREWELL_BYTES = 4096 };

/* ---- signals ---- */

static const int fatal_signals[] = {SIGINT, SIGTERM, SIGHUP};

static struct {
        char texts[2][FAREWELL_BYTES]; /* the handler reads one while the other is written */
        volatile sig_atomic_t current;
        pid_t process; /* a child that packs files says nothing */
        struct sigaction before[ARRAY_SIZE(fatal_signals)];
} farewell;

static void on_signal(int number) {
        const char *text = farewell.texts[farewell.current];

        if (getpid() == farewell.process && write(STDERR_FILENO, text, strlen(text)) < 0)
                farewell.process = 0; /* the terminal has gone */
        (void)raise(number);
}

/* A signal that is ignored, as under nohup, stays so. */
static void catch_signals(void) {
        farewell.process = getpid();
        farewell.texts[farewell.current][0] = '\0';
        for (size_t i = 0; i < ARRAY_SIZE(fatal_signals); i++)
                if (sigaction(fatal_signals[i], NULL, &farewell.before[i]) == 0 &&
                    farewell.before[i].sa_handler != SIG_IGN)
                        (void)sigaction(fatal_signals[i],
                                        &(struct sigaction){.sa_handler = on_signal, .sa_flags = (int)SA_RESETHAND},
                                        NULL);
}

static void release_signals(void) {
        for (size_t i = 0; i < ARRAY_SIZE(fatal_signals); i++)
                (void)sigaction(fatal_signals[i], &farewell.before[i], NULL);
}

static void prepare_farewell(const App *app, const char *rest) {
        const int next = !farewell.current;

        farewell.texts[next][0] = '\0';
        if (*rest)
                (void)snprintf(farewell.texts[next], FAREWELL_BYTES, "\n%s: interrupted: %s\n", app->ui->program, rest);
        farewell.current = next;
}

/* ---- actions ---- */

typedef struct Driver {
        App *app;
        AppChange *change;
        Rollout *rollout;
        Usec began;
        json_t *sent; /* the uploads so far */
        Buffer rest;  /* what would be left if the command ended now */
} Driver;

static void driver_deinit(Driver *driver) {
        (void)rollout_free(driver->rollout);
        json_decref(driver->sent);
        buffer_deinit(&driver->rest);
}

static json_t *write_terms(const WatchTerms *terms) {
        return json_pack("{s:I, s:I, s:I, s:I, s:b}", "steadyMsec", (json_int_t)(terms->steady / USEC_PER_MSEC),
                         "timeoutMsec", (json_int_t)(terms->timeout / USEC_PER_MSEC), "patienceMsec",
                         (json_int_t)(terms->patience / USEC_PER_MSEC), "undecidedMsec",
                         (json_int_t)(terms->undecided / USEC_PER_MSEC), "lasts", terms->lasts);
}

static int begin_trial(App *app, const RolloutAction *action) {
        json_auto_t *body = write_terms(&action->terms), *options = NULL;
        _cleanup_json_answer_ JsonAnswer answer = {0};

        if (app_parse_unit(app, action->text, &options) != 0)
                return CLI_FAILED;
        if (json_object_set(body, "options", options) < 0)
                return app_out_of_memory(app);
        return app_request(app, "PUT", body, &answer, "/faering/v1/trials/%s", action->unit.text);
}

static int renew_trial(App *app, const RolloutAction *action) {
        json_auto_t *terms = write_terms(&action->terms);
        _cleanup_free_ char *target = str_printf("/faering/v1/trials/%s", action->unit.text);
        _cleanup_free_ char *body = json_dumps(terms, JSON_COMPACT);
        _cleanup_json_answer_ JsonAnswer answer = {0};

        if (!target || !body)
                return app_out_of_memory(app);
        return app_send(app, &(FleetRequest){.method = "PATCH", .target = target, .body = body, .takes_refusals = true},
                        &answer);
}

static int roll_unit(App *app, const RolloutAction *action) {
        json_auto_t *body = json_pack("{s:o}", "machines", json_from_list(&action->machines)), *options = NULL;
        _cleanup_json_answer_ JsonAnswer answer = {0};

        if (app_parse_unit(app, action->text, &options) != 0)
                return CLI_FAILED;
        if (json_object_set(body, "options", options) < 0)
                return app_out_of_memory(app);
        return app_request(app, "PUT", body, &answer, "/faering/v1/rolls/%s", action->unit.text);
}

static int print(const Driver *driver, const RolloutAction *action) {
        App *app = driver->app;
        _cleanup_free_ char *renamed =
                isatty(STDOUT_FILENO) ? service_names_apply(&app_group(app)->services, action->text) : NULL;
        _cleanup_free_ char *named = machine_names_apply(fleet_names(), renamed ?: action->text);

        if (action->kind == ROLLOUT_SAY) {
                printf("%s\n", named ?: action->text);
                return 0;
        }
        ui_complain(app->ui, "%s", named ?: action->text);
        if (*action->machine)
                fleet_print_own_lines(app_group(app), action->unit.text, action->machine, 2 * FLEET_TAIL_LINES,
                                      clock_monotonic() - driver->began);
        return 0;
}

/* From now on, other applications see what this one is going to write to. */
static int write_head(App *app) {
        const int code = app_write_head(app);

        app_unlock_writers(app);
        return code;
}

static void record_failure(const Driver *driver, const char *why) {
        const RolloutRequest *request = &driver->change->request;
        _cleanup_buffer_ Buffer described = BUFFER_INIT;

        TEXT_COPY(driver->change->failure.text, why);
        if (request->verb < CHANGE_START)
                app_record_event(driver->app, "failed", why, "failed with version %u%s", request->version->number,
                                 version_mention_commit(request->version, &described));
}

static int carry_out(Driver *driver, const RolloutAction *action) {
        _cleanup_json_answer_ JsonAnswer answer = {0};
        const char *unit = action->unit.text;
        App *app = driver->app;

        if (action->kind <= ROLLOUT_CHECK_LOCK && app_check_lock(app) != 0)
                return CLI_FAILED;
        switch (action->kind) {
        case ROLLOUT_WRITE_VERSION:
                return app_write_version(app, app->state.pending);
        case ROLLOUT_WRITE_HEAD:
                return write_head(app);
        case ROLLOUT_PUT_UNIT:
                return app_put_unit(app, unit, action->text, action->desired);
        case ROLLOUT_DESTROY_UNIT:
                return app_request(app, "DELETE", NULL, &answer, "/fleet/v1/units/%s", unit);
        case ROLLOUT_BEGIN_TRIAL:
                return begin_trial(app, action);
        case ROLLOUT_RENEW_TRIAL:
                return renew_trial(app, action);
        case ROLLOUT_ROLL_UNIT:
                return roll_unit(app, action);
        case ROLLOUT_END_ROLL:
                return app_request(app, "DELETE", NULL, &answer, "/faering/v1/rolls/%s", unit);
        case ROLLOUT_UNDO_ROLL:
                return app_request(app, "DELETE", NULL, &answer, "/faering/v1/rolls/%s?back=true", unit);
        case ROLLOUT_RESTART_UNIT:
                return app_request(app, "POST", NULL, &answer, "/faering/v1/restarts/%s", unit);
        case ROLLOUT_FORGET_RUN:
                return app_request(app, "DELETE", NULL, &answer, "/faering/v1/done/%s", unit);
        case ROLLOUT_UPLOAD:
                return app_upload(app, action->machine, action->service,
                                  json_object_get(driver->change->work, action->service->name), driver->sent);
        case ROLLOUT_SETTLE_VOLUMES:
                return fleet_wait_volumes(app_group(app), unit,
                                          &(FleetWaiting){.yes = driver->change->yes, .application = app->name});
        case ROLLOUT_ASK:
                rollout_answer(driver->rollout, cli_ask(action->text, false, NULL) == 0);
                return 0;
        case ROLLOUT_CHECK_LOCK:
                return 0;
        case ROLLOUT_NAME_CONFLICTS:
                app_name_conflicts(app, app->state.current, action->service, app_unit(app, unit));
                return 0;
        case ROLLOUT_RECORD_FAILURE:
                record_failure(driver, action->text);
                return 0;
        default:
                return print(driver, action);
        }
}

/* The last step has the change as complete before the head says so, so it keeps the text of the one before. */
static int drive(Driver *driver) {
        App *app = driver->app;

        for (;;) {
                Error error = {.text = "out of memory"};
                RolloutStep step;

                if (rollout_step(driver->rollout, clock_monotonic(), clock_wall(), &step, &error) < 0) {
                        _cleanup_free_ char *named = machine_names_apply(fleet_names(), error.text);

                        return ui_fail(app->ui, "%s", named ?: error.text);
                }
                if (step.outcome == ROLLOUT_UNDER_WAY) {
                        buffer_clear(&driver->rest);
                        rollout_describe_rest(driver->rollout, &driver->rest);
                        prepare_farewell(app, text_of(&driver->rest));
                }
                for (size_t i = 0; i < step.n_actions; i++)
                        if (carry_out(driver, &step.actions[i]) != 0)
                                return CLI_FAILED;
                app_unlock_writers(app); /* a switch that changes nothing writes no head */
                driver->change->result = step;
                if (step.outcome != ROLLOUT_UNDER_WAY)
                        return 0;
                cli_flush();
                if ((step.looks_at_once ? app_look(app) : app_wait(app, step.until)) != 0)
                        return CLI_FAILED;
        }
}

int app_read_wait(void *target, const char *text, Error *error) {
        Usec *wait = target;

        if (duration_parse(slice_from(text), wait) == 0 && *wait >= USEC_PER_SEC && *wait <= WAIT_MAX)
                return 0;
        return error_set(error, -EINVAL, "expected a time from a second to a week, such as 90s, 30m or 2h");
}

static int check_left_servers(App *app, const RolloutRequest *request) {
        if (request->verb >= CHANGE_STOP)
                return 0;
        version_foreach (request->version, service) {
                if (request->services && !string_list_contains(request->services, service->name))
                        continue;
                if (request->unselected && string_list_contains(request->unselected, service->name))
                        continue;
                if (app_replicas(app, service) > 0 && app_check_left_servers(app, service) != 0)
                        return CLI_FAILED;
        }
        return 0;
}

int app_drive(App *app, AppChange *change) {
        _cleanup_(driver_deinit)
                Driver driver = {.app = app, .change = change, .sent = json_array(), .rest = BUFFER_INIT};
        int code;

        if (check_left_servers(app, &change->request) != 0)
                return CLI_FAILED;
        change->request.can_ask = !change->yes && isatty(STDIN_FILENO);
        change->request.planned = &app->planned;
        driver.began = clock_monotonic();
        driver.rollout = rollout_new(&app->state, &change->request);
        if (!driver.rollout)
                return app_out_of_memory(app);
        catch_signals();
        code = drive(&driver);
        release_signals();
        if (code == 0)
                app_warn_of_cut_requests(app, clock_monotonic() - driver.began);
        if (code != 0 && buffer_length(&driver.rest) > 0)
                ui_complain(app->ui, "%s", text_of(&driver.rest));
        return code;
}
