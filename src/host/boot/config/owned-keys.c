/*
 * SSH keys that the cloud has for a named user, as Google's are. One user's key never opens another user's account. As
 * with cloud-init, the default user gets its own keys and those of "cloudinit", and the others are left out. If that
 * leaves no key at all, each of those users gets an account, as from Google's agent.
 */
#include <errno.h>

#include "base/json-write.h"
#include "host/boot/config/user-list.h"

static bool has_other_keys(const Planner *planner) {
        for (size_t i = 0; i < planner->plan->length; i++) {
                const Step *step = &planner->plan->steps[i];

                if (step->kind == STEP_KEYS && (step->url || step->text_length > 0))
                        return true;
        }
        return !config_is_null(config_child(planner->root, "ssh_import_id"));
}

/* Describes the user as an entry of `users` would. An account that is there only gets the keys. */
static int add_account(Planner *planner, const UserList *list, char *name, const StringList *keys) {
        _cleanup_config_tree_ ConfigTree tree = {0};
        _cleanup_buffer_ Buffer text = BUFFER_INIT;
        JsonWriter json = json_writer(&text);
        ListedUser user = {.name = name, .n_maps = 1};
        int r = planner_check_name(planner, 0, "user", slice_from(name));

        if (r < 0)
                return r;
        json_begin_object(&json);
        json_field_string(&json, "shell", "/bin/bash");
        json_field_string(&json, "sudo", "ALL=(ALL) NOPASSWD:ALL");
        json_field_strings(&json, "ssh_authorized_keys", keys);
        json_end_object(&json);
        r = buffer_failed(&text) ?: config_tree_parse(buffer_slice(&text), &tree, NULL, planner->error);
        if (r < 0)
                return r;
        user.maps[0] = tree.root;
        if (logins_find(planner->facts->logins, name) || plan_find_account(planner->plan, STEP_USER, name))
                return planner_add_user_keys(planner, list, &user);
        return planner_add_user(planner, list, &user);
}

static int add_keys_of(const StringList *owned, const char *name, StringList *keys) {
        size_t length = strlen(name);

        for (size_t i = 0; i < owned->length; i++)
                if (str_starts_with(owned->items[i], name) && owned->items[i][length] == ':' &&
                    string_list_add_slice(keys, slice_trim(slice_from(owned->items[i] + length + 1))) < 0)
                        return -ENOMEM;
        return 0;
}

int planner_take_owned_keys(Planner *planner, StringList *default_keys) {
        const StringList *owned = &planner->facts->metadata->owned_keys;
        _cleanup_string_list_ StringList seen = {0};
        const char *default_name;
        UserList none = {0};
        bool needed;

        if (owned->length == 0)
                return 0;
        default_name = planner->facts->default_user ?: PLAN_CORE_USER;
        if (string_list_add(&seen, "cloudinit") < 0 || string_list_add(&seen, default_name) < 0 ||
            add_keys_of(owned, "cloudinit", default_keys) < 0 || add_keys_of(owned, default_name, default_keys) < 0)
                return -ENOMEM;
        needed = default_keys->length == 0 && !has_other_keys(planner);
        for (size_t i = 0; i < owned->length; i++) {
                _cleanup_free_ char *name = strndup(owned->items[i], strcspn(owned->items[i], ":"));
                _cleanup_string_list_ StringList keys = {0};
                int r;

                if (name && string_list_contains(&seen, name))
                        continue;
                if (!name || string_list_add(&seen, name) < 0 || add_keys_of(owned, name, &keys) < 0)
                        return -ENOMEM;
                if (!needed)
                        r = planner_warn(planner,
                                         "the SSH keys of the user %.64s in the meta-data are left out: only those of "
                                         "%s and cloudinit count; list others under \"users\"",
                                         name, default_name);
                else if ((r = add_account(planner, &none, name, &keys)) >= 0)
                        r = planner_warn(planner,
                                         "no SSH key is for %s, so those of %s in the meta-data open the account %s",
                                         default_name, name, name);
                else if (r == -EINVAL)
                        r = planner_warn(planner, "SSH keys of the meta-data are left out: %s", planner->error->text);
                if (r < 0)
                        return r;
        }
        return 0;
}
