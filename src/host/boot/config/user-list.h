#pragma once
/*
 * The users of a cloud-config, in one form. cloud-init takes them from `users` (a list, a mapping or a text), `user` and
 * system_info.default_user, and several of these can describe the same user. Everything but the names is borrowed from
 * the tree.
 */
#include "host/boot/config/planner.h"

#define USER_MAPS_MAX 8
#define KEYS_FILE "/.ssh/authorized_keys"

typedef struct ListedUser {
        char *name;
        unsigned line;
        const ConfigNode *maps[USER_MAPS_MAX]; /* the mappings that describe it; the first that has a key counts */
        size_t n_maps;
        const ConfigNode
                *groups; /* of the default user: the mapping whose groups replace the distribution's, or NULL */
        const ConfigNode *defaults; /* of the default user: system_info.default_user, or NULL */
        bool is_default;            /* it has the distribution's settings where no mapping has its own */
} ListedUser;

typedef struct UserList {
        ListedUser *users; /* in the order of their creation, without the default user */
        size_t length, capacity;
        ListedUser default_user; /* always has a name; it comes last */
        bool default_listed;     /* `users` or `user` asks for it */
        bool default_implied;    /* there is no `users` */
        bool default_by_user;    /* `user` has given it its name */
        bool default_by_cloud;   /* system_info or the meta-data has */
} UserList;

/* Fills a zeroed list. An entry that cannot be understood is a problem of the plan, and is left out. */
int user_list_read(Planner *planner, UserList *list);
void user_list_deinit(UserList *list);
#define _cleanup_user_list_ _cleanup_(user_list_deinit)

/* The mapping whose `key` counts, or NULL. The same key of the other mappings is marked as used. */
const ConfigNode *listed_user_map(const ListedUser *user, const char *key);

/* Adds the names in "a, b", in a list of such texts, or the keys of a mapping. Takes NULL. -EINVAL, -ENOMEM. */
int names_read(const ConfigNode *node, StringList *names, Error *error);

/* As value_bool(), but a key without a value is false, as it is for cloud-init. */
int flag_read(const ConfigNode *map, const char *key, bool *value, Error *error);

/* The first step of that kind which makes the user or group `name` (NULL: any), or NULL. */
const Step *plan_find_account(const BootPlan *plan, StepKind kind, const char *name);

/* The steps of one user: groups, account, password, sudo and keys. */
int planner_add_user(Planner *planner, const UserList *list, const ListedUser *user);

/* Those for its SSH keys. */
int planner_add_user_keys(Planner *planner, const UserList *list, const ListedUser *user);

/* SSH keys need a home. A new system user gets one, unless it has no_create_home. -ENOMEM. */
int planner_give_home(Planner *planner, const char *name);

/* Plans the keys that the meta-data has for named users. Those of the default user are added to `default_keys`. */
int planner_take_owned_keys(Planner *planner, StringList *default_keys);

/* Makes the groups of the key `groups`, without their members. */
int planner_add_top_groups(Planner *planner);

/* Makes a group, unless the plan does already. */
int planner_add_group(Planner *planner, unsigned line, const char *name);

/* Whether the user is the default user and does not exist yet, so that it gets the distribution's settings. */
bool planner_is_new_default(const Planner *planner, const ListedUser *user);

/* Whether the default user is made although no key or password has been given to it yet. */
bool planner_wants_default_user(const Planner *planner, const UserList *list);

/* Adds the users who get the keys and the password that name no user: one or two. Makes one if there is nobody. */
int planner_choose_key_users(Planner *planner, StringList *names);

/* Makes `password` the text of a STEP_USER whose `user`, `line` and `plain` are set. -EINVAL: chpasswd cannot take it. */
int planner_take_password(Planner *planner, Step *step, Slice password);
