/* "faering app stop", "start", "restart", "scale" and "resume". They work on the version that runs, and need no Compose file. */
#include "app/deploy/event.h"
#include "base/text.h"
#include "cli/app/change.h"
#include "cli/app/naming.h"
#include "cli/app/verbs.h"
#include "cli/confirm.h"
#include "cli/fleet/dry-run.h"

typedef struct Control {
        StringList named;    /* the services of the command line */
        StringList services; /* those, or else all */
        StringList restarts;
        App app;
        AppChange change;
        bool dry;
} Control;

static void control_deinit(Control *control) {
        app_deinit(&control->app);
        string_list_deinit(&control->named);
        string_list_deinit(&control->services);
        string_list_deinit(&control->restarts);
}

static int read_services(Control *control, const StringList *arguments) {
        const Version *version = control->change.request.version;
        App *app = &control->app;

        for (size_t i = 1; i < arguments->length; i++) {
                const char *word = arguments->items[i];
                const int code = control->change.request.verb == CHANGE_SCALE ? app_set_scale(app, version, word)
                                                                              : app_check_service(app, version, word);

                if (code != 0)
                        return code;
                if (string_list_add_slice(&control->named, (Slice){word, strcspn(word, "=")}) < 0)
                        return app_out_of_memory(app);
        }
        version_foreach (version, service)
                if (control->named.length == 0 && string_list_add(&control->services, service->name) < 0)
                        return app_out_of_memory(app);
        return string_list_add_all(&control->services, &control->named) < 0 ? app_out_of_memory(app) : 0;
}

/* Opens the application, and takes the services that the arguments name; all of them if there are none. */
static int control_open(Control *control, FleetGroup *group, VerbCall *call, ChangeVerb verb) {
        App *app = &control->app;
        const Head *head = &app->state.head;

        if (app_open_in(app, group, call->arguments.items[0], !control->dry) != 0)
                return CLI_FAILED;
        if (verb != CHANGE_STOP && head->current > 0 && head->pending > 0 && head->pending != head->current)
                return fleet_fail(
                        group,
                        "a change of %s was interrupted. \"faering app resume %s\" finishes it, and \"faering "
                        "app rollback %s %u\" goes back",
                        app->name, app->name, app->name, head->current);
        control->change.request = (RolloutRequest){.verb = verb,
                                                   .version = application_latest(&app->state),
                                                   .services = &control->services,
                                                   .restarts = &control->restarts};
        return read_services(control, &call->arguments);
}

/* False after the help or a failure was printed; the verb then returns call->exit_code. */
static bool control_begin(Control *control, FleetGroup *group, VerbCall *call, ChangeVerb verb) {
        const Option options[] = {DRY_RUN_OPTION(true, control->dry), {0}};
        const AppWords then = verb == CHANGE_SCALE ? APP_THEN_SCALE : APP_THEN_SERVICES;

        if (!verb_read_options(call, options) ||
            !app_complete_arguments(group, call, (AppUse){.then = then, .changes = true, .asks = !control->dry}))
                return false;
        call->exit_code = control_open(control, group, call, verb);
        return call->exit_code == 0;
}

int app_add_dependencies(const App *app, const Version *version, StringList *services) {
        for (size_t i = 0; i < services->length; i++) {
                const Service *service = version_service(version, services->items[i]);

                for (size_t k = 0; service && k < service->n_needs; k++) {
                        const Dependency *need = &service->needs[k];

                        if (need->is_optional && application_why_away(&app->state, version, need->service))
                                continue;
                        if (list_add_once(services, need->service) < 0)
                                return app_out_of_memory(app);
                }
        }
        return 0;
}

int app_check_present(const App *app, const Version *version, const StringList *services) {
        _cleanup_pairs_ Pairs blocked = {0};

        if (application_find_blocked(&app->state, version, &blocked) < 0)
                return app_out_of_memory(app);
        for (size_t i = 0; i < services->length; i++)
                if (pairs_has(&blocked, services->items[i]))
                        return ui_fail(app->ui, "nothing was changed, since %s could not start: %s", services->items[i],
                                       pairs_get(&blocked, services->items[i]));
        return 0;
}

