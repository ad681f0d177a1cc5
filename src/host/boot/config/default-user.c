/* The default user: whether it is made, and who gets the SSH keys and the password that name no user. */
#include <errno.h>

#include "host/boot/config/user-list.h"

bool planner_is_new_default(const Planner *planner, const ListedUser *user) {
        const BootFacts *facts = planner->facts;

        if (!user->is_default || logins_find(facts->logins, user->name))
                return false;
        return facts->default_user_missing || !str_equals(user->name, facts->default_user ?: PLAN_CORE_USER);
}

/* cloud-init makes the default user on every new instance. A file that is applied by hand makes it only if it needs it. */
bool planner_wants_default_user(const Planner *planner, const UserList *list) {
        static const char *const keys[] = {"ssh_authorized_keys", "ssh_import_id", "password", "chpasswd"};
        const BootFacts *facts = planner->facts;
        const Metadata *metadata = facts->metadata;

        if (list->default_by_user || (list->default_listed && list->default_user.n_maps > 0))
                return true;
        if (list->default_listed)
                return planner->cloud_init || list->default_by_cloud || facts->default_user_missing;
        if (!list->default_implied)
                return false;
        if (list->default_by_cloud || list->default_user.defaults)
                return true;
        if (!facts->default_user_missing || planner->coreos)
                return false;
        for (size_t i = 0; i < ARRAY_SIZE(keys); i++)
                if (config_peek(planner->root, keys[i]))
                        return true;
        return metadata && (metadata->keys.length > 0 || (metadata->instance_id && logins_find(facts->logins, "root")));
}

/* Who takes the place of the default user where the cloud-config has none, or NULL. cloud-init would let nobody in. */
static const char *find_stand_in(const Planner *planner) {
        const Step *first = plan_find_account(planner->plan, STEP_USER, NULL);

        if (plan_find_account(planner->plan, STEP_USER, PLAN_CORE_USER))
                return PLAN_CORE_USER;
        if (!planner->facts->default_user_missing)
                return planner->facts->default_user ?: PLAN_CORE_USER;
        return first ? first->user : NULL;
}

int planner_choose_key_users(Planner *planner, StringList *names) {
        _cleanup_user_list_ UserList list = {0};
        const ListedUser *user = &list.default_user;
        const char *other = find_stand_in(planner);
        bool has_default,
                has_core = !planner->cloud_init && plan_find_account(planner->plan, STEP_USER, PLAN_CORE_USER);
        int r = user_list_read(planner, &list);

        if (r < 0)
                return r;
        has_default = list.default_listed || list.default_implied;
        if (other && (!has_default || (has_core && !list.default_by_user && !list.default_by_cloud)))
                return string_list_add(names, other);
        if (string_list_add(names, user->name) < 0)
                return -ENOMEM;
        /* A cloud that renames the default user does not take the keys from the one that the image has. */
        if (list.default_by_cloud && (has_core || !planner->facts->default_user_missing) && other &&
            !str_equals(other, user->name) && string_list_add(names, other) < 0)
                return -ENOMEM;
        if (plan_find_account(planner->plan, STEP_USER, user->name) || !planner_is_new_default(planner, user))
                return 0;
        return planner_add_user(planner, &list, user);
}
