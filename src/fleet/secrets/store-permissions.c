/*
 * Which machines may have secrets: the keys secrets/ID below fleet's prefix, which no worker can write. A worker's value
 * names the key of its certificate, so that the permission is worth nothing to another machine with its name or ID.
 */
#include <errno.h>
#include <strings.h>

#include "fleet/secrets/store.h"
#include "net/worker.h"

#define VOTER "voter"

/* `id` "" gives the directory. */
static char *permission_key(const SecretStore *secrets, Slice id) {
        return str_printf("%ssecrets/%.*s", secrets->prefix, (int)id.length, id.data);
}

/* A directory that is not there gives no node. */
static int read_folder(SecretStore *secrets, const char *key, bool quorum, StoreReply *ret, Error *error) {
        const int r =
                secret_store_ask(secrets, &(StoreRequest){.verb = STORE_GET, .key = key, .quorum = quorum}, ret, error);

        return r == -ENOENT ? 0 : r;
}

#define children_foreach(child, reply)                                                                                 \
        for (const StoreNode *child = (reply).node ? (reply).node->nodes : NULL;                                       \
             child && child < (reply).node->nodes + (reply).node->node_count; child++)

/* The value that allows the worker with that ID, of `workers`. 0: there is no such worker. */
static int permission_of_worker(const StoreReply *workers, const char *id, Buffer *to) {
        children_foreach(worker, *workers) {
                Slice rest = slice_from(worker->value ?: ""), machine, key;

                if (slice_split(&rest, ' ', &machine) && slice_equals(machine, slice_from(id)) &&
                    slice_split(&rest, ' ', &key))
                        return buffer_printf(to, "worker %.*s", (int)key.length, key.data) ?: 1;
        }
        return 0;
}

int secret_store_allow_voter(SecretStore *secrets, const char *id, Error *error) {
        _cleanup_free_ char *key = permission_key(secrets, slice_from(id));
        _cleanup_store_reply_ StoreReply reply = {0};
        const int r = secret_store_get(secrets, key, false, &reply, error);

        if (r >= 0 && str_equals(reply.node->value, VOTER))
                return 0;
        return r < 0 && r != -ENOENT ? r : secret_store_swap(secrets, key, SECRET_STORE_ANY_INDEX, VOTER, error);
}

static int set_permission(SecretStore *secrets, const StoreReply *workers, Slice machine, bool allowed, Error *error) {
        _cleanup_free_ char *key = permission_key(secrets, machine), *id = slice_dup(machine);
        _cleanup_buffer_ Buffer value = BUFFER_INIT;
        int r;

        if (!id || permission_of_worker(workers, id, &value) < 0)
                return -ENOMEM;
        r = allowed ? secret_store_swap(secrets, key, SECRET_STORE_ANY_INDEX, buffer_string(&value), error)
                    : secret_store_ask(secrets, &(StoreRequest){.verb = STORE_DELETE, .key = key}, NULL, error);
        return r == -ENOENT ? 0 : r;
}

int secret_store_allow_worker(SecretStore *secrets, const char *worker, bool allowed, Error *error) {
        _cleanup_store_reply_ StoreReply workers = {0};
        const int r = read_folder(secrets, WORKERS_KEY, true, &workers, error);

        if (r < 0)
                return r;
        children_foreach(one, workers) {
                const Slice id = {one->value, strcspn(one->value ?: "", " ")};

                if (id.length > 0 && strcasecmp(store_node_name(one), worker) == 0)
                        return set_permission(secrets, &workers, id, allowed, error);
        }
        return error_set(error, -ENOENT,
                         "%s is not a worker; see \"faering machine list\". Voters always have the secrets", worker);
}

int secret_store_check_worker(SecretStore *secrets, const char *name, const char *key, char **ret_id, Error *error) {
        _cleanup_free_ char *listed = str_printf(WORKERS_KEY "/%s", name), *permitted = NULL;
        _cleanup_store_reply_ StoreReply record = {0}, permission = {0};
        int r = secret_store_get(secrets, listed, false, &record, error);
        Slice id = {"", 0};

        if (r >= 0) {
                id = (Slice){record.node->value, strcspn(record.node->value, " ")};
                permitted = permission_key(secrets, id);
                r = secret_store_get(secrets, permitted, false, &permission, error);
        }
        if (r < 0 && r != -ENOENT)
                return r;
        if (r < 0 || !str_starts_with(permission.node->value, "worker ") ||
            !str_equals(permission.node->value + strlen("worker "), key))
                return error_set(error, -EACCES,
                                 "the worker %s may not have secrets; \"faering machine allow-secrets %s\" allows it",
                                 name, name);
        *ret_id = slice_dup(id);
        return *ret_id ? 0 : -ENOMEM;
}

int secret_store_list_voters(SecretStore *secrets, StringList *ids, Error *error) {
        _cleanup_free_ char *key = permission_key(secrets, slice_from(""));
        _cleanup_store_reply_ StoreReply permissions = {0};
        const int r = read_folder(secrets, key, false, &permissions, error);

        children_foreach(one, permissions) if (str_equals(one->value ?: "", VOTER) &&
                                               string_list_add(ids, store_node_name(one)) < 0) return -ENOMEM;
        return r;
}

/* The permissions are read first: each of them was written after the record of its worker. */
int secret_store_sweep_permissions(SecretStore *secrets, Error *error) {
        _cleanup_free_ char *key = permission_key(secrets, slice_from(""));
        _cleanup_store_reply_ StoreReply permissions = {0}, workers = {0};
        int r = read_folder(secrets, key, true, &permissions, error)
                        ?: read_folder(secrets, WORKERS_KEY, true, &workers, error);

        if (r < 0)
                return r;
        children_foreach(one, permissions) {
                const StoreRequest removal = {.verb = STORE_DELETE, .key = one->key, .prev_index = one->modified};
                _cleanup_buffer_ Buffer value = BUFFER_INIT;

                r = permission_of_worker(&workers, store_node_name(one), &value);
                if (r < 0 || !buffer_string(&value))
                        return -ENOMEM;
                if (one->dir || str_equals(one->value ?: "", r > 0 ? buffer_string(&value) : VOTER))
                        continue;
                r = secret_store_ask(secrets, &removal, NULL, error);
                if (r < 0 && r != -ENOENT && r != -EEXIST)
                        return r;
        }
        return 0;
}
