/* SSH keys: those of each user, those of the top of a cloud-config, and those chosen in a cloud's console. */
#include <errno.h>
#include <jansson.h>

#include "host/boot/config/keys.h"
#include "host/boot/config/once.h"
#include "host/boot/config/user-list.h"
#include "host/boot/config/values.h"

#define REDIRECT_OPTIONS                                                                                               \
        "no-port-forwarding,no-agent-forwarding,no-X11-forwarding,command=\"echo 'Log in as $USER, not as "            \
        "$DISABLE_USER.';exit 142\""

/* As lines; what is empty makes none. NULL: no memory. */
static char *join_keys(const StringList *keys) {
        _cleanup_buffer_ Buffer text = BUFFER_INIT;

        for (size_t i = 0; i < keys->length; i++) {
                Slice key = slice_trim(slice_from(keys->items[i]));

                (void)buffer_append(&text, key.data, key.length);
                (void)buffer_append_byte(&text, '\n');
        }
        return buffer_steal_string(&text, NULL);
}

static int collect_keys(json_t *json, StringList *keys) {
        json_t *one;
        size_t i;
        int r = 0;

        json_array_foreach (json, i, one) {
                const char *key = json_string_value(json_object_get(one, "key"));

                if (r >= 0 && key)
                        r = i < METADATA_KEYS_MAX ? string_list_add(keys, key) : -EMSGSIZE;
        }
        return r;
}

int keys_parse_list(Slice text, char **ret, Error *error) {
        json_t *json = json_loadb(text.data, text.length, 0, NULL);
        _cleanup_string_list_ StringList keys = {0};
        int r = json_is_array(json) ? collect_keys(json, &keys)
                                    : error_set(error, -EINVAL, "the response is not a JSON list of keys");

        json_decref(json);
        if (r == -EMSGSIZE)
                return error_set(error, r, "the response has more than %zu keys", METADATA_KEYS_MAX);
        if (r >= 0)
                *ret = join_keys(&keys);
        return r < 0 || *ret ? r : -ENOMEM;
}

/* Takes `text`, or `url` (the other NULL). */
static int add_keys(Planner *planner, unsigned line, const char *user, char *key_name, char *text, char *url) {
        const Step step = {.kind = STEP_KEYS,
                           .line = line,
                           .user = strdup(user),
                           .key_name = key_name,
                           .text = text,
                           .text_length = text ? strlen(text) : 0,
                           .url = url};

        return planner_add(planner, step,
                           step.user && key_name && (text || url) && planner_give_home(planner, user) >= 0);
}

static const char *key_name(const Planner *planner) {
        return planner->facts->key_name ?: PLAN_KEY_NAME;
}

static int add_github_keys(Planner *planner, unsigned line, const char *user, Slice github) {
        int r;

        if (github.length == 0)
                return 0;
        r = planner_check_name(planner, line, "user of GitHub", github);
        return r < 0 ? r
                     : add_keys(planner, line, user, str_printf("github-%s", github.data), NULL,
                                str_printf("https://api.github.com/users/%s/keys", github.data));
}

static int add_imported_keys(Planner *planner, const ConfigNode *user, const char *name) {
        Slice url = config_string(user, "coreos_ssh_import_url");
        _cleanup_string_list_ StringList users = {0};
        int r = add_github_keys(planner, user->line, name, config_string(user, "coreos_ssh_import_github"));

        if (r >= 0)
                r = config_strings(user, "coreos_ssh_import_github_users", &users);
        for (size_t i = 0; i < users.length && r >= 0; i++)
                r = add_github_keys(planner, user->line, name, slice_from(users.items[i]));
        if (r < 0 || url.length == 0)
                return r;
        return add_keys(planner, user->line, name, str_printf("coreos-cloudinit-%s", name), NULL, slice_dup(url));
}

/* The step that has keys for this user already, or NULL. */
static Step *find_keys(const Planner *planner, const char *user, const char *name) {
        for (size_t i = 0; i < planner->plan->length; i++) {
                Step *step = &planner->plan->steps[i];

                if (step->kind == STEP_KEYS && step->text && str_equals(step->user, user) &&
                    str_equals(step->key_name, name))
                        return step;
        }
        return NULL;
}

static int append_keys(Step *step, char *more) {
        _cleanup_free_ char *text = more;
        char *both = text ? str_printf("%s%s", step->text, text) : NULL;

        if (!both)
                return -ENOMEM;
        free(step->text);
        step->text = both;
        step->text_length = strlen(both);
        return 0;
}

static int add_to_user(Planner *planner, unsigned line, const char *user, const StringList *keys) {
        Step *other = find_keys(planner, user, key_name(planner));
        const int r = other ? append_keys(other, join_keys(keys))
                            : add_keys(planner, line, user, strdup(key_name(planner)), join_keys(keys), NULL);

        if (r < 0)
                return r;
        return once_track_keys(planner, find_keys(planner, user, key_name(planner)));
}

