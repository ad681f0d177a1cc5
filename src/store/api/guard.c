#include "store/api/guard.h"

#include <errno.h>
#include <stdio.h>

#include "base/app-keys.h"
#include "net/client.h"
#include "net/tls.h"

static const char *const own_keys[] = {TREE_KEYS "/_faering", TREE_KEYS FLEET_PREFIX_DEFAULT};
/* Tokens, the boards on which machines hand each other the CA's key, and the keys of applications. */
static const char *const secret_keys[] = {TREE_KEYS "/_faering/tokens", TREE_KEYS "/_faering/renewal",
                                          TREE_KEYS "/_faering/conversion", TREE_KEYS "/_faering/founding",
                                          TREE_KEYS APP_KEYS_DIRECTORY};
static const char *const mode_names[] = {
        [GUARD_OPEN] = "open", [GUARD_MACHINES] = "machines", [GUARD_CLOSED] = "closed", [GUARD_TLS] = "tls"};

const char *guard_mode_name(GuardMode mode) {
        return mode_names[mode];
}

static int add_own(StringList *keys) {
        int r = 0;

        for (size_t i = 0; r >= 0 && i < ARRAY_SIZE(own_keys); i++)
                r = string_list_add(keys, own_keys[i]);
        return r;
}

int guard_init(Guard *guard) {
        *guard = (Guard){0};
        for (size_t i = 0; i < ARRAY_SIZE(secret_keys); i++)
                if (string_list_add(&guard->secrets, secret_keys[i]) < 0)
                        return -ENOMEM;
        return add_own(&guard->keys);
}

void guard_deinit(Guard *guard) {
        string_list_deinit(&guard->keys);
        string_list_deinit(&guard->secrets);
}

void guard_set_fallback(Guard *guard, GuardMode mode) {
        guard->fallback = mode;
        guard->was_read = false;
}

/* ---- what the tree says ---- */

static GuardMode read_mode(const Tree *tree, GuardMode fallback) {
        const Node *node;

        if (tree_find(tree, slice_from(GUARD_MODE_PATH), &node, NULL) != 0 || node->dir)
                return fallback;
        for (GuardMode mode = GUARD_MACHINES; mode <= GUARD_TLS; mode++)
                if (slice_equals(value_slice(node->value), slice_from(mode_names[mode])))
                        return mode;
        return GUARD_CLOSED; /* a word of a later version is none that opens */
}

/* "/fleet/" is "/1/fleet". What is no path, or all keys, is passed over: nobody could use the store any more. */
static int add_prefix(StringList *keys, Slice prefix) {
        char *path;

        while (prefix.length > 0 && prefix.data[prefix.length - 1] == '/')
                prefix.length--;
        while (prefix.length > 0 && prefix.data[0] == '/')
                prefix = (Slice){prefix.data + 1, prefix.length - 1};
        if (prefix.length == 0 || prefix.length > TREE_PATH_MAX / 2)
                return 0;
        path = str_printf(TREE_KEYS "/%.*s", (int)prefix.length, prefix.data);
        if (path && path_check(slice_from(path)) != PATH_OK) {
                free(path);
                return 0;
        }
        return string_list_take(keys, path);
}

/* `folder`: of the prefixes, or NULL. */
static int read_keys(const Node *folder, StringList *keys) {
        ChildPosition position = {0};
        Node *child;
        int r = add_own(keys);

        if (r < 0 || !folder || !folder->dir)
                return r;
        while (r >= 0 && keys->length < GUARD_PREFIXES_MAX && children_next(&folder->children, &position, &child))
                if (!child->dir)
                        r = add_prefix(keys, value_slice(child->value));
        return r;
}

