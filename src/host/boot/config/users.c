/*
 * The accounts of a cloud-config's users. A new user is made with the options of useradd that its keys stand for. Of one
 * that exists, only password, sudo rules and SSH keys are set.
 */
#include <errno.h>

#include "host/boot/config/keys.h"
#include "host/boot/config/user-list.h"
#include "host/boot/config/values.h"

static const char import_deprecated[] =
        "trying to fetch from a remote endpoint introduces too many intermittent errors";

const ConfigKey user_keys[] = {
        {"name", .type = KEY_STRING},
        {"passwd", .type = KEY_STRING},
        {"ssh_authorized_keys", .type = KEY_STRINGS, .loose = true},
        {"coreos_ssh_import_github", KEY_STRING, .deprecated = import_deprecated},
        {"coreos_ssh_import_github_users", KEY_STRINGS, .deprecated = import_deprecated},
        {"coreos_ssh_import_url", KEY_STRING, .deprecated = import_deprecated},
        {"gecos", .type = KEY_STRING},
        {"homedir", .type = KEY_STRING},
        {"no_create_home", .type = KEY_BOOL, .loose = true},
        {"primary_group", .type = KEY_STRING},
        {"groups", .type = KEY_STRINGS, .loose = true},
        {"no_user_group", .type = KEY_BOOL, .loose = true},
        {"system", .type = KEY_BOOL, .loose = true},
        {"no_log_init", .type = KEY_BOOL, .loose = true},
        {"shell", .type = KEY_STRING},
        {"create_groups", KEY_BOOL, .ours = true, .loose = true},
        {"expiredate", KEY_STRING, .ours = true},
        {"hashed_passwd", KEY_STRING, .ours = true},
        {"inactive", KEY_STRING, .ours = true},
        {"lock_passwd", KEY_BOOL, .ours = true, .loose = true},
        {"plain_text_passwd", KEY_STRING, .ours = true},
        {"sudo", KEY_ANY, .ours = true},
        {"uid", KEY_STRING, .ours = true},
        {"doas", KEY_ANY, .ours = true, .instead = "write /etc/doas.conf with write_files"},
        {"selinux_user", KEY_ANY, .ours = true, .instead = "run \"semanage login\" in runcmd"},
        {"snapuser", KEY_ANY, .ours = true, .instead = "run \"snap create-user\" in runcmd"},
        {"ssh_import_id", KEY_ANY, .ours = true},
        {"ssh_redirect_user", KEY_ANY, .ours = true},
        {0},
};

enum { NAME_MAX_BYTES = 255 };

/* ---- what may be in a field ---- */

/* Of /etc/passwd and its kin: ':' ends a field, and a line end the record. */
static bool fits_field(Slice text) {
        for (size_t i = 0; i < text.length; i++)
                if (text.data[i] == ':' || (unsigned char)text.data[i] < ' ' || text.data[i] == 0x7f)
                        return false;
        return true;
}

int planner_check_name(Planner *planner, unsigned line, const char *what, Slice name) {
        if (name.length == 0 || !fits_field(name) || name.length > NAME_MAX_BYTES || name.data[0] == '-' || name.data[0] == '.' ||
            memchr(name.data, '/', name.length) || memchr(name.data, ' ', name.length))
                return error_set(
                        planner->error, -EINVAL,
                        "line %u: \"%.*s\" cannot be the name of a %s: no blanks, ':' or '/', no '-' or '.' in "
                        "front",
                        line, (int)min_of(name.length, (size_t)64), name.data, what);
        return 0;
}

/* The value is not shown: it may be a password. */
static int check_field(Planner *planner, unsigned line, const char *key, const char *user, Slice value) {
        return fits_field(value) ? 0
                                 : error_set(planner->error, -EINVAL,
                                             "line %u: %s of the user %s contains a ':', a line break or another "
                                             "control character",
                                             line, key, user);
}

const Step *plan_find_account(const BootPlan *plan, StepKind kind, const char *name) {
        for (size_t i = 0; i < plan->length; i++)
                if (plan->steps[i].kind == kind && !plan->steps[i].existing &&
                    (!name || str_equals(plan->steps[i].user, name)))
                        return &plan->steps[i];
        return NULL;
}

