/* groups: names, or names with their members. Groups are made before the users, and get their members afterwards. */
#include <errno.h>

#include "host/boot/config/user-list.h"

int planner_add_group(Planner *planner, unsigned line, const char *name) {
        Step step = {.kind = STEP_GROUP, .line = line};
        int r = planner_check_name(planner, line, "group", slice_from(name));

        if (r < 0 || plan_find_account(planner->plan, STEP_GROUP, name))
                return r;
        step.user = strdup(name);
        return planner_add(planner, step, step.user);
}

int planner_add_top_groups(Planner *planner) {
        const ConfigNode *groups = config_child(planner->root, "groups");
        _cleanup_string_list_ StringList names = {0};
        int r = planner_tolerate(planner, names_read(groups, &names, planner->error), NULL);

        for (size_t i = 0; i < names.length && r >= 0; i++)
                r = planner_tolerate(planner, planner_add_group(planner, groups->line, names.items[i]), NULL);
        return r;
}

static int add_members(Planner *planner, const ConfigEntry *group) {
        Step step = {.kind = STEP_GROUP, .line = group->line};
        int r = names_read(group->value, &step.options, planner->error);

        for (size_t i = 0; i < step.options.length && r >= 0; i++)
                r = planner_check_name(planner, group->line, "user", slice_from(step.options.items[i]));
        /* A group with an invalid name is reported where it would be made. */
        if (r < 0 || step.options.length == 0 ||
            planner_check_name(planner, group->line, "group", slice_from(group->written)) < 0) {
                boot_step_deinit(&step);
                return r;
        }
        step.user = strdup(group->written);
        return planner_add(planner, step, step.user);
}

static int add_all(Planner *planner, const ConfigNode *groups) {
        int r = 0;

        for (size_t i = 0; groups->kind != CONFIG_SCALAR && i < groups->length && r >= 0; i++) {
                const ConfigEntry *entry = &groups->entries[i];

                if (groups->kind == CONFIG_SEQUENCE)
                        r = add_all(planner, entry->value);
                else if (!entry->hidden)
                        r = planner_tolerate(planner, add_members(planner, entry), NULL);
        }
        return r;
}

int plan_groups(Planner *planner) {
        const ConfigNode *groups = config_child(planner->root, "groups");

        return groups ? add_all(planner, groups) : 0;
}
