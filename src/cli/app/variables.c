/*
 * Each service names the recording of the files that it was deployed from; after "deploy --only", a version has several.
 * Each recording is read twice, with the variables of its day and with today's.
 */
#include "cli/app/variables.h"

#include "app/deploy/sources.h"
#include "app/deploy/variables.h"
#include "app/draft/revise-variables.h"
#include "base/json.h"
#include "base/text.h"

/* The work on the services of one recording. */
typedef struct Pass {
        App *app;
        VariablesRevision *result;
        json_t *recording;
        json_t *today; /* the stored variables that count */
        Replay deployed, wanted;
} Pass;

static void pass_deinit(Pass *pass) {
        json_decref(pass->recording);
        json_decref(pass->today);
        replay_deinit(&pass->deployed);
        replay_deinit(&pass->wanted);
}

void variables_revision_deinit(VariablesRevision *result) {
        revision_deinit(&result->revision);
        string_list_deinit(&result->revised);
        string_list_deinit(&result->unknown);
        string_list_deinit(&result->unstored);
        string_list_deinit(&result->warnings);
}

static VariablesChange change_of(const Pass *pass) {
        return (VariablesChange){&pass->deployed, &pass->wanted, sources_are_of_key(pass->recording)};
}

/* Takes `warning`. */
static int warn(const Pass *pass, char *warning) {
        _cleanup_free_ char *taken = warning;

        return taken && list_add_once(&pass->result->warnings, taken) == 0 ? 0 : app_out_of_memory(pass->app);
}

/* ---- the recording ---- */

static int replay(Pass *pass, const char *source, json_t *stored) {
        const unsigned number = pass->result->revision.base->number;
        Error error = {.text = "out of memory"};
        App *app = pass->app;

        if (sources_read(app, source, &pass->recording) != 0)
                return CLI_FAILED;
        pass->today = json_object();
        if (pass->result->use == VARIABLES_ROLLBACK)
                (void)json_object_update(pass->today, recording_stored(pass->recording));
        if (!pass->today || (stored && json_object_update(pass->today, stored) < 0))
                return app_out_of_memory(app);
        if (recording_replay(pass->recording, recording_stored(pass->recording), &pass->deployed, &error) < 0)
                return ui_fail(app->ui,
                               "the Compose file of version %u cannot be read again: %s. Nothing was changed: deploy "
                               "it instead",
                               number, error.text);
        if (recording_replay(pass->recording, pass->today, &pass->wanted, &error) < 0)
                return ui_fail(app->ui,
                               "the Compose file of version %u does not work with the stored variables: %s. Nothing "
                               "was changed",
                               number, error.text);
        return 0;
}

/* A project that was read with other variables warns of other things, such as one that is no longer set. */
static int note_news(const Pass *pass) {
        const ComposeProject *deployed = &pass->deployed.project, *wanted = &pass->wanted.project;

        for (size_t i = 0; i < wanted->warnings.length; i++)
                if (!string_list_contains(&deployed->warnings, wanted->warnings.items[i]) &&
                    warn(pass, strdup(wanted->warnings.items[i])) != 0)
                        return CLI_FAILED;
        return 0;
}

/* Such a value may be the one for development, from an .env that has never counted. */
static int note_unstored(const Pass *pass, const json_t *stored) {
        const json_t *value;
        const char *name;

        json_object_foreach (recording_stored(pass->recording), name, value) {
                if (json_object_get(stored, name) || !json_object_get(pass->wanted.project.variables, name))
                        continue;
                if (list_add_once(&pass->result->unstored, name) < 0)
                        return app_out_of_memory(pass->app);
        }
        return 0;
}

/* `service` is NULL for the top of the file. */
static int warn_of_keys(const Pass *pass, const char *service) {
        _cleanup_string_list_ StringList keys = {0};
        _cleanup_buffer_ Buffer names = BUFFER_INIT;
        const int r = service ? app_list_unrevised(change_of(pass), service, &keys)
                              : app_list_unrevised_at_top(change_of(pass), &keys);

        if (r < 0)
                return app_out_of_memory(pass->app);
        if (keys.length == 0)
                return 0;
        app_list_some(&keys, &names);
        return warn(pass,
                    str_printf("the stored variables also change these keys of %s, which only a deploy can apply: %s",
                               service ?: "the Compose file", text_of(&names)));
}

/* ---- a service ---- */