/* ---- options of useradd ---- */

typedef struct UserOption {
        const char *key, *option;
} UserOption;

static Slice text_of(const ListedUser *user, const char *key) {
        return config_string(listed_user_map(user, key), key);
}

static int add_option(StringList *options, const char *option, const char *value) {
        return string_list_add(options, option) < 0 ? -ENOMEM : string_list_add(options, value);
}

static int add_text_options(Planner *planner, const ListedUser *user, StringList *options) {
        static const UserOption texts[] = {
                {"gecos", "--comment"}, {"homedir", "--home-dir"}, {"primary_group", "--gid"}, {"shell", "--shell"},
                {"expiredate", "--expiredate"}, {"inactive", "--inactive"}, {"uid", "--uid"}};
        bool debian = str_equals(planner->facts->default_user ?: "", "debian");
        const char *const defaults[ARRAY_SIZE(texts)] = {debian ? "Debian" : "Default user", NULL, NULL, "/bin/bash"};

        for (size_t i = 0; i < ARRAY_SIZE(texts); i++) {
                Slice value = text_of(user, texts[i].key);
                int r;

                if (defaults[i] && planner_is_new_default(planner, user) && !listed_user_map(user, texts[i].key))
                        value = slice_from(defaults[i]);
                if (value.length == 0)
                        continue;
                r = check_field(planner, user->line, texts[i].key, user->name, value);
                if (r < 0)
                        return r;
                if (add_option(options, texts[i].option, value.data) < 0)
                        return -ENOMEM;
        }
        return 0;
}

/* The default user's groups are those of `user`, of system_info or of the distribution, and those that `users` adds. */
static int read_groups(Planner *planner, const ListedUser *user, StringList *groups) {
        static const char *const usual[] = {"adm",    "audio",   "cdrom", "dialout", "dip",
                                            "floppy", "plugdev", "sudo",  "video"};
        const ConfigNode *first = listed_user_map(user, "groups");
        int r = 0;

        if (!user->is_default)
                return names_read(config_child(first, "groups"), groups, planner->error);
        for (size_t i = 0; i < user->n_maps && r >= 0; i++)
                if (user->maps[i] != user->defaults || user->maps[i] == user->groups)
                        r = names_read(config_child(user->maps[i], "groups"), groups, planner->error);
        for (size_t i = 0; i < ARRAY_SIZE(usual) && r >= 0; i++)
                if (!user->groups && !planner->coreos && planner_is_new_default(planner, user))
                        r = string_list_add(groups, usual[i]);
        string_list_sort(groups);
        return r;
}

/* Groups that are not there yet are made: the package that would bring them is often in the same cloud-config. */
static int add_groups(Planner *planner, const ListedUser *user, StringList *options) {
        _cleanup_string_list_ StringList groups = {0};
        _cleanup_buffer_ Buffer joined = BUFFER_INIT;
        Slice primary = text_of(user, "primary_group");
        bool makes = true;
        int r = flag_read(listed_user_map(user, "create_groups"), "create_groups", &makes, planner->error);

        r = planner_tolerate(planner, r, NULL);
        if (r >= 0)
                r = read_groups(planner, user, &groups);
        for (size_t i = 0; i < groups.length && r >= 0; i++) {
                r = makes ? planner_add_group(planner, user->line, groups.items[i])
                          : planner_check_name(planner, user->line, "group", slice_from(groups.items[i]));
                (void)buffer_printf(&joined, "%s%s", i ? "," : "", groups.items[i]);
        }
        if (r >= 0 && makes && primary.length > 0)
                r = planner_add_group(planner, user->line, primary.data);
        /* useradd refuses to make the user's own group if the plan has made it. */
        if (r >= 0 && primary.length == 0 && plan_find_account(planner->plan, STEP_GROUP, user->name))
                r = add_option(options, "--gid", user->name);
        if (r < 0 || groups.length == 0)
                return r;
        return buffer_string(&joined) ? add_option(options, "--groups", buffer_string(&joined)) : -ENOMEM;
}

