/* "faering app versions", "diff" and "rollback". */
#include <unistd.h>

#include "app/deploy/confine.h"
#include "base/json.h"
#include "base/text.h"
#include "cli/app/attempt.h"
#include "cli/app/change.h"
#include "cli/app/naming.h"
#include "cli/app/variables.h"
#include "cli/app/verbs.h"
#include "cli/confirm.h"
#include "cli/fleet/dry-run.h"
#include "cli/listing.h"

/* Sets an array of phrases for each service that differs. `from` may be NULL. */
static int compare_versions(App *app, const Version *from, const Version *to, bool in_detail, json_t *changes) {
        version_foreach (to, service) {
                const Service *old = version_service(from, service->name);
                json_auto_t *phrases = old ? json_array() : json_pack("[s]", "new");

                if (old && in_detail && app_compare(app, old, service, NULL, phrases) != 0)
                        return CLI_FAILED;
                if (old && !in_detail && !service_equals(old, service))
                        (void)app_list_add(phrases, "changed");
                if (!phrases || (json_array_size(phrases) > 0 && json_object_set(changes, service->name, phrases) < 0))
                        return app_out_of_memory(app);
        }
        version_foreach (from, service)
                if (!version_service(to, service->name) &&
                    json_object_set_new(changes, service->name, json_pack("[s]", "removed")) < 0)
                        return app_out_of_memory(app);
        return 0;
}

static bool is_kept(const App *app, unsigned number) {
        return numbers_have(&app->state.head.versions, number);
}

static int read_previous(App *app, const Version *version, Version **ret) {
        return version && is_kept(app, version->previous) ? app_read_version(app, version->previous, ret) : 0;
}

static int add_version(App *app, unsigned number, json_t *rows) {
        _cleanup_version_ Version *version = NULL, *previous = NULL;
        json_auto_t *changes = json_object(), *names = json_array();
        const Head *head = &app->state.head;
        const char *service, *state = number == head->pending ? "pending" : "";
        json_t *value, *row;

        if (app_read_version(app, number, &version) != 0 || read_previous(app, version, &previous) != 0 ||
            (previous && compare_versions(app, previous, version, false, changes) != 0))
                return CLI_FAILED;
        json_object_foreach (changes, service, value)
                (void)app_list_add(names, service);
        row = json_pack("{s:i, s:s, s:I, s:s, s:i, s:O}", "version", number, "state",
                        number == head->current ? "current" : state, "time", (json_int_t)version->time, "by",
                        version->by, "previous", version->previous, "changed", names);
        if (json_array_append_new(rows, row) < 0 || commit_write(&version->commit, row) < 0)
                return app_out_of_memory(app);
        return 0;
}

static void write_commit(const Cell *cell) {
        const Commit commit = commit_read(cell->row);

        commit_write_short(&commit, cell->text);
}

static bool any_has(const json_t *rows, const char *key) {
        for (size_t i = 0; i < json_array_size(rows); i++)
                if (json_object_get(json_array_get(rows, i), key))
                        return true;
        return false;
}

static int print_versions(const json_t *rows, bool as_json) {
        const Column columns[] = {
                {"VERSION", .key = "version", .write = app_write_number},
                {"STATE", .key = "state"},
                {"AGE", .key = "time", .write = app_write_age},
                {"BY", .key = "by"},
                {"AFTER", .key = "previous", .write = app_write_number},
                {"CHANGED", .key = "changed"},
                {"COMMIT", .key = "commit", .write = write_commit, .is_hidden = !any_has(rows, "commit")},
                {"SUBJECT", .key = "subject", .is_hidden = !any_has(rows, "subject")},
                {0},
        };

        return app_print_rows(rows, as_json, columns);
}

