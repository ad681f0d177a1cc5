/* Warns a person if the version needs variables or files that an archive from git does not have. */
#include <errno.h>

#include "app/deploy-key/loss.h"
#include "app/deploy/keys.h"
#include "base/json.h"
#include "base/text.h"
#include "cli/deploy/push.h"

typedef struct Survey {
        const Checkout *checkout;
        json_t *in_git;              /* path → whether the commit has it */
        StringList variables, files; /* that a push will lack */
} Survey;

static void survey_deinit(Survey *survey) {
        json_decref(survey->in_git);
        string_list_deinit(&survey->variables);
        string_list_deinit(&survey->files);
}

/* Outside of a repository, only .env is taken to be left out. */
static bool is_in_git(Survey *survey, const char *path) {
        if (!*survey->checkout->commit.id)
                return !str_equals(path, ".env");
        if (!json_object_get(survey->in_git, path))
                (void)json_object_set_new(survey->in_git, path,
                                          json_boolean(checkout_has_file(survey->checkout, path)));
        return json_flag(survey->in_git, path);
}

/* `file` is "" for the shell and --env. A push has its own PWD. */
static int add_variable(Survey *survey, const char *name, const char *file, const json_t *stored) {
        if (json_object_get(stored, name) || str_equals(name, "PWD") || (*file && is_in_git(survey, file)))
                return 0;
        return list_add_once(&survey->variables, name);
}

static int add_variables(Survey *survey, const Pairs *sources, const json_t *stored) {
        for (size_t i = 0; i < sources->keys.length; i++)
                if (add_variable(survey, sources->keys.items[i], sources->values.items[i], stored) < 0)
                        return -ENOMEM;
        return 0;
}

static int add_file(Survey *survey, const char *path) {
        return is_in_git(survey, path) ? 0 : list_add_once(&survey->files, path);
}

/* A seed goes into the service's data, and stays there. */
static int add_files(Survey *survey, const Service *service, const json_t *work) {
        const char *folder = survey->checkout->directory;
        const json_t *seeds = json_object_get(json_object_get(work, "container"), "seeds"), *file;
        size_t i;

        for (i = 0; i < service->inputs.overrides.length; i++)
                if (add_file(survey, service->inputs.overrides.items[i]) < 0)
                        return -ENOMEM;
        json_array_foreach (json_object_get(work, "files"), i, file) {
                const char *source = json_text(file, "source");

                if (json_find(seeds, "from", json_text(file, "path")) || !str_starts_with(source, folder) ||
                    source[strlen(folder)] != '/')
                        continue;
                if (add_file(survey, source + strlen(folder) + 1) < 0)
                        return -ENOMEM;
        }
        return 0;
}

static const char *join(const StringList *names, Buffer *to) {
        for (size_t i = 0; i < names->length; i++)
                text_list(to, names->items[i]);
        return text_of(to);
}

static void warn_of_lacks(const App *app, const Survey *survey, const char *keys) {
        _cleanup_buffer_ Buffer variables = BUFFER_INIT, files = BUFFER_INIT;

        if (survey->variables.length > 0)
                app_warn(app,
                         "after this deploy, the pushes of %s are refused unless they bring these "
                         "variables, which are not from the cluster: %s. Store each with \"faering app env set %s "
                         "--if-missing NAME\", or deploy without them, as from a fresh clone. A stored one stands "
                         "in for a line of env_file if .env is the last of those files",
                         keys, join(&survey->variables, &variables), app->name);
        if (survey->files.length > 0)
                app_warn(app,
                         "after this deploy, the pushes of %s are refused unless they bring these files, "
                         "which are not in git: %s",
                         keys, join(&survey->files, &files));
}

int push_warn_of_refusals(Push push, const Checkout *checkout, const json_t *stored) {
        _cleanup_(survey_deinit) Survey survey = {.checkout = checkout, .in_git = json_object()};
        _cleanup_deploy_keys_ DeployKeys keys = {0};
        _cleanup_buffer_ Buffer names = BUFFER_INIT;
        const AppDraft *draft = &push.project->draft;
        Error error = ERROR_NONE;

        if (deploy_keys_load(push.app->fleet, push.app->name, &keys, &error) != 0) {
                ui_complain(push.app->ui, "warning: cannot tell whether this deploy blocks a deploy key: %s",
                            error.text);
                return 0;
        }
        for (size_t i = 0; i < keys.length; i++)
                if (!keys.items[i].is_read_only)
                        text_list(&names, keys.items[i].name);
        if (buffer_length(&names) == 0)
                return 0;
        version_foreach (draft->version, service) {
                if (service->inputs.author != INPUTS_OF_PERSON)
                        continue;
                if (add_variables(&survey, &service->inputs.variables, stored) < 0 ||
                    add_variables(&survey, &service->inputs.lines, NULL) < 0)
                        return app_out_of_memory(push.app);
                if (*checkout->commit.id &&
                    add_files(&survey, service, json_object_get(draft->work, service->name)) < 0)
                        return app_out_of_memory(push.app);
        }
        warn_of_lacks(push.app, &survey, text_of(&names));
        return 0;
}

int push_warn_of_own_variables(const Ui *ui, const ComposeProject *project, const Checkout *checkout,
                               const json_t *stored) {
        _cleanup_(survey_deinit) Survey survey = {.checkout = checkout, .in_git = json_object()};
        _cleanup_buffer_ Buffer names = BUFFER_INIT;

        compose_inputs_foreach (project, input) {
                const json_t *stand_ins = input->kind == COMPOSE_LINE ? NULL : stored;

                if (loss_is_brought(input) && add_variable(&survey, input->variable, input->file, stand_ins) < 0)
                        return -ENOMEM;
        }
        if (survey.variables.length > 0)
                ui_complain(ui,
                            "warning: after this deploy, pushes are refused unless they bring these variables, which "
                            "are not from the cluster: %s. An administrator stores each with \"faering app env set %s "
                            "--if-missing NAME\"",
                            join(&survey.variables, &names), project->name);
        return 0;
}
