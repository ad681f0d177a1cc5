/* Reads the forms in which a cloud-config can name its users. Each section that needs them reads them again. */
#include "host/boot/config/user-list.h"

#include <errno.h>

#include "base/array.h"
#include "host/boot/config/keys.h"
#include "host/boot/config/values.h"

void user_list_deinit(UserList *list) {
        for (size_t i = 0; i < list->length; i++)
                free(list->users[i].name);
        free(list->users);
        free(list->default_user.name);
}

const ConfigNode *listed_user_map(const ListedUser *user, const char *key) {
        const ConfigNode *found = NULL;

        for (size_t i = 0; i < user->n_maps; i++) {
                if (found && found != user->maps[i])
                        config_use_all(config_child(user->maps[i], key));
                else if (config_peek(user->maps[i], key))
                        found = user->maps[i];
        }
        return found;
}

int flag_read(const ConfigNode *map, const char *key, bool *value, Error *error) {
        const ConfigNode *node = config_child(map, key);

        if (node && config_is_null(node))
                *value = false;
        return value_bool(map, key, value, error);
}

int names_read(const ConfigNode *node, StringList *names, Error *error) {
        Slice rest, name;
        int r = 0;

        if (config_is_null(node))
                return 0;
        for (size_t i = 0; node->kind != CONFIG_SCALAR && i < node->length && r >= 0; i++) {
                config_use(&node->entries[i]);
                r = node->kind == CONFIG_MAP ? string_list_add(names, node->entries[i].written)
                                             : names_read(node->entries[i].value, names, error);
        }
        if (node->kind != CONFIG_SCALAR)
                return r;
        if (strlen(node->text.data) != node->text.length)
                return error_set(error, -EINVAL, "line %u: a name contains a NUL character", node->line);
        for (rest = node->text; r >= 0 && rest.data && slice_split(&rest, ',', &name);)
                if (slice_trim(name).length > 0)
                        r = string_list_add_slice(names, slice_trim(name));
        return r;
}

static ListedUser *find(const UserList *list, const char *name) {
        for (size_t i = 0; i < list->length; i++)
                if (str_equals(list->users[i].name, name))
                        return &list->users[i];
        return NULL;
}

static int add_map(Planner *planner, ListedUser *user, const ConfigNode *map) {
        if (!map || map->kind != CONFIG_MAP)
                return 0;
        if (user->n_maps == USER_MAPS_MAX)
                return error_set(planner->error, -EINVAL, "line %u: the user %s is described more than %d times",
                                 map->line, user->name, USER_MAPS_MAX);
        user->maps[user->n_maps++] = map;
        return 0;
}

static int add(Planner *planner, UserList *list, unsigned line, Slice name, const ConfigNode *map) {
        int r = planner_check_name(planner, line, "user", name);
        ListedUser *user;

        if (r < 0)
                return r;
        user = find(list, name.data);
        if (user)
                return add_map(planner, user, map);
        if (list->length == PLAN_STEPS_MAX)
                return error_set(planner->error, -EMSGSIZE, "line %u: more than %zu users", line, PLAN_STEPS_MAX);
        if (array_reserve(&list->users, &list->capacity, list->length + 1) < 0)
                return -ENOMEM;
        user = &list->users[list->length];
        *user = (ListedUser){.name = slice_dup(name), .line = line};
        if (!user->name)
                return -ENOMEM;
        list->length++;
        return add_map(planner, user, map);
}

static int add_names(Planner *planner, UserList *list, const ConfigNode *node, bool sorted) {
        _cleanup_string_list_ StringList names = {0};
        int r = names_read(node, &names, planner->error);

        if (sorted)
                string_list_sort(&names);
        for (size_t i = 0; i < names.length && r >= 0; i++)
                r = planner_tolerate(planner, add(planner, list, node->line, slice_from(names.items[i]), NULL), NULL);
        return r;
}

/* To cloud-init, a mapping without the key `name` describes the default user. */
static int add_element(Planner *planner, UserList *list, const ConfigNode *node) {
        Slice name = config_string(node, "name");

        if (node->kind != CONFIG_MAP)
                return add_names(planner, list, node, false);
        if (!config_peek(node, "name") && planner->cloud_init)
                name = slice_from("default");
        if (name.length > 0)
                return add(planner, list, node->line, name, node);
        config_use_all(node);
        return 0;
}

/* "anna: {…}", or "anna: true". */
static int add_entry(Planner *planner, UserList *list, const ConfigEntry *entry) {
        bool wanted = true;

        config_use(entry);
        if (entry->value->kind != CONFIG_MAP && !config_is_null(entry->value) && !value_is_bool(entry->value, &wanted))
                return error_set(
                        planner->error, -EINVAL,
                        "line %u: \"%s\" under users is taken for a user's name, and must have the user's keys "
                        "below it; to write a list, start each user with \"- name:\"",
                        entry->line, entry->written);
        return wanted ? add(planner, list, entry->line, slice_from(entry->written), entry->value) : 0;
}