int app_verb_versions(void *group, VerbCall *call) {
        bool as_json = false, lists_failed = false;
        const Option options[] = {
                {"failed", 0, OPTION_SWITCH, NULL, NULL, "list the last failed deploys, with the end of their output",
                 &lists_failed, NULL},
                VERB_FORM_OPTION(as_json),
                {0},
        };
        json_auto_t *rows = json_array();
        _cleanup_app_ App app = {0};
        int code;
        const Head *head = &app.state.head;

        if (!verb_read_options(call, options) || !app_complete_arguments(group, call, (AppUse){0}))
                return call->exit_code;
        code = app_open_in(&app, group, call->arguments.items[0], false);
        if (code == 0 && lists_failed)
                return attempts_print(&app, as_json);
        for (size_t i = 0; code == 0 && i < head->versions.length; i++)
                code = add_version(&app, head->versions.items[i], rows);
        if (code == 0 && head->pending > 0 && !is_kept(&app, head->pending))
                code = add_version(&app, head->pending, rows);
        return code ?: print_versions(rows, as_json);
}

static int read_named(App *app, const char *text, Version **ret) {
        uint64_t number;

        if (str_parse_u64(slice_from(text + (text[0] == 'v')), INT32_MAX, &number) == 0)
                return app_read_version(app, (unsigned)number, ret);
        ui_complain(app->ui, "\"%s\" is not the number of a version; \"faering app versions %s\" lists them", text,
                    app->name);
        return CLI_USAGE;
}

int app_verb_diff(void *group, VerbCall *call) {
        bool as_json = false;
        const Option options[] = {VERB_FORM_OPTION(as_json), {0}};
        _cleanup_version_ Version *from = NULL, *to = NULL;
        json_auto_t *changes = json_object();
        _cleanup_app_ App app = {0};
        const char *service;
        json_t *phrases;
        int code;

        if (!verb_read_options(call, options) ||
            !app_complete_arguments(group, call, (AppUse){.then = APP_THEN_VERSIONS}))
                return call->exit_code;
        code = app_open_in(&app, group, call->arguments.items[0], false);
        if (code != 0)
                return code;
        if (call->arguments.length > 2)
                code = read_named(&app, call->arguments.items[2], &to);
        else
                to = version_ref(application_latest(&app.state));
        code = code
                       ?: call->arguments.length > 1 ? read_named(&app, call->arguments.items[1], &from)
                                                     : read_previous(&app, to, &from);
        code = code ?: compare_versions(&app, from, to, true, changes);
        if (code != 0 || as_json)
                return code ?: app_print_rows(changes, true, NULL);
        if (from)
                printf("From version %u to %u%s\n", from->number, version_number(to),
                       json_object_size(changes) > 0 ? ":" : ", nothing has changed.");
        else
                printf("Version %u has no earlier one that is kept:\n", version_number(to));
        json_object_foreach (changes, service, phrases)
                for (size_t i = 0; i < json_array_size(phrases); i++)
                        printf("  %s: %s\n", service, json_item(phrases, i));
        return CLI_OK;
}

/* A rollback with today's variables makes a new version, which is not kept before it has run. */
static bool continues_rollback(const App *app) {
        const Head *head = &app->state.head;

        return !head->change.goes_back && (is_kept(app, head->pending) || head->change.verb == CHANGE_ROLLBACK);
}

/* After an interrupted deploy, back means to the current version. An interrupted rollback goes on. */
static int choose_target(App *app, const char *named, Version **ret) {
        const Application *state = &app->state;
        int code = 0;

        if (named)
                code = read_named(app, named, ret);
        else if (state->pending && state->current)
                *ret = version_ref(continues_rollback(app) ? state->pending : state->current);
        else
                code = read_previous(app, state->current, ret);
        if (code != 0 || (*ret && (*ret == state->pending || is_kept(app, (*ret)->number))))
                return code;
        return ui_fail(app->ui,
                       "%s has no %s version that has run; \"faering app versions %s\" lists those that are kept",
                       app->name, named ? "such" : "earlier", app->name);
}

static int check_reach(App *app, const Version *version) {
        _cleanup_confinement_ Confinement confinement = {0};

        if (confinement_read(app, &confinement) != 0)
                return CLI_FAILED;
        return confinement_check_version(app, &confinement, version, NULL);
}

static void tell_of_stopped(const App *app, const AppPlan *plan) {
        _cleanup_buffer_ Buffer names = BUFFER_INIT;

        version_foreach (plan->version, service)
                if (app_is_stopped(app, service) && app_replicas(app, service) > 0 &&
                    !string_list_contains(&plan->left_out, service->name))
                        text_list(&names, service->name);
        if (buffer_length(&names) > 0)
                app_advise(app, "This also starts what is stopped: %s.", text_of(&names));
}