static int revise_in(const Pass *pass, Revision *revision, const char *name) {
        _cleanup_(open_bundle_deinit) OpenBundle bundle = {0};
        Service *service = version_service(revision->version, name);

        if (revision_open_bundle(pass->app, service, &bundle) != 0)
                return CLI_FAILED;
        if (app_revise_variables(change_of(pass), revision->version, service, bundle.container, bundle.files) < 0)
                return app_out_of_memory(pass->app);
        return revision_set_bundle(pass->app, revision, service, &bundle);
}

static int note_differences(const Pass *pass, const Service *old, const Service *new, const json_t *files) {
        json_auto_t *phrases = json_array();

        if (app_compare(pass->app, old, new, files, phrases) != 0)
                return CLI_FAILED;
        for (size_t i = 0; i == 0 || i < json_array_size(phrases); i++)
                if (string_list_take(&pass->result->revised,
                                     str_printf("%s of %s", *json_item(phrases, i) ? json_item(phrases, i) : "settings",
                                                old->name)) < 0)
                        return app_out_of_memory(pass->app);
        return 0;
}

/* Only the new bundle shows whether the service changes, so it is first revised in a copy. */
static int revise_service(const Pass *pass, const Service *old) {
        _cleanup_(revision_deinit) Revision trial = {0};
        const Service *tried;

        if (warn_of_keys(pass, old->name) != 0 || revision_begin(pass->app, pass->result->revision.base, &trial) != 0 ||
            revise_in(pass, &trial, old->name) != 0)
                return CLI_FAILED;
        tried = version_service(trial.version, old->name);
        if (str_equals(tried->bundle, old->bundle))
                return 0;
        if (pass->result->use == VARIABLES_APPLY && !pass->app->state.pending && app_is_stopped(pass->app, old))
                return warn(pass, str_printf("%s is stopped, and keeps its variables. Start it, and apply them again",
                                             old->name));
        if (note_differences(pass, old, tried, json_object_get(trial.bundles, old->name)) != 0)
                return CLI_FAILED;
        return revise_in(pass, &pass->result->revision, old->name);
}

static int run_pass(Pass *pass, const char *source, json_t *stored) {
        if (replay(pass, source, stored) != 0 || note_news(pass) != 0 || note_unstored(pass, stored) != 0 ||
            warn_of_keys(pass, NULL) != 0)
                return CLI_FAILED;
        version_foreach (pass->result->revision.base, service)
                if (str_equals(service->source, source) && revise_service(pass, service) != 0)
                        return CLI_FAILED;
        return 0;
}

/* ---- the version ---- */

int app_revise_with_variables(App *app, Version *base, VariablesUse use, VariablesRevision *result) {
        _cleanup_app_variables_ AppVariables stored = {0};
        _cleanup_string_list_ StringList done = {0};
        Error error = ERROR_NONE;

        if (app_variables_load(app->fleet, app->name, &stored, &error) < 0)
                return ui_fail(app->ui, "%s", error.text);
        if (revision_begin(app, base, &result->revision) != 0)
                return CLI_FAILED;
        result->use = use;
        version_foreach (base, service) {
                _cleanup_(pass_deinit) Pass pass = {.app = app, .result = result};

                if (!*service->source && (use == VARIABLES_APPLY || json_object_size(stored.values) > 0) &&
                    string_list_add(&result->unknown, service->name) < 0)
                        return app_out_of_memory(app);
                if (!*service->source || str_equals(service->source, SERVICE_NO_VARIABLES) ||
                    string_list_contains(&done, service->source))
                        continue;
                if (string_list_add(&done, service->source) < 0)
                        return app_out_of_memory(app);
                if (run_pass(&pass, service->source, stored.values) != 0)
                        return CLI_FAILED;
        }
        return revision_write_units(app, &result->revision);
}

void app_warn_of_unrevised(const App *app, const VariablesRevision *result) {
        for (size_t i = 0; i < result->warnings.length; i++)
                app_warn(app, "%s", result->warnings.items[i]);
}

void app_warn_of_unstored(const App *app, const VariablesRevision *result) {
        _cleanup_buffer_ Buffer names = BUFFER_INIT;

        if (result->unstored.length == 0)
                return;
        app_list_some(&result->unstored, &names);
        app_warn(app, "these variables are no longer stored, and get %s: %s",
                 result->use == VARIABLES_APPLY ? "the value that .env or the shell had at the last deploy"
                                                : "the value that was stored when that version was deployed",
                 text_of(&names));
}