static int add_all(Planner *planner, UserList *list, const ConfigNode *users) {
        int r = 0;

        if (users->kind == CONFIG_SCALAR)
                return planner_tolerate(planner, add_names(planner, list, users, true), NULL);
        for (size_t i = 0; i < users->length && r >= 0; i++) {
                const ConfigEntry *entry = &users->entries[i];

                if (entry->hidden)
                        continue;
                r = users->kind == CONFIG_MAP ? add_entry(planner, list, entry)
                                              : add_element(planner, list, entry->value);
                r = planner_tolerate_item(planner, r, entry->value, NULL);
        }
        return r;
}

/* Makes the entry `name` of the list a part of the default user. */
static int absorb(Planner *planner, UserList *list, const char *name) {
        ListedUser *user = find(list, name);
        int r = 0;

        if (!user)
                return 0;
        list->default_user.line = list->default_user.line ?: user->line;
        for (size_t i = 0; i < user->n_maps && r >= 0; i++)
                r = planner_tolerate(planner, add_map(planner, &list->default_user, user->maps[i]), NULL);
        free(user->name);
        list->length--;
        memmove(user, user + 1, (size_t)(list->users + list->length - user) * sizeof(*user));
        return r;
}

/* 1: `name` can be the default user's. An invalid one is a problem of the plan. */
static int is_name(Planner *planner, unsigned line, Slice name) {
        int r;

        if (name.length == 0 || slice_equals(name, slice_from("default")))
                return 0;
        r = planner_check_name(planner, line, "user", name);
        return r < 0 ? planner_tolerate(planner, r, NULL) : 1;
}

static int name_default(Planner *planner, UserList *list, const ConfigNode *user, const ConfigNode *info) {
        const Metadata *metadata = planner->facts->metadata;
        const Slice names[] = {
                user && user->kind == CONFIG_SCALAR ? user->text : config_string(user, "name"),
                config_string(info, "name"),
                slice_from(metadata && metadata->admin_user ? metadata->admin_user : ""),
        };
        const unsigned lines[] = {user ? user->line : 0, info ? info->line : 0, 0};
        const char *name = planner->facts->default_user ?: PLAN_CORE_USER;

        for (size_t i = 0; i < ARRAY_SIZE(names); i++) {
                int r = is_name(planner, lines[i], names[i]);

                if (r < 0)
                        return r;
                if (r == 0)
                        continue;
                list->default_by_user = i == 0;
                list->default_by_cloud = i > 0 && !str_equals(name, names[i].data);
                list->default_user.line = lines[i];
                name = names[i].data;
                break;
        }
        list->default_user.name = strdup(name);
        return list->default_user.name ? 0 : -ENOMEM;
}

/* The value of `key` if it is a mapping, or with `text` a text. Another value stays unused, so that it is reported. */
static const ConfigNode *take_section(const ConfigNode *map, const char *key, bool text) {
        const ConfigEntry *entry = config_peek(map, key);
        const ConfigNode *node = entry ? entry->value : NULL;
        bool fits = node && (node->kind == CONFIG_MAP || (text && !config_is_null(node) &&
                                                          node->kind == CONFIG_SCALAR && node->type != SCALAR_BOOL));

        if (fits || config_is_null(node))
                config_use(entry);
        return fits && (node->length > 0 || node->text.length > 0) ? node : NULL;
}

int user_list_read(Planner *planner, UserList *list) {
        const ConfigNode *users = config_child(planner->root, "users");
        const ConfigNode *user = take_section(planner->root, "user", true);
        const ConfigNode *info = take_section(take_section(planner->root, "system_info", false), "default_user", false);
        ListedUser *ours = &list->default_user;
        int r;

        r = users ? add_all(planner, list, users) : 0;
        if (r < 0)
                return r;
        r = name_default(planner, list, user, info);
        if (r < 0)
                return r;
        ours->is_default = true;
        ours->groups = config_peek(user, "groups") ? user : config_peek(info, "groups") ? info : NULL;
        ours->defaults = info;
        list->default_implied = !users;
        list->default_listed = user || find(list, "default");

        /* Unlike in cloud-init, what `users` says of the default user overrides the defaults in system_info. */
        r = add_map(planner, ours, user);
        if (r >= 0 && list->default_listed)
                r = absorb(planner, list, "default");
        if (r >= 0 && list->default_listed)
                r = absorb(planner, list, ours->name);
        return r < 0 ? r : planner_tolerate(planner, add_map(planner, ours, info), NULL);
}