static int preview_rollback(App *app, const AppPlan *plan, bool no_copy) {
        DryRun run = {.group = app_group(app)};

        if (plan->has_changes || plan->restored->number != app->state.head.current || app->state.pending)
                dry_run_say(&run, "%s would run version %u%s", app->name, plan->restored->number,
                            plan->version != plan->restored ? " with today's variables" : "");
        dry_run_end(&run);
        if (!no_copy && app_preview_copy(app, plan->version, APP_COPY_SCHEDULED) != 0)
                return CLI_FAILED;
        app_end_plan(app);
        return CLI_OK;
}

int app_verb_rollback(void *group, VerbCall *call) {
        AppChange change = {.request.verb = CHANGE_ROLLBACK};
        bool no_copy = false, dry = false, is_earlier;
        KeepWish keep = {0};
        const Option options[] = {{"keep-variables", 0, OPTION_CALL, NULL, NULL,
                                   "give that version today's stored variables; =false gives it its own", &keep.choice,
                                   cli_read_choice},
                                  APP_NO_COPY_OPTION(no_copy),
                                  APP_WAIT_OPTION(change),
                                  APP_NO_ROLLBACK_OPTION(change),
                                  {"yes", 'y', OPTION_SWITCH, NULL, NULL, CONFIRM_YES_HELP, &change.yes, NULL},
                                  DRY_RUN_OPTION(true, dry),
                                  {0}};
        _cleanup_version_ Version *version = NULL;
        _cleanup_variables_revision_ VariablesRevision kept = {0};
        _cleanup_free_ char *question = NULL;
        _cleanup_app_plan_ AppPlan plan = {0};
        _cleanup_pairs_ Pairs copies = {0};
        Error error = {.text = "out of memory"};
        _cleanup_app_ App app = {0};
        int code;

        if (!verb_read_options(call, options) ||
            !app_complete_arguments(group, call, (AppUse){.then = APP_THEN_VERSIONS, .changes = true}))
                return call->exit_code;
        if (app_open_in(&app, group, call->arguments.items[0], !dry) != 0)
                return CLI_FAILED;
        change.yes |= app.key != NULL; /* nobody is there to ask */
        code = choose_target(&app, call->arguments.items[1], &version);
        if (code != 0)
                return code;
        keep.may_ask = !change.yes && !dry && isatty(STDIN_FILENO);
        keep.is_chosen = call->arguments.items[1];
        if (app_keep_variables(&app, keep, &version, &kept) != 0)
                return CLI_FAILED;
        plan.restored = change.request.version = version;
        plan.version = kept.revision.version ?: version;
        plan.bundles = kept.revision.bundles;
        plan.wait = change.request.wait;
        if (rollout_takes_back(&app.state, &change.request) &&
            app_options_copy(&app.state.head.options, &app.state.head.before) < 0)
                return app_out_of_memory(&app);
        if ((app.key && check_reach(&app, version) != 0) || app_show_plan(&app, &plan) != 0)
                return CLI_FAILED;
        app_warn_of_unrevised(&app, &kept);
        app_warn_of_unstored(&app, &kept);
        tell_of_stopped(&app, &plan);
        if (dry)
                return preview_rollback(&app, &plan, no_copy);
        app_end_plan(&app);
        question = str_printf("Go %s to version %u?", version->number > app.state.head.current ? "forward" : "back",
                              version->number);
        if (!question || (plan.has_changes && cli_ask(question, change.yes, &error) < 0))
                return fleet_fail(group, "%s", error.text);
        if (!no_copy && app_copy_before(&app, plan.version, APP_COPY_SCHEDULED, &copies) != 0)
                return CLI_FAILED;
        if (kept.revision.version && app_seal_rollback(&app, &kept.revision, &change) != 0)
                return CLI_FAILED;
        change.request.copies = &copies;
        change.request.unselected = &plan.left_out;
        is_earlier = version->number != app.state.head.current && is_kept(&app, version->number);
        code = app_switch(&app, &change);
        if (app_change_has_failed(&change) && is_earlier && !kept.revision.version)
                app_advise_on_variables(&app, version);
        return code;
}