/* 1 or 0. coreos-cloudinit takes no boolean in quotes. */
static int is_set(Planner *planner, const ListedUser *user, const char *key) {
        const ConfigNode *map = listed_user_map(user, key);
        bool value = false;
        int r;

        if (planner->coreos)
                return config_bool(map, key);
        r = planner_tolerate(planner, flag_read(map, key, &value, planner->error), NULL);
        return r < 0 ? r : value;
}

static bool has_key(const ListedUser *user, const char *key) {
        for (size_t i = 0; i < user->n_maps; i++)
                if (config_peek(user->maps[i], key))
                        return true;
        return false;
}

static int add_switches(Planner *planner, const ListedUser *user, StringList *options) {
        static const UserOption switches[] = {
                {"no_user_group", "--no-user-group"}, {"system", "--system"}, {"no_log_init", "--no-log-init"}};
        const int homeless = is_set(planner, user, "no_create_home");
        int r = homeless;

        /* cloud-init makes no home for a system user, and neither does useradd unless it is told to. */
        if (!homeless && planner->cloud_init && !user->is_default)
                r = is_set(planner, user, "system");
        if (homeless > 0 || r == 0)
                r = string_list_add(options, homeless ? "--no-create-home" : "--create-home");
        for (size_t i = 0; i < ARRAY_SIZE(switches) && r >= 0; i++) {
                r = is_set(planner, user, switches[i].key);
                if (r > 0)
                        r = string_list_add(options, switches[i].option);
        }
        return r;
}

int planner_give_home(Planner *planner, const char *name) {
        const Step *account = plan_find_account(planner->plan, STEP_USER, name);

        if (!account || string_list_contains(&account->options, "--create-home") ||
            string_list_contains(&account->options, "--no-create-home"))
                return 0;
        return string_list_add(&planner->plan->steps[account - planner->plan->steps].options, "--create-home");
}

/* ---- password and sudo ---- */

/* Password and whether it may be used. cloud-init closes accounts to passwords unless told otherwise; coreos-cloudinit gives a
 * password so that it can be used. The password that a user has already is locked only on request. */
static int take_password(Planner *planner, const ListedUser *user, Step *step) {
        static const char *const keys[] = {"passwd", "plain_text_passwd", "hashed_passwd"}; /* the last counts most */
        const ConfigNode *lock = listed_user_map(user, "lock_passwd");
        bool locks = planner->cloud_init;
        Slice password = {"", 0};
        const char *key = NULL;
        int r;

        for (size_t i = 0; i < ARRAY_SIZE(keys); i++) {
                Slice one = text_of(user, keys[i]);

                if (one.length > 0 || (password.length == 0 && has_key(user, keys[i]))) {
                        key = keys[i];
                        password = one;
                }
        }
        r = flag_read(lock, "lock_passwd", &locks, planner->error);
        if (r < 0)
                return r;
        if (lock && (locks || !key))
                step->password_change = locks ? PASSWORD_LOCK : PASSWORD_UNLOCK;
        if (!key || (password.length == 0 && (locks || !lock)))
                return 0;
        if (password.length == 0)
                return planner_warn(planner, "line %u: %s of %s is empty, and no login without a password is set up",
                                    user->line, key, user->name);
        if (locks)
                return planner_warn(planner, "line %u: the password of %s cannot be used: set lock_passwd: false for that",
                                    user->line, user->name);
        step->plain = key == keys[1];
        return planner_take_password(planner, step, password);
}