/* Starts, restarts or stops the request's services, and records that. `named` are those that the user has named. */
static int app_control(App *app, AppChange *change, const StringList *named) {
        const ChangeVerb verb = change->request.verb;
        const char *action = verb == CHANGE_STOP ? "stopped" : verb == CHANGE_START ? "started" : "restarted";
        _cleanup_buffer_ Buffer only = BUFFER_INIT;
        const int code = app_drive(app, change);
        const bool is_well = code == 0 && change->result.outcome == ROLLOUT_APPLIED && change->result.is_well;

        for (size_t i = 0; i < named->length; i++)
                (void)buffer_printf(&only, "%s%s%s", i == 0 ? " (only " : ", ", named->items[i],
                                    i + 1 == named->length ? ")" : "");
        if (is_well)
                app_record_event(app, action, NULL, "was %s%s", action, text_of(&only));
        else if (verb != CHANGE_STOP)
                app_record_event(app, "failed",
                                 change->failure.text[0] ? change->failure.text : "not all of its services came up",
                                 "could not be %s%s", action, text_of(&only));
        if (!is_well)
                return CLI_FAILED;
        for (size_t i = 0; verb == CHANGE_STOP && i < named->length; i++)
                printf("  %s is stopped\n", named->items[i]);
        version_foreach (change->request.version, service)
                if (verb == CHANGE_STOP && named->length == 0)
                        printf("  %s is stopped\n", service->name);
        if (verb == CHANGE_STOP)
                app_warn_if_away(app);
        return app_sweep_one_offs(app);
}

/* Starts the services and those that they depend on. A lost machine stops the command only if a named service needs it. */
static int start(Control *control) {
        const Version *version = control->change.request.version;
        App *app = &control->app;

        if (app_check_present(app, version, &control->named) != 0 ||
            app_add_dependencies(app, version, &control->services) != 0)
                return CLI_FAILED;
        if (control->dry)
                return app_preview(app, &control->change.request);
        return app_control(app, &control->change, &control->named);
}

int app_verb_start(void *group, VerbCall *call) {
        _cleanup_(control_deinit) Control control = {0};

        return control_begin(&control, group, call, CHANGE_START) ? start(&control) : call->exit_code;
}

/* Those with "restart: true" in depends_on, which a shared network_mode implies. */
static bool follows_any(const Service *service, const StringList *others) {
        for (size_t i = 0; service->kind == SERVICE_LASTING && i < others->length; i++)
                if (service_unit_has(service, "Follows", others->items[i]))
                        return true;
        return false;
}

/* A job runs again only if it is named. */
int app_verb_restart(void *group, VerbCall *call) {
        _cleanup_(control_deinit) Control control = {0};

        if (!control_begin(&control, group, call, CHANGE_RESTART))
                return call->exit_code;
        version_foreach (control.change.request.version, service) {
                const bool restarts = control.named.length > 0 ? string_list_contains(&control.named, service->name) ||
                                                                         follows_any(service, &control.restarts)
                                                               : service->kind != SERVICE_JOB;

                if (restarts && (string_list_add(&control.restarts, service->name) < 0 ||
                                 list_add_once(&control.services, service->name) < 0))
                        return app_out_of_memory(&control.app);
        }
        return start(&control);
}