/* The list is changed only when it is another one: watches hold on to it. */
void guard_refresh(Guard *guard, const Tree *tree) {
        _cleanup_string_list_ StringList keys = {0};
        const Node *folder = NULL;
        bool same;

        if (guard->was_read && guard->index == tree->index)
                return;
        guard->mode = read_mode(tree, guard->fallback);
        if (tree_find(tree, slice_from(TREE_KEYS FLEET_PREFIXES_KEY), &folder, NULL) != 0)
                folder = NULL;
        guard->index = tree->index;
        guard->was_read = true;
        if (!folder && guard->keys.length == ARRAY_SIZE(own_keys)) /* the rule, and this is done after each write */
                return;
        if (read_keys(folder, &keys) < 0)
                return;
        same = keys.length == guard->keys.length;
        for (size_t i = 0; same && i < keys.length; i++)
                same = str_equals(keys.items[i], guard->keys.items[i]);
        if (!same)
                string_list_swap(&guard->keys, &keys);
}

/* ---- judging ---- */

const char *guard_origin_name(GuardOrigin origin) {
        return origin == GUARD_TRUSTED ? NULL : origin == GUARD_MACHINE ? "machine" : "stranger";
}

GuardOrigin guard_weaker(GuardOrigin own, Slice field) {
        GuardOrigin told = !field.data                                  ? GUARD_TRUSTED
                           : slice_equals(field, slice_from("machine")) ? GUARD_MACHINE
                                                                        : GUARD_STRANGER;

        return max_of(own, told);
}

static GuardReach find_reach(const StringList *keys, Slice path) {
        for (size_t i = 0; i < keys->length; i++)
                if (path_is_within(path, slice_from(keys->items[i])))
                        return GUARD_INSIDE;
        for (size_t i = 0; i < keys->length; i++)
                if (path_is_within(slice_from(keys->items[i]), path))
                        return GUARD_ABOVE;
        return GUARD_OUTSIDE;
}

GuardReach guard_reach(const Guard *guard, Slice path) {
        return find_reach(&guard->keys, path);
}

GuardVerdict guard_judge(const Guard *guard, GuardReach reach, bool changes, GuardOrigin origin) {
        if (reach == GUARD_OUTSIDE || guard_allows(guard, origin))
                return GUARD_PASS;
        return reach == GUARD_ABOVE && !changes ? GUARD_OMIT : GUARD_REFUSE;
}

/* ---- workers ---- */

#define RECORD_PATH_MAX (sizeof(TREE_KEYS WORKERS_KEY "/") + GUARD_WORKER_NAME_MAX)

/* NULL: it has no record. `path`: where that is. */
static const Node *find_worker(const Tree *tree, Slice worker, char path[static RECORD_PATH_MAX]) {
        const Node *node;

        if (worker.length == 0 || worker.length > GUARD_WORKER_NAME_MAX || memchr(worker.data, '/', worker.length))
                return NULL;
        (void)snprintf(path, RECORD_PATH_MAX, TREE_KEYS WORKERS_KEY "/%.*s", (int)worker.length, worker.data);
        return tree_find(tree, slice_from(path), &node, NULL) == 0 && !node->dir ? node : NULL;
}

bool guard_knows_worker(const Tree *tree, Worker worker) {
        char path[RECORD_PATH_MAX];
        const Node *record = find_worker(tree, worker.name, path);

        return record && worker_is_listed(worker, value_slice(record->value));
}

/* fleet keeps what a machine says of itself at PREFIX/machines/ID and PREFIX/states/ID. */
static bool is_about(const Guard *guard, Slice path, Slice machine) {
        static const char *const folders[] = {"machines", "states"};
        char own[TREE_PATH_MAX];

        for (size_t i = 0; i < guard->keys.length; i++)
                for (size_t k = 0; k < ARRAY_SIZE(folders); k++) {
                        int length = snprintf(own, sizeof(own), "%s/%s/%.*s", guard->keys.items[i], folders[k],
                                              (int)machine.length, machine.data);

                        if ((size_t)length < sizeof(own) && path_is_within(path, slice_from(own)))
                                return true;
                }
        return false;
}

