/* The cluster's variables belong to the application, and the project gives that its name. So the name is read first. */
#include "cli/deploy/variables.h"

#include <errno.h>
#include <unistd.h>

#include "app/deploy/variables.h"
#include "base/json.h"
#include "base/text.h"

/* Of two entries with the same name, the later one counts. */
static int list_own(const FleetGroup *group, const StringList *given, StringList *entries) {
        for (char *const *entry = environ; !group->key && entry && *entry; entry++)
                if (string_list_add(entries, *entry) < 0)
                        return -ENOMEM;
        return string_list_add_all(entries, given);
}

static int list_stored(const AppVariables *stored, StringList *entries) {
        const json_t *value;
        const char *name;

        json_object_foreach (stored->values, name, value)
                if (string_list_take(entries, str_printf("%s=%s", name, json_as_text(value))) < 0)
                        return -ENOMEM;
        return 0;
}

static void describe_stored(const Ui *ui, const AppVariables *stored, const ComposeProject *project) {
        _cleanup_buffer_ Buffer names = BUFFER_INIT;
        const json_t *value;
        const char *name;

        json_object_foreach (stored->values, name, value) {
                if (json_equal(value, json_object_get(project->variables, name)))
                        text_list(&names, name);
                else
                        ui_complain(ui, "warning: %s of the shell or of --env counts, and not the cluster's", name);
        }
        if (buffer_length(&names) > 0)
                ui_say(ui, "These variables are from the cluster, whatever .env says: %s\n", text_of(&names));
}

int deploy_read_project(FleetGroup *group, bool asks_cluster, const StringList *given, ComposeRequest *request,
                        Project *project) {
        _cleanup_string_list_ StringList own = {0}, all = {0};
        _cleanup_app_variables_ AppVariables stored = {0};
        _cleanup_free_ char *name = NULL;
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
                r = app_variables_load(&group->client, name, &stored, &problem);
        if (list_stored(&stored, &all) < 0 || string_list_add_all(&all, &own) < 0)
                return fleet_fail(group, "out of memory");
        request->environment = all.items;
        code = project_read(&group->ui, request, project); /* a mistake in the file is named also without a cluster */
        request->environment = NULL;
        if (code != 0)
                return code;
        if (r < 0)
                return fleet_fail(group, "%s", problem.text);
        if (asks_cluster && (!name || !str_equals(name, project->compose.name)))
                return fleet_fail(group, "the application's name depends on its own variables. Give it with --name");
        describe_stored(&group->ui, &stored, &project->compose);
        return 0;
}