/* One rule, or a list of them; false and null are none. */
static int add_sudo(Planner *planner, const ListedUser *user, bool by_default) {
        const ConfigNode *map = listed_user_map(user, "sudo"), *sudo = config_child(map, "sudo");
        _cleanup_string_list_ StringList rules = {0};
        _cleanup_buffer_ Buffer text = BUFFER_INIT;
        Step step = {.kind = STEP_FILE, .line = sudo ? sudo->line : user->line, .mode = 0440};
        bool wanted;
        int r;

        if (sudo && value_is_bool(sudo, &wanted))
                return wanted ? error_set(planner->error, -EINVAL,
                                          "line %u: sudo of %s must be a rule, such as \"ALL=(ALL) NOPASSWD:ALL\"",
                                          sudo->line, user->name)
                              : 0;
        r = !sudo && by_default ? string_list_add(&rules, "ALL=(ALL) NOPASSWD:ALL")
                                : value_texts(map, "sudo", &rules, planner->error);
        if (r < 0)
                return r;
        for (size_t i = 0; i < rules.length; i++)
                if (*rules.items[i])
                        (void)buffer_printf(&text, "%s %s\n", user->name, rules.items[i]);
        if (buffer_length(&text) == 0)
                return buffer_failed(&text);
        if (strpbrk(user->name, "<>%!=,()\\\"#+*")) /* sudo would read it as a group, or as a syntax error */
                return error_set(planner->error, -EINVAL, "line %u: sudo cannot name the user %s; choose a name of letters and digits",
                                 step.line, user->name);
        step.path = str_printf("/etc/sudoers.d/90-faering-%s", user->name);
        /* sudo passes over files with a dot in their name */
        for (char *at = step.path ? strrchr(step.path, '/') : NULL; at && *at; at++)
                if (*at == '.' || *at == '~')
                        *at = '_';
        step.text = buffer_steal_string(&text, &step.text_length);
        return planner_add(planner, step, step.path && step.text);
}

/* ---- all of it ---- */

static int add_account(Planner *planner, const ListedUser *user) {
        Step step = {.kind = STEP_USER, .line = user->line, .user = strdup(user->name)};
        int r = step.user ? add_text_options(planner, user, &step.options) : -ENOMEM;

        if (r >= 0)
                r = add_groups(planner, user, &step.options);
        if (r >= 0)
                r = add_switches(planner, user, &step.options);
        if (r >= 0)
                r = planner_tolerate(planner, take_password(planner, user, &step), NULL);
        if (r < 0) {
                boot_step_deinit(&step);
                return r;
        }
        return planner_add(planner, step, true);
}

int planner_add_user(Planner *planner, const UserList *list, const ListedUser *user) {
        /* An account that exists keeps its rights, unless cloud-init would take it for the default user, too. */
        bool sudo = planner_is_new_default(planner, user) ||
                    (user->is_default && (list->default_by_user || list->default_by_cloud ||
                                          (list->default_listed && planner->cloud_init && str_equals(user->name, "debian"))));
        int r = add_account(planner, user);

        if (r < 0) {
                for (size_t i = 0; i < user->n_maps; i++)
                        config_use_all(user->maps[i]);
                return r;
        }
        r = planner_tolerate(planner, add_sudo(planner, user, sudo), NULL);
        return r < 0 ? r : planner_add_user_keys(planner, list, user);
}

static int warn_of_nameless(Planner *planner) {
        const ConfigNode *users = config_child(planner->root, "users");
        int r = 0;

        for (size_t i = 0; users && users->kind == CONFIG_SEQUENCE && i < users->length && r >= 0; i++) {
                const ConfigNode *user = users->entries[i].value;

                if (user->kind != CONFIG_MAP || config_string(user, "name").length > 0)
                        continue;
                r = planner->cloud_init && !config_peek(user, "name")
                            ? planner_warn(planner, "line %u: a user without a name is taken for the default user", user->line)
                            : planner_warn(planner, "line %u: ignored a user without a name", user->line);
        }
        return r;
}

int plan_users(Planner *planner) {
        _cleanup_user_list_ UserList list = {0};
        int r = planner_add_top_groups(planner);

        if (r >= 0)
                r = user_list_read(planner, &list);
        if (r >= 0)
                r = warn_of_nameless(planner);
        for (size_t i = 0; i < list.length && r >= 0; i++)
                r = planner_tolerate(planner, planner_add_user(planner, &list, &list.users[i]), NULL);
        if (r < 0)
                return r;
        if (planner_wants_default_user(planner, &list))
                return planner_add_user(planner, &list, &list.default_user);
        config_use_all(list.default_user.defaults); /* they describe a user whom nobody asks for */
        return 0;
}