int app_verb_scale(void *group, VerbCall *call) {
        _cleanup_(control_deinit) Control control = {0};
        _cleanup_app_plan_ AppPlan plan = {0};
        App *app = &control.app;

        if (!control_begin(&control, group, call, CHANGE_SCALE))
                return call->exit_code;
        if (!app->state.current)
                return fleet_fail(group, "%s has not been deployed with success yet. Use \"faering deploy --scale\"",
                                  app->name);
        plan.version = control.change.request.version;
        app_begin_plan(app);
        if ((control.dry ? app_check_plan(app, &plan) : app_show_plan(app, &plan)) != 0 ||
            app_add_dependencies(app, plan.version, &control.services) != 0)
                return CLI_FAILED;
        if (!control.dry) {
                app_end_plan(app);
                return app_switch(app, &control.change);
        }
        app_describe_new_instances(app, &plan);
        app_describe_losses(app, &plan);
        if (app_preview(app, &control.change.request) != 0)
                return CLI_FAILED;
        app_end_plan(app);
        return CLI_OK;
}

int app_verb_stop(void *group, VerbCall *call) {
        _cleanup_(control_deinit) Control control = {0};
        DryRun dry = {.group = group};

        if (!control_begin(&control, group, call, CHANGE_STOP))
                return call->exit_code;
        if (control.named.length == 0) /* also the units of another version */
                control.change.request.services = NULL;
        if (!control.dry)
                return app_control(&control.app, &control.change, &control.named);
        instances_foreach (&control.app.state.instances, instance) {
                if (control.named.length > 0 && !string_list_contains(&control.named, instance->service.text))
                        continue;
                if (instance->desired == UNIT_LAUNCHED)
                        dry_run_say_stop(&dry, instance->row);
                else if (!instance_has_stopped(instance)) /* its timer has started it */
                        dry_run_say_in_place(&dry, instance->row, "stop");
        }
        dry_run_end(&dry);
        return CLI_OK;
}

/* `unfinished` is the caller's copy of the head's change, which the rollout writes anew. */
static int resume(App *app, AppChange *change, const Change *unfinished) {
        const RolloutRequest given = change->request;
        _cleanup_string_list_ StringList left_out = {0};

        if (unfinished->verb == CHANGE_REMOVE)
                return app_remove(app, change->yes);
        if (unfinished->is_sending && !app->state.current)
                return ui_fail(app->ui,
                               "the deploy of %s had not sent all its files, which only its folder has. Run "
                               "\"faering deploy\" there again",
                               app->name);
        change->request = rollout_resumption(&app->state, unfinished);
        change->request.wait = given.wait;
        change->request.no_rollback = given.no_rollback;
        if (change->request.verb < CHANGE_START && !rollout_takes_back(&app->state, &change->request) &&
            app_check_blocked(app, change->request.version, given.wait, &left_out) != 0)
                return CLI_FAILED;
        if (unfinished->is_sending)
                printf("The deploy had not sent all its files, which only its folder has.\n");
        if (unfinished->goes_back || unfinished->is_sending)
                printf("Going back to version %u\n", change->request.version->number);
        else
                printf("Finishing the %s of %s\n", change_verb_name(change->request.verb), app->name);
        if (change->request.verb < CHANGE_START)
                return app_switch(app, change);
        return app_control(app, change, unfinished->verb == CHANGE_STOP ? &unfinished->services : &(StringList){0});
}

int app_verb_resume(void *group, VerbCall *call) {
        AppChange change = {.is_resumed = true};
        const Option options[] = {APP_WAIT_OPTION(change),
                                  APP_NO_ROLLBACK_OPTION(change),
                                  {"yes", 'y', OPTION_SWITCH, NULL, NULL, CONFIRM_YES_HELP, &change.yes, NULL},
                                  {0}};
        _cleanup_(change_deinit) Change unfinished = {0};
        _cleanup_app_ App app = {0};

        if (!verb_read_options(call, options) || !app_complete_arguments(group, call, (AppUse){.changes = true}))
                return call->exit_code;
        if (app_open_in(&app, group, call->arguments.items[0], true) != 0)
                return CLI_FAILED;
        if (head_unfinished(&app.state.head) == CHANGE_NONE) {
                printf("%s has no unfinished change.\n", app.name);
                return CLI_OK;
        }
        if (change_copy(&unfinished, &app.state.head.change) < 0)
                return app_out_of_memory(&app);
        return resume(&app, &change, &unfinished);
}
