/* The cluster's variables belong to the application, and the project gives that its name. So the name is read first. */
#include "cli/deploy/variables.h"

#include <errno.h>
#include <unistd.h>

#include "app/deploy/previews.h"
#include "base/json.h"
#include "base/shell-word.h"
#include "os/caller.h"

/* Of two entries with the same name, the later one counts. */
static int list_own(const FleetGroup *group, const StringList *given, StringList *entries) {
        for (char *const *entry = environ; !group->key && !caller_get() && entry && *entry; entry++)
                if (string_list_add(entries, *entry) < 0)
                        return -ENOMEM;
        return string_list_add_all(entries, given);
}

void deploy_variables_deinit(DeployVariables *variables) {
        string_list_deinit(&variables->given);
        app_variables_deinit(&variables->stored);
        string_list_deinit(&variables->waiting);
        string_list_deinit(&variables->for_dns);
}

/* Whether the project can be read with that application's variables, and then has all of its services. */
static bool resembles(FleetGroup *group, const ComposeRequest *request, const char *name) {
        _cleanup_app_ App app = {.fleet = &group->client, .ui = &group->ui, .name = name};
        _cleanup_app_variables_ AppVariables stored = {0};
        json_auto_t *services = NULL;

        if (app_variables_load(app.fleet, name, &stored, &(Error){0}) < 0 || json_object_size(stored.values) == 0)
                return false;
        services = project_peek_services(request, stored.values);
        if (!services || app_read(&app, false) != 0 || !app.state.current)
                return false;
        version_foreach (app.state.current, service)
                if (!json_object_get(services, service->name))
                        return false;
        return true;
}

/* A project in another folder has another name, and so lacks its variables. Storing them again would lead to empty data. */
static void advise_name(FleetGroup *group, const ComposeRequest *request, const char *name) {
        const App reader = {.fleet = &group->client, .ui = &group->ui};
        json_auto_t *services = project_peek_services(request, request->stored);
        _cleanup_heads_ Heads heads = {0};

        if (services || app_read_heads(&reader, &heads) != 0 || string_list_contains(&heads.names, name))
                return;
        for (size_t i = 0; i < heads.names.length; i++)
                if (resembles(group, request, heads.names.items[i]))
                        fleet_complain(
                                group,
                                "%s would be a new application: if it is %s in another folder, add \"--name %s\"", name,
                                heads.names.items[i], shell_word(heads.names.items[i]).text);
}

int deploy_load_stored(FleetClient *fleet, const DeployKey *key, const char *name, AppVariables *stored, Error *error) {
        if (deploy_key_is_for_previews(key))
                return preview_load_variables(fleet, key, name, stored, error);
        return app_variables_load(fleet, name, stored, error);
}

int deploy_read_project(FleetGroup *group, bool asks_cluster, DeployVariables *variables, ComposeRequest *request,
                        Project *project) {
        const StringList *given = &variables->given;
        _cleanup_string_list_ StringList own = {0};
        _cleanup_free_ char *name = NULL, *advice = NULL, *storing = NULL;
        Error problem = ERROR_NONE;
        int r = 0, code;

        for (size_t i = 0; i < given->length; i++)
                if (given->items[i][0] == '=' || !strchr(given->items[i], '='))
                        return fleet_refuse(group, "--env needs NAME=VALUE");
        if (list_own(group, given, &own) < 0)
                return fleet_fail(group, "out of memory");
        request->environment = own.items;
        request->stored = NULL; /* they depend on the name, also when the project is read again */
        name = asks_cluster ? project_peek_name(request) : NULL;
        if (name)
                r = deploy_load_stored(&group->client, group->key, name, &variables->stored, &problem);
        if (name && r >= 0 && editions_set_application(request->editions, &group->client, name) < 0)
                return fleet_fail(group, "out of memory");
        if (name && group->key && r >= 0)
                advice = str_printf(
                        "Variables that are not in git belong in the cluster, where they stand in for .env. An "
                        "administrator stores them with \"faering app env set %s --if-missing --env-file .env\", if "
                        "the key may read all of that file. Another env_file is stored in the same way, and .env takes "
                        "its place in the Compose file",
                        shell_word(group->key->application).text);
        if (r < 0)
                storing = str_printf("It may be stored in the cluster, which cannot be asked: %s", problem.text);
        else if (name)
                storing = str_printf("To store it in the cluster instead, run \"faering app env set %s NAME\"",
                                     shell_word(group->key ? group->key->application : name).text);
        request->stored = variables->stored.values;
        request->if_unset = storing;
        request->if_missing = advice;
        code = project_read(&group->ui, request, project); /* a mistake in the file is named also without a cluster */
        if (code != 0 && name && r == 0 && !request->name && !group->key)
                advise_name(group, request, name);
        request->environment = NULL;
        request->if_missing = request->if_unset = NULL;
        if (code != 0)
                return code;
        if (r < 0)
                return fleet_fail(group, "%s", problem.text);
        if (asks_cluster && (!name || !str_equals(name, project->compose.name)))
                return fleet_fail(group, "the application's name depends on its own variables. Give it with --name");
        return 0;
}

int deploy_variables_look_again(DeployVariables *variables, const App *app, bool *ret_have_changed) {
        _cleanup_app_variables_ AppVariables now = {0};
        const json_t *before = variables->stored.values;
        Error error = ERROR_NONE;

        if (deploy_load_stored(app->fleet, app->key, app->name, &now, &error) < 0)
                return ui_fail(app->ui, "%s", error.text);
        *ret_have_changed = now.serial != variables->stored.serial || (before && !json_equal(now.values, before));
        return 0;
}

void deploy_variables_forget(DeployVariables *variables) {
        app_variables_deinit(&variables->stored);
        string_list_deinit(&variables->for_dns);
}

int deploy_variables_hold(DeployVariables *variables, const App *app, Project *project) {
        if (variables->stored.reach_env_file)
                return 0;
        version_foreach (app->state.current, service) {
                if (!service->has_old_variables || !json_object_get(project->compose.covered, service->name))
                        continue;
                if (string_list_add(&variables->waiting, service->name) < 0 ||
                    compose_swap_covered(&project->compose, service->name) < 0)
                        return app_out_of_memory(app);
        }
        return 0;
}

int deploy_variables_release(DeployVariables *variables, const App *app, Project *project, const StringList *only,
                             bool *redrafts) {
        _cleanup_string_list_ StringList waited = {0};

        string_list_swap(&waited, &variables->waiting);
        for (size_t i = 0; i < waited.length; i++) {
                const char *name = waited.items[i];
                Service *service = version_service(project->draft.version, name);
                const bool waits = (only->length > 0 && !string_list_contains(only, name)) ||
                                   str_equals(service->unit, version_service(app->state.current, name)->unit);

                if ((waits ? string_list_add(&variables->waiting, name)
                           : compose_swap_covered(&project->compose, name)) < 0)
                        return app_out_of_memory(app);
                service->has_old_variables = waits;
                *redrafts |= !waits;
        }
        return 0;
}
