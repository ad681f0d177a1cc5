/* Says in the plan where the stored variables arrive, and where they do not. It never prints a value. */
#include "app/deploy/previews.h"
#include "app/draft/diff.h"
#include "base/json.h"
#include "base/shell-word.h"
#include "base/text.h"
#include "cli/deploy/variables.h"

typedef enum Usage { USAGE_NONE, USAGE_NOT_NOW, USAGE_APPLIES } Usage;

static Usage find_usage(const DeployVariables *variables, const ComposeProject *project, const char *name) {
        Usage usage = USAGE_NONE;

        if (string_list_contains(&variables->for_dns, name))
                return USAGE_APPLIES;
        compose_inputs_foreach (project, input) {
                const bool waits =
                        input->kind == COMPOSE_LINE && string_list_contains(&variables->waiting, input->service);

                if (!str_equals(input->variable, name))
                        continue;
                if (input->origin == COMPOSE_FROM_CLUSTER && !waits)
                        return USAGE_APPLIES;
                if (input->origin != COMPOSE_FROM_FILE)
                        usage = USAGE_NOT_NOW;
        }
        return usage;
}

static void describe_usage(const DeployVariables *variables, const App *app, const ComposeProject *project) {
        /* Somebody who has edited .env must learn why that has no effect. */
        const Note origin = {.kind = NOTE_ADVICE, .is_known = app->state.current && !project->overrules_file};
        _cleanup_buffer_ Buffer applied = BUFFER_INIT, unused = BUFFER_INIT;
        const json_t *value;
        const char *name;

        json_object_foreach (variables->stored.values, name, value) {
                const Usage usage = find_usage(variables, project, name);

                if (usage == USAGE_NONE && str_equals(name, PREVIEW_HOST_VARIABLE))
                        continue;
                if (usage == USAGE_NONE)
                        text_list(&unused, name);
                else if (!json_equal(value, json_object_get(project->variables, name)))
                        app_warn(app, "%s of the shell or of --env counts, and not the cluster's%s", name,
                                 usage == USAGE_APPLIES ? ", except in env_file" : "");
                else if (usage == USAGE_APPLIES)
                        text_list(&applied, name);
        }
        if (buffer_length(&applied) > 0)
                app_note(app, origin, "These variables are from the cluster%s: %s",
                         string_list_contains(&project->files, ".env") ? ", whatever .env says" : "",
                         text_of(&applied));
        if (buffer_length(&unused) > 0)
                app_warn(app,
                         "nothing in this deploy uses these stored variables: %s. A service gets one with "
                         "${NAME} or "
                         "\"env_file: .env\", and \"faering app env unset %s NAME\" removes it",
                         text_of(&unused), shell_word(app->key ? app->key->application : app->name).text);
}

static void warn_of_waiting(const App *app, const ComposeProject *project, const char *service) {
        _cleanup_buffer_ Buffer names = BUFFER_INIT;
        const json_t *value;
        const char *name;

        json_object_foreach (json_object_get(project->covered, service), name, value)
                text_list(&names, name);
        app_warn(app,
                 "%s still runs as an earlier release has deployed it, without these stored variables in "
                 "its env_file: %s. "
                 "It gains them with its next change, after the next \"faering app env set\", or with --recreate",
                 service, text_of(&names));
}

static void warn_of_other_files(const DeployVariables *variables, const App *app, const ComposeProject *project) {
        compose_inputs_foreach (project, input)
                if (input->kind == COMPOSE_LINE && input->origin == COMPOSE_FROM_FILE) {
                        const json_t *service =
                                json_object_get(json_object_get(project->model, "services"), input->service);
                        const json_t *stored = json_object_get(variables->stored.values, input->variable);

                        if (stored && !json_equal(stored, json_object_get(json_object_get(service, "environment"),
                                                                          input->variable)))
                                app_warn(app,
                                         "%s gets %s from %s, and not from the cluster. To change that, "
                                         "name it without a "
                                         "value under \"environment\"",
                                         input->service, input->variable, input->file);
                }
}

/* Programs differ in how they read such a file, so no text would give each of them the right values. */
static void warn_of_mounted_file(const App *app, const Project *project, const char *service) {
        const json_t *files = json_object_get(json_object_get(project->draft.work, service), "files");
        _cleanup_buffer_ Buffer path = BUFFER_INIT;

        (void)buffer_printf(&path, "%s/.env", project->compose.directory);
        compose_inputs_foreach (&project->compose, input)
                if (input->kind == COMPOSE_LINE && input->origin == COMPOSE_FROM_CLUSTER &&
                    str_equals(input->service, service))
                        return;
        if (json_find(files, "source", text_of(&path)))
                app_warn(app,
                         "%s mounts .env as it is here, without the stored variables. \"env_file: .env\" "
                         "gives them to it",
                         service);
}

/* NAME=VALUE in a container.json, or "". */
static const char *find_entry(const json_t *container, const char *name) {
        const json_t *entries = json_object_get(json_object_get(container, "create"), "Env");

        for (size_t i = 0; i < json_array_size(entries); i++)
                if (str_starts_with(json_item(entries, i), name) && json_item(entries, i)[strlen(name)] == '=')
                        return json_item(entries, i);
        return "";
}

static int describe_gains(App *app, const Project *project, const Service *service) {
        const json_t *wanted = json_object_get(json_object_get(project->draft.work, service->name), "container");
        const Service *old = version_service(app->state.current, service->name);
        json_auto_t *files = NULL, *running = NULL;
        _cleanup_string_list_ StringList gained = {0};
        _cleanup_buffer_ Buffer names = BUFFER_INIT;

        if (old && str_equals(old->bundle, service->bundle))
                return 0;
        if (old && app_read_bundle(app, old->bundle, &files) != 0)
                return UI_FAILED;
        running = app_container_of(files);
        compose_inputs_foreach (&project->compose, input)
                if (input->origin == COMPOSE_FROM_CLUSTER && str_equals(input->service, service->name) &&
                    str_equals(input->key, "environment") &&
                    !str_equals(find_entry(running, input->entry), find_entry(wanted, input->entry)) &&
                    list_add_once(&gained, input->entry) < 0)
                        return app_out_of_memory(app);
        for (size_t i = 0; i < gained.length; i++)
                text_list(&names, gained.items[i]);
        if (gained.length > 0)
                app_note(app, NOTE(.kind = NOTE_ADVICE, .is_known = !app->state.current), /* all is new then */
                         "%s gets new values from the cluster in these variables: %s", service->name, text_of(&names));
        return 0;
}

int deploy_variables_describe(const DeployVariables *variables, App *app, const Project *project) {
        if (json_object_size(variables->stored.values) == 0)
                return 0;
        describe_usage(variables, app, &project->compose);
        warn_of_other_files(variables, app, &project->compose);
        version_foreach (project->draft.version, service) {
                warn_of_mounted_file(app, project, service->name);
                if (string_list_contains(&variables->waiting, service->name))
                        warn_of_waiting(app, &project->compose, service->name);
                if (describe_gains(app, project, service) != 0)
                        return UI_FAILED;
        }
        return 0;
}