static bool contains(Slice text, const char *part) {
        return text.length > 0 && memmem(text.data, text.length, part, strlen(part));
}

/* The text goes into authorized_keys as it is, and sshd passes over other forms in silence. */
static int read_key(Planner *planner, const ConfigNode *node, StringList *keys) {
        const int r = string_list_add_slice(keys, node->text);
        const char *what;

        if (r < 0)
                return r;
        if (contains(node->text, "PuTTY-User-Key-File") || contains(node->text, "PRIVATE KEY--"))
                what = "a private key";
        else if (contains(node->text, "BEGIN SSH2 PUBLIC KEY"))
                what = "a key in PuTTY's format";
        else
                return 0;
        return planner_tolerate(planner,
                                planner_warn(planner,
                                             "line %u: ssh_authorized_keys has %s, which sshd ignores; give the public "
                                             "key as one line, such as \"ssh-ed25519 AAAA...\"",
                                             node->line, what),
                                NULL);
}

/* One key, a list of keys, or a mapping whose values are keys. An odd one is left out, and the others count. */
static int read_keys(Planner *planner, const ConfigNode *node, StringList *keys) {
        int r = 0;

        config_use_all(node);
        if (config_is_null(node))
                return 0;
        if (node->kind == CONFIG_SCALAR)
                return read_key(planner, node, keys);
        for (size_t i = 0; i < node->length && r >= 0; i++) {
                const ConfigNode *one = node->entries[i].value;

                if (one->kind == CONFIG_SCALAR) {
                        r = read_keys(planner, one, keys);
                        continue;
                }
                planner->lacks_key = true;
                r = error_set(planner->error, -EINVAL,
                              "line %u: an element of ssh_authorized_keys is not a text; put the key in quotes",
                              one->line);
                r = planner_tolerate(planner, r, NULL);
        }
        return r;
}

/* "gh:NAME" of GitHub; other places have no list of keys that could be read alike. */
static int add_imported_ids(Planner *planner, const ConfigNode *ids, const char *user) {
        _cleanup_string_list_ StringList names = {0};
        int r = names_read(ids, &names, planner->error);

        for (size_t i = 0; i < names.length && r >= 0; i++) {
                if (str_starts_with(names.items[i], "gh:") && names.items[i][3])
                        r = add_github_keys(planner, ids->line, user, slice_from(names.items[i] + 3));
                else
                        r = planner_warn(
                                planner,
                                "line %u: the SSH keys of \"%s\" in ssh_import_id are not fetched: only gh:NAME "
                                "is; list them under ssh_authorized_keys",
                                ids->line, names.items[i]);
                r = planner_tolerate(planner, r, NULL);
        }
        return r;
}

/* Gives `keys` to `user`, each behind sshd's `options`. In these, $DISABLE_USER is `user` and $USER is `instead`. */
static int add_restricted(Planner *planner, unsigned line, const char *user, const StringList *keys,
                          const char *options, const char *instead) {
        _cleanup_string_list_ StringList lines = {0};
        _cleanup_free_ char *all = join_keys(keys);
        _cleanup_buffer_ Buffer prefix = BUFFER_INIT;
        Slice rest, key;

        for (const char *at = options; *at;) {
                bool own = str_starts_with(at, "$DISABLE_USER");

                if (!own && !str_starts_with(at, "$USER")) {
                        (void)buffer_append_byte(&prefix, *at++);
                        continue;
                }
                /* The names stand in a command, between quotes of sshd and of a shell. */
                for (const char *name = own ? user : instead; *name; name++)
                        (void)buffer_append_byte(&prefix, strchr("\"'\\$`;&|<>()", *name) ? '?' : *name);
                at += strlen(own ? "$DISABLE_USER" : "$USER");
        }
        if (!all || buffer_failed(&prefix) < 0)
                return -ENOMEM;
        if (buffer_length(&prefix) == 0)
                return add_to_user(planner, line, user, keys);
        for (rest = slice_from(all); rest.data && slice_split(&rest, '\n', &key);) {
                key = slice_trim(key);
                if (key.length > 0 && key.data[0] != '#' &&
                    string_list_take(&lines, str_printf("%.*s%c%.*s", (int)buffer_length(&prefix), buffer_data(&prefix),
                                                        ssh_key_starts(key) ? ' ' : ',', (int)key.length, key.data)) <
                            0)
                        return -ENOMEM;
        }
        return add_to_user(planner, line, user, &lines);
}

