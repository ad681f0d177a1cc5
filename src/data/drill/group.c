/* Finds the instances that a recovery of a volume would start, and refuses those that cannot be cut off. */
#include "app/draft/diff.h"
#include "app/draft/guard.h"
#include "base/array.h"
#include "client/fleet/same-data.h"
#include "client/fleet/volumes.h"
#include "data/drill/drill.h"

void drill_group_deinit(DrillGroup *group) {
        app_deinit(&group->app);
        json_decref(group->work);
        free(group->members);
        free(group->name);
}

/* Any other unit can run programs on the machine itself, which nothing would keep from the real data. */
static int check_user(DrillGroup *group, const char *unit) {
        App *app = &group->app;
        json_auto_t *found = NULL;
        Error error = ERROR_NONE;
        const json_t *option;

        if (ui_check(app->ui, fleet_client_get_of(app->fleet, "/fleet/v1/units", unit, &found, &error), &error) != 0)
                return UI_FAILED;
        option = json_find(json_object_get(found, "options"), "name", "Application");
        if (!str_equals(json_text(option, "section"), "X-Faering"))
                return ui_fail(app->ui, "%s cannot be drilled: only the services of \"faering deploy\" can be cut off",
                               unit);
        if (group->name && !str_equals(group->name, json_text(option, "value")))
                return ui_fail(app->ui, "%s cannot be drilled: it shares its data with the application %s", unit,
                               group->name);
        if (group->name)
                return 0;
        app->name = group->name = strdup(json_text(option, "value"));
        return group->name ? app_read(app, true) : app_out_of_memory(app);
}

/* A service that shares nothing has a group for each instance. `users` are the units that name one of the volumes. */
static bool belongs(const DrillGroup *group, const json_t *users, const Service *service, unsigned number) {
        _cleanup_string_list_ StringList company = {0};

        if (!service_shares_machine(service))
                return json_has_text(users, app_unit_name(group->name, service->name, number, "service").text);
        (void)version_group_of(group->version, service->name, &company);
        for (size_t i = 0; i < company.length; i++)
                if (json_has_text(users, app_unit_name(group->name, company.items[i], 1, "service").text))
                        return true;
        return false;
}

static bool lends_volumes(const DrillGroup *group, const Service *service) {
        const AppName container = app_container_name(group->name, service->name, 1);
        const json_t *work, *from;
        const char *name;
        size_t i;

        json_object_foreach (group->work, name, work) {
                const json_t *body = json_object_get(json_object_get(work, "container"), "create");

                json_array_foreach (json_object_get(json_object_get(body, "HostConfig"), "VolumesFrom"), i, from)
                        if (slice_find_word(json_as_slice(from), ':', slice_from(container.text)) == 0)
                                return true;
        }
        return false;
}

/* Puts it before the others. */
static int add_member(DrillGroup *group, const Service *service, unsigned number) {
        json_auto_t *files = NULL;

        if (app_read_bundle(&group->app, service->bundle, &files) != 0)
                return UI_FAILED;
        if (!files)
                return ui_fail(group->app.ui,
                               "the sealed settings of %s cannot be read; that needs full access on a voter",
                               service->name);
        if (json_object_set_new(group->work, service->name,
                                json_pack("{s:o, s:O}", "container", app_container_of(files), "files", files)) < 0 ||
            array_reserve(&group->members, &group->capacity, group->n_members + 1) < 0)
                return app_out_of_memory(&group->app);
        memmove(group->members + 1, group->members, group->n_members++ * sizeof(*group->members));
        group->members[0] =
                (DrillMember){service, number, .state = service->kind == SERVICE_LASTING ? DRILL_WAITS : DRILL_WELL};
        return 0;
}

int drill_group_read(DrillGroup *group, json_t *all, const json_t *volume) {
        /* Of instances that hold the same data, the one that was copied is drilled. */
        const json_t *copied = fleet_find_volume(all, volume_name_in_copy(volume, json_object_get(volume, "copy")));
        const json_t *names = json_object_get(copied ?: volume, "group");
        json_auto_t *users = json_array();
        Error error = {.text = "out of memory"};
        App *app = &group->app;

        for (size_t i = 0; i < json_array_size(names); i++)
                (void)json_array_extend(users, json_object_get(fleet_find_volume(all, json_item(names, i)), "users"));
        for (size_t i = 0; i < json_array_size(users); i++)
                if (check_user(group, json_item(users, i)) != 0)
                        return UI_FAILED;
        group->version = app->state.current;
        group->work = json_object();
        /* This goes backwards, so that a job is looked at after the services that may take its volumes. */
        for (size_t i = group->version ? group->version->n_services : 0; i-- > 0;) {
                const Service *service = group->version->services[i];

                if (service->kind != SERVICE_LASTING && !lends_volumes(group, service))
                        continue;
                for (unsigned number = app_replicas(app, service); number > 0; number--)
                        if (belongs(group, users, service, number) && add_member(group, service, number) != 0)
                                return UI_FAILED;
        }
        if (group->n_members == 0)
                return ui_fail(app->ui, "%s cannot be drilled: no service that keeps running uses it",
                               json_text(volume, "name"));
        return ui_check(app->ui, app_check_drilled(group->version, group->work, &error), &error);
}