/* Applications run only on the workers that may have secrets, which fleet notes at PREFIX/secrets/ID. */
static bool runs_applications(const Guard *guard, const Tree *tree, Slice machine) {
        for (size_t i = 0; i < guard->keys.length; i++) {
                _cleanup_free_ char *path =
                        str_printf("%s/secrets/%.*s", guard->keys.items[i], (int)machine.length, machine.data);
                const Node *node;

                if (path && tree_find(tree, slice_from(path), &node, NULL) == 0)
                        return true;
        }
        return false;
}

GuardVerdict guard_judge_worker(const Guard *guard, const Tree *tree, Slice worker, Slice path, bool changes,
                                bool removes) {
        char record_path[RECORD_PATH_MAX],
                follower_path[sizeof(TREE_KEYS GUARD_FOLLOWERS_KEY "/") + GUARD_WORKER_NAME_MAX];
        const Node *record = find_worker(tree, worker, record_path);
        Slice value, machine;

        if (!record)
                return GUARD_REFUSE;
        if (!changes || guard_reach(guard, path) == GUARD_OUTSIDE)
                return GUARD_PASS;
        if (removes && slice_equals(path, slice_from(record_path))) /* it leaves */
                return GUARD_PASS;
        (void)snprintf(follower_path, sizeof(follower_path), TREE_KEYS GUARD_FOLLOWERS_KEY "/%.*s", (int)worker.length,
                       worker.data);
        if (slice_equals(path, slice_from(follower_path)))
                return GUARD_PASS;
        value = value_slice(record->value);
        if (!slice_split(&value, ' ', &machine) || machine.length == 0)
                return GUARD_REFUSE;
        if (path_is_within(path_parent(path), slice_from(TREE_KEYS APP_KEYS_DIRECTORY)))
                return runs_applications(guard, tree, machine) ? GUARD_PASS : GUARD_REFUSE;
        return is_about(guard, path, machine) ? GUARD_PASS : GUARD_REFUSE;
}

/* ---- clients ---- */

bool guard_is_revoked(const Tree *tree, const char *key) {
        char path[sizeof(TREE_KEYS CLIENTS_REVOKED_KEY "/") + TLS_KEY_DIGEST_MAX];
        const Node *node;

        (void)snprintf(path, sizeof(path), TREE_KEYS CLIENTS_REVOKED_KEY "/%s", key);
        return tree_find(tree, slice_from(path), &node, NULL) == 0;
}

GuardVerdict guard_judge_reader(const Guard *guard, Slice path) {
        const GuardReach reach = find_reach(&guard->secrets, path);

        return reach == GUARD_INSIDE ? GUARD_REFUSE : reach == GUARD_ABOVE ? GUARD_OMIT : GUARD_PASS;
}

/* ---- who was let through ---- */

/* A place for a new one: where there is no room, whoever has not been here for longest goes. */
static GuardVisitor *new_visitor(Guard *guard) {
        GuardVisitor *oldest = &guard->visitors[0];

        if (guard->n_visitors < GUARD_VISITORS_MAX)
                return &guard->visitors[guard->n_visitors++];
        for (size_t i = 1; i < guard->n_visitors; i++)
                if (guard->visitors[i].last < oldest->last)
                        oldest = &guard->visitors[i];
        return oldest;
}

bool guard_note(Guard *guard, const char *who, Slice key, WallUsec now) {
        GuardVisitor *visitor = NULL;
        bool fresh;

        for (size_t i = 0; i < guard->n_visitors && !visitor; i++)
                if (str_equals(guard->visitors[i].who, who))
                        visitor = &guard->visitors[i];
        fresh = !visitor;
        if (fresh) {
                visitor = new_visitor(guard);
                *visitor = (GuardVisitor){0};
                (void)snprintf(visitor->who, sizeof(visitor->who), "%s", who);
        }
        (void)snprintf(visitor->key, sizeof(visitor->key), "%.*s", (int)min_of(key.length, sizeof(visitor->key) - 1),
                       key.data ?: "");
        visitor->last = now;
        visitor->count++;
        return fresh;
}