/* The cloud's keys only tell whoever logs in with them to use the default user. */
static int add_redirect(Planner *planner, const UserList *list, const ListedUser *user) {
        const ConfigNode *map = listed_user_map(user, "ssh_redirect_user");
        const Metadata *metadata = planner->facts->metadata;
        bool wanted = slice_equals(config_string(map, "ssh_redirect_user"), slice_from("default"));
        int r = wanted ? 0 : flag_read(map, "ssh_redirect_user", &wanted, planner->error);

        if (r < 0 || !wanted)
                return r;
        if (!list->default_listed || user->is_default || !metadata || metadata->keys.length == 0)
                return planner_warn(planner,
                                    "line %u: ssh_redirect_user of %s has no effect: it needs SSH keys from the cloud, "
                                    "and another user as the default user",
                                    user->line, user->name);
        return add_restricted(planner, user->line, user->name, &metadata->keys, REDIRECT_OPTIONS,
                              list->default_user.name);
}

int planner_add_user_keys(Planner *planner, const UserList *list, const ListedUser *user) {
        planner->lacks_key = false;
        for (size_t i = 0; i < user->n_maps; i++) {
                const ConfigNode *map = user->maps[i], *node = config_child(map, "ssh_authorized_keys");
                _cleanup_string_list_ StringList keys = {0};
                int r = read_keys(planner, node, &keys);

                /* An empty list takes away the keys that an earlier version of the file has given. */
                if (r >= 0 && node)
                        r = add_to_user(planner, user->line, user->name, &keys);
                if (r >= 0)
                        r = add_imported_keys(planner, map, user->name);
                if (r >= 0)
                        r = add_imported_ids(planner, config_child(map, "ssh_import_id"), user->name);
                if (r < 0)
                        return r;
        }
        /* As with cloud-init, scripts can add keys to the file of a new default user. */
        if (planner->cloud_init && planner_is_new_default(planner, user)) {
                int r = add_to_user(planner, user->line, user->name, &(StringList){0});

                if (r < 0)
                        return r;
        }
        return add_redirect(planner, list, user);
}

/* Root gets the keys with `disable_root: false`, or restricted by disable_root_opts. `instead` is the user to
 * log in as; NULL: there are no keys, or root has them already. */
static int add_root_keys(Planner *planner, unsigned line, const StringList *keys, const char *instead) {
        _cleanup_free_ char *text = NULL;
        Slice options = {NULL, 0};
        bool disabled = true;
        int r = value_text(planner->root, "disable_root_opts", &options, planner->error);

        if (r < 0)
                return r;
        r = flag_read(planner->root, "disable_root", &disabled, planner->error);
        if (r < 0 || !instead || (disabled && !options.data))
                return r;
        if (!disabled)
                return add_to_user(planner, line, "root", keys);
        options = slice_trim(options);
        if (memchr(options.data, '\n', options.length))
                return value_refuse(config_entry(planner->root, "disable_root_opts"), "one line", planner->error);
        text = slice_dup(options);
        return text ? add_restricted(planner, line, "root", keys, text, instead) : -ENOMEM;
}

static int read_cloud_keys(Planner *planner, StringList *keys) {
        const Metadata *metadata = planner->facts->metadata;
        bool allowed = true, known = planner->has_cloud_keys;
        int r = flag_read(planner->root, "allow_public_ssh_keys", &allowed, planner->error);

        planner->has_cloud_keys = true;
        r = planner_tolerate(planner, r, NULL);
        if (r < 0 || !allowed || known || !metadata)
                return r;
        r = string_list_add_all(keys, &metadata->keys);
        return r < 0 ? r : planner_take_owned_keys(planner, keys);
}

int plan_core_keys(Planner *planner) {
        const ConfigEntry *entry = config_entry(planner->root, "ssh_authorized_keys");
        const ConfigNode *ids = config_child(planner->root, "ssh_import_id");
        _cleanup_string_list_ StringList keys = {0}, users = {0};
        unsigned line = entry ? entry->line : 0;
        int r;

        planner->lacks_key = false;
        r = read_keys(planner, entry ? entry->value : NULL, &keys);
        if (r < 0)
                return r;
        r = read_cloud_keys(planner, &keys);
        if (r < 0)
                return r;
        if (keys.length > 0 || !config_is_null(ids) || (entry && !planner->facts->default_user_missing))
                r = planner_choose_key_users(planner, &users);
        for (size_t i = 0; i < users.length && r >= 0; i++) {
                r = add_to_user(planner, line, users.items[i], &keys);
                if (r >= 0)
                        r = add_imported_ids(planner, ids, users.items[i]);
        }
        if (r < 0)
                return r;
        return add_root_keys(planner, line, &keys,
                             users.length > 0 && !string_list_contains(&users, "root") ? users.items[0] : NULL);
}
