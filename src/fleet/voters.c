/* Asks the store for its members, and then for the list of workers. */
#include "fleet/voters.h"

#include "base/json.h"
#include "net/worker.h"
#include "store/client/http-storeclient.h"

#define PAUSE (500 * USEC_PER_MSEC)
#define ANSWER_TIME (5 * USEC_PER_SEC)

void roles_deinit(Roles *roles) {
        string_list_deinit(&roles->asked);
}

static void fail(Roles *roles) {
        roles->is_asking = false;
        roles->is_stale = true;
}

static bool is_worker(const StoreNode *workers, const char *id) {
        for (size_t i = 0; workers && i < workers->node_count; i++) {
                const char *record = workers->nodes[i].value ?: "";

                if (slice_equals((Slice){record, strcspn(record, " ")}, slice_from(id)))
                        return true;
        }
        return false;
}

/* Only a daemon that never leads, or one in a cluster without workers, is not allowed to read the list. */
static void on_workers(void *userdata, const StoreReply *reply) {
        _cleanup_string_list_ StringList trusted = {0};
        Roles *roles = userdata;

        if (reply->r < 0 && reply->code != STORE_KEY_NOT_FOUND && reply->code != STORE_UNAUTHORIZED) {
                fail(roles);
                return;
        }
        roles->is_asking = false;
        for (size_t i = 0; i < roles->asked.length; i++)
                if (!is_worker(reply->node, roles->asked.items[i]))
                        roles->is_stale |= string_list_add(&trusted, roles->asked.items[i]) < 0;
        registry_set_roles(roles->registry, roles->voters, &trusted);
        roles->changed(roles->userdata);
}

static void on_members(HttpCall *call, int r, _unused_ const Error *failure) {
        const StoreRequest request = {.verb = STORE_GET, .key = WORKERS_KEY, .quorum = true};
        json_auto_t *answer = r < 0 ? NULL : json_loads(http_call_body(call).data ?: "", 0, NULL);
        Roles *roles = http_call_userdata(call);

        roles->voters = json_array_size(json_object_get(answer, "members"));
        if (r < 0 || http_call_status(call) >= 500 ||
            storeclient_send(roles->client, &request, on_workers, roles, NULL) < 0)
                fail(roles);
}

void roles_registry_changed(Roles *roles, RegistryChange change) {
        roles->is_stale |= change == REGISTRY_LOADED || change == REGISTRY_MACHINE;
}

Usec roles_next(const Roles *roles) {
        return roles->is_stale && !roles->is_asking ? roles->not_before : USEC_INFINITY;
}

void roles_run(Roles *roles, Usec now) {
        static const HttpCallOps ops = {.done = on_members};

        if (now < roles_next(roles))
                return;
        roles->not_before = now + PAUSE;
        string_list_deinit(&roles->asked);
        map_foreach (registry_machines(roles->registry), entry) {
                const RegistryMachine *machine = entry->value;

                if (machine->listed && string_list_add(&roles->asked, machine->id) < 0)
                        return;
        }
        roles->is_asking = http_storeclient_get(roles->client, "/v2/members", ANSWER_TIME, &ops, roles) >= 0;
        roles->is_stale = !roles->is_asking;
}
