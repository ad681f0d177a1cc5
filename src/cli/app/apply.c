/* "faering app env apply": switches to a copy of the version that runs, with the variables that are stored now. */
#include "app/deploy/confine.h"
#include "base/text.h"
#include "cli/app/variables.h"
#include "cli/confirm.h"

/*
 * A deploy that has failed for a wrong variable is still pending if it was the first, or had --no-rollback. One that was
 * interrupted may have been stopped on purpose, so its version must not go live here.
 */
static int check_state(const App *app) {
        const Change *change = &app->state.head.change;
        const ChangeVerb unfinished = head_unfinished(&app->state.head);
        const bool stays_pending = unfinished == CHANGE_DEPLOY && !change->goes_back && !change->is_sending;

        if (application_latest(&app->state) && unfinished == CHANGE_NONE)
                return 0;
        if (application_latest(&app->state) && stays_pending && (change->has_failed || !app->state.current))
                return 0;
        if (app->state.current && stays_pending)
                return ui_fail(
                        app->ui,
                        "the deploy of version %u of %s has not ended. First finish it with \"faering app resume "
                        "%s\", or undo it with \"faering app rollback %s\"",
                        app->state.head.pending, app->name, app->name, app->name);
        return ui_fail(
                app->ui,
                "the last change of %s has not ended well. Finish it first, with \"faering app resume %s\" or a deploy",
                app->name, app->name);
}

static int note_unknown(App *app, VariablesRevision *result) {
        _cleanup_buffer_ Buffer names = BUFFER_INIT;

        if (result->unknown.length == 0)
                return 0;
        app_list_some(&result->unknown, &names);
        if (string_list_take(&result->warnings, str_printf("the cluster has no Compose file for %s, as after a deploy "
                                                           "by release 0.4.0. The next deploy applies the "
                                                           "variables there, and keeps the file",
                                                           text_of(&names))) < 0)
                return app_out_of_memory(app);
        return 0;
}

static int end_without_change(App *app, const VariablesRevision *result) {
        if (result->warnings.length == 0) {
                printf("The stored variables change no service of %s.\n", app->name);
                return CLI_OK;
        }
        app_warn_of_unrevised(app, result);
        return ui_fail(app->ui, "no variable could be applied, and nothing was changed");
}

static int carry_out(App *app, Revision *revision, const AppPlan *plan, AppApply *apply) {
        _cleanup_string_list_ StringList concerned = {0};
        RolloutRequest *request = &apply->change.request;
        _cleanup_pairs_ Pairs copies = {0};
        Error error = ERROR_NONE;

        if (cli_ask("Apply?", apply->change.yes, &error) < 0)
                return ui_fail(app->ui, "%s", error.text);
        if (!apply->no_copy && app_copy_before(app, revision->version, APP_COPY_SCHEDULED, &copies) != 0)
                return CLI_FAILED;
        if (revision_list_concerned(app, revision, &concerned) != 0 ||
            revision_seal(app, revision, &request->version) != 0)
                return CLI_FAILED;
        request->verb = CHANGE_DEPLOY;
        request->services = app->state.pending ? NULL : &concerned;
        request->unselected = &plan->left_out;
        request->copies = &copies;
        apply->change.keeps_grant = app_keep_grant(app, revision->base);
        return app_switch(app, &apply->change);
}

/* Only the version goes back. */
static void tell_of_stored(const App *app, const VariablesRevision *result) {
        _cleanup_buffer_ Buffer names = BUFFER_INIT;

        if (result->revised.length == 0)
                return;
        app_list_some(&result->revised, &names);
        ui_complain(app->ui,
                    "the stored variables stay as they are, so the next deploy makes this change again: %s. If one is "
                    "wrong, correct it with \"faering app env set %s\"",
                    text_of(&names), app->name);
}

int app_apply_variables(App *app, AppApply *apply) {
        _cleanup_variables_revision_ VariablesRevision result = {0};
        _cleanup_app_plan_ AppPlan plan = {0};
        int code;

        if (!preview_is_pattern(app->name) && app_open(app, !apply->is_dry) != 0)
                return CLI_FAILED;
        if (preview_is_pattern(app->name) || head_is_preview(&app->state.head))
                return ui_fail(app->ui, "a preview gets the stored variables only with its next push");
        if (check_state(app) != 0)
                return CLI_FAILED;
        if (app_revise_with_variables(app, application_latest(&app->state), VARIABLES_APPLY, &result) != 0 ||
            note_unknown(app, &result) != 0)
                return CLI_FAILED;
        if (result.revised.length == 0 && !app->state.pending)
                return end_without_change(app, &result);
        plan.version = result.revision.version;
        plan.bundles = result.revision.bundles;
        if (app_show_plan(app, &plan) != 0)
                return CLI_FAILED;
        app_warn_of_unrevised(app, &result);
        app_warn_of_unstored(app, &result);
        if (apply->is_dry && !apply->no_copy && app_preview_copy(app, plan.version, APP_COPY_SCHEDULED) != 0)
                return CLI_FAILED;
        app_end_plan(app);
        if (apply->is_dry) {
                printf("This was a dry run, and nothing was changed.\n");
                return CLI_OK;
        }
        code = carry_out(app, &result.revision, &plan, apply);
        if (app_change_has_failed(&apply->change))
                tell_of_stored(app, &result);
        return code;
}
