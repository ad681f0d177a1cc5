/* The cluster's variables belong to the application, and the project gives that its name. So the name is read first. */
#include "cli/deploy/variables.h"

#include <errno.h>
#include <unistd.h>

#include "base/json.h"

/* Of two entries with the same name, the later one counts. */
static int list_own(const FleetGroup *group, const StringList *given, StringList *entries) {
        for (char *const *entry = environ; !group->key && entry && *entry; entry++)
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
        name = asks_cluster ? project_peek_name(request) : NULL;
        if (name)
                r = app_variables_load(&group->client, name, &variables->stored, &problem);
        if (name && group->key)
                advice = str_printf(
                        "Variables that are not in git belong in the cluster, where they stand in for .env. An "
                        "administrator stores them with \"faering app env set %s --if-missing --env-file .env\", if "
                        "the key may read all of that file. Another env_file is stored in the same way, and .env takes "
                        "its place in the Compose file",
                        name);
        if (name)
                storing = str_printf("To store it in the cluster instead, run \"faering app env set %s NAME\"", name);
        request->stored = variables->stored.values;
        request->if_unset = storing;
        request->if_missing = advice;
        code = project_read(&group->ui, request, project); /* a mistake in the file is named also without a cluster */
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
