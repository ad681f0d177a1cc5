/* Asks the store for its members, and then for the list of workers. */
#include "fleet/voters.h"

#include "base/json.h"
#include "net/worker.h"
#include "store/client/http-storeclient.h"

#define PAUSE (500 * USEC_PER_MSEC)
#define ANSWER_TIME (5 * USEC_PER_SEC)

void voters_deinit(Voters *voters) {
        string_list_deinit(&voters->asked);
}

static void fail(Voters *voters) {
        voters->is_asking = false;
        voters->is_stale = true;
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
        Voters *voters = userdata;

        if (reply->r < 0 && reply->code != STORE_KEY_NOT_FOUND && reply->code != STORE_UNAUTHORIZED) {
                fail(voters);
                return;
        }
        voters->is_asking = false;
        for (size_t i = 0; i < voters->asked.length; i++)
                if (!is_worker(reply->node, voters->asked.items[i]))
                        voters->is_stale |= string_list_add(&trusted, voters->asked.items[i]) < 0;
        registry_set_roles(voters->registry, voters->count, &trusted);
        voters->changed(voters->userdata);
}

static void on_members(HttpCall *call, int r, _unused_ const Error *failure) {
        const StoreRequest request = {.verb = STORE_GET, .key = WORKERS_KEY, .quorum = true};
        json_auto_t *answer = r < 0 ? NULL : json_loads(http_call_body(call).data ?: "", 0, NULL);
        Voters *voters = http_call_userdata(call);

        voters->count = json_array_size(json_object_get(answer, "members"));
        if (r < 0 || http_call_status(call) >= 500 ||
            storeclient_send(voters->client, &request, on_workers, voters, NULL) < 0)
                fail(voters);
}

void voters_registry_changed(Voters *voters, RegistryChange change) {
        voters->is_stale |= change == REGISTRY_LOADED || change == REGISTRY_MACHINE;
}

Usec voters_next(const Voters *voters) {
        return voters->is_stale && !voters->is_asking ? voters->not_before : USEC_INFINITY;
}

void voters_run(Voters *voters, Usec now) {
        static const HttpCallOps ops = {.done = on_members};

        if (now < voters_next(voters))
                return;
        voters->not_before = now + PAUSE;
        string_list_deinit(&voters->asked);
        map_foreach (registry_machines(voters->registry), entry) {
                const RegistryMachine *machine = entry->value;

                if (machine->listed && string_list_add(&voters->asked, machine->id) < 0)
                        return;
        }
        voters->is_asking = http_storeclient_get(voters->client, "/v2/members", ANSWER_TIME, &ops, voters) >= 0;
        voters->is_stale = !voters->is_asking;
}
