/* chpasswd, and password, which is the default user's. Whoever gets a password this way has to change it at the first login. */
#include <errno.h>

#include "host/boot/config/keys.h"
#include "host/boot/config/user-list.h"
#include "host/boot/config/values.h"

/* Where a password can be either: "$6$…$…" and its kin are hashes. */
static bool is_hash(Slice password) {
        Slice before, method, salt;

        return !memchr(password.data, ':', password.length) && slice_split(&password, '$', &before) &&
               before.length == 0 && slice_split(&password, '$', &method) &&
               slice_find_word(slice_from("1,2a,2b,2y,5,6,y,gy"), ',', method) >= 0 &&
               slice_split(&password, '$', &salt) && salt.length > 0 && password.length > 0;
}

int planner_take_password(Planner *planner, Step *step, Slice password) {
        /* A block of YAML ends with a line break, which is not meant. */
        if (password.length > 0 && password.data[password.length - 1] == '\n')
                password.length--;
        if (password.length == 0 || memchr(password.data, '\n', password.length) ||
            memchr(password.data, '\0', password.length) ||
            (!step->plain && memchr(password.data, ':', password.length)))
                return error_set(planner->error, -EINVAL,
                                 "line %u: the password of %s is empty, or contains a character that is not allowed",
                                 step->line, step->user);
        step->text = slice_dup(password);
        step->text_length = password.length;
        if (!step->text)
                return -ENOMEM;
        if (step->plain || password_hash_opens(step->text) || strchr("!*", step->text[0]))
                return 0;
        return planner_warn(planner,
                            "line %u: the password of %s cannot be used, as it is not a hash: make one with \"openssl "
                            "passwd -6\", or write %s",
                            step->line, step->user, step->existing ? "type: text" : "plain_text_passwd");
}

static int set(Planner *planner, bool expire, unsigned line, Slice user, Slice password, bool plain) {
        Step step = {.kind = STEP_USER,
                     .line = line,
                     .plain = plain,
                     .existing = true,
                     .password_change = expire ? PASSWORD_EXPIRE : PASSWORD_KEEP};
        int r = planner_check_name(planner, line, "user", user);

        if (r < 0)
                return r;
        step.user = slice_dup(user);
        r = step.user ? planner_take_password(planner, &step, password) : -ENOMEM;
        if (r < 0) {
                boot_step_deinit(&step);
                return r;
        }
        return planner_add(planner, step, true);
}

static int refuse_random(Planner *planner, unsigned line, Slice user) {
        return planner_warn(
                planner,
                "line %u: no random password is made for %.*s, because it would appear in the log; use an SSH key, "
                "or a hash made with \"openssl passwd -6\"",
                line, (int)user.length, user.data);
}

/* The password is a text, a hash, or the request for a random one. */
static int set_any(Planner *planner, bool expire, unsigned line, Slice user, Slice password) {
        if (slice_equals(password, slice_from("R")) || slice_equals(password, slice_from("RANDOM")))
                return refuse_random(planner, line, user);
        return set(planner, expire, line, user, password, !is_hash(password));
}

/* "name:password", one a line. */
static int set_lines(Planner *planner, bool expire, const ConfigNode *node) {
        Slice rest = node->kind == CONFIG_SCALAR ? node->text : slice_from("?"), text;
        int r = 0;

        config_use_all(node);
        while (!config_is_null(node) && r >= 0 && rest.data && slice_split(&rest, '\n', &text)) {
                Slice user;

                text = text.length < node->text.length ? slice_trim(text) : text;
                if (text.length == 0)
                        continue;
                if (memchr(text.data, ':', text.length) && slice_split(&text, ':', &user))
                        r = set_any(planner, expire, node->line, user, text.data ? text : slice_from(""));
                else
                        r = error_set(planner->error, -EINVAL, "line %u: an entry of chpasswd is not NAME:PASSWORD",
                                      node->line);
                r = planner_tolerate(planner, r, NULL);
        }
        return r;
}

static int set_user(Planner *planner, bool expire, const ConfigNode *user) {
        Slice name = config_string(user, "name"), type = config_string(user, "type");
        Slice password = config_string(user, "password");

        if (name.length == 0)
                return error_set(planner->error, -EINVAL, "line %u: an entry of chpasswd.users needs name and password",
                                 user->line);
        if (slice_equals(type, slice_from("RANDOM")))
                return refuse_random(planner, user->line, name);
        if (type.length > 0 && slice_find_word(slice_from("text,hash"), ',', type) < 0)
                return value_refuse(config_entry(user, "type"), "text, hash or RANDOM", planner->error);
        return set(planner, expire, user->line, name, password, slice_equals(type, slice_from("text")));
}

static int set_default(Planner *planner, bool expire) {
        _cleanup_string_list_ StringList users = {0};
        _cleanup_user_list_ UserList list = {0};
        Slice password = {"", 0};
        const Step *account;
        unsigned line;
        int r = value_text(planner->root, "password", &password, planner->error);

        if (r < 0 || password.length == 0)
                return r;
        r = planner_choose_key_users(planner, &users);
        if (r < 0)
                return r;
        r = user_list_read(planner, &list);
        if (r < 0)
                return r;
        line = config_entry(planner->root, "password")->line;
        account = plan_find_account(planner->plan, STEP_USER, users.items[0]);
        if (!list.default_listed && !list.default_implied && account && account->text)
                return planner_warn(
                        planner,
                        "line %u: password has no effect: there is no default user, and %s has a password under users",
                        line, account->user);
        return set_any(planner, expire, line, slice_from(users.items[0]), password);
}

static bool is_empty(const ConfigNode *node) {
        return config_is_null(node) || (node->kind == CONFIG_SCALAR ? node->text.length : node->length) == 0;
}

int plan_passwords(Planner *planner) {
        const ConfigEntry *entry = config_entry(planner->root, "chpasswd");
        const ConfigNode *all = entry ? entry->value : NULL;
        const ConfigNode *list = config_child(all, "list"), *users = config_child(all, "users");
        bool expire = true;
        int r = flag_read(all, "expire", &expire, planner->error);

        if (r < 0)
                expire = false;
        if (!config_is_null(all) && all->kind != CONFIG_MAP)
                r = value_refuse(entry, "a mapping with users, list or expire", planner->error);
        r = planner_tolerate(planner, r, NULL);
        if (r >= 0 && list && list->kind != CONFIG_SEQUENCE && !is_empty(list))
                r = set_lines(planner, expire, list);
        for (size_t i = 0; list && list->kind == CONFIG_SEQUENCE && i < list->length && r >= 0; i++)
                r = set_lines(planner, expire, list->entries[i].value);
        if (r >= 0 && !is_empty(users) && users->kind != CONFIG_SEQUENCE)
                r = planner_tolerate_item(planner, set_user(planner, expire, users), users, NULL);
        for (size_t i = 0; users && users->kind == CONFIG_SEQUENCE && i < users->length && r >= 0; i++)
                r = planner_tolerate_item(planner, set_user(planner, expire, users->entries[i].value),
                                          users->entries[i].value, NULL);
        /* Beside these, `password` has no effect in cloud-init. It stays unused, so that it is reported. */
        if (r < 0 || !is_empty(list) || !is_empty(users))
                return r;
        return set_default(planner, expire);
}
