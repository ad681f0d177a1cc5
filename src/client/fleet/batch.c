/* Changes of many units, several of them under way at a time: each waits for the store, which takes them together.
 * Requests queue behind each other in the daemon, so the time limit counts from its last answer, not from each request's start. */
#include "client/fleet/batch.h"

enum { BATCH_UNDER_WAY_MAX = FLEET_CONNECTIONS };

typedef struct BatchItem {
        char *target;
        char *body; /* NULL: none */
        FleetBatch *batch;
        HttpCall *call; /* NULL: not under way */
} BatchItem;

struct FleetBatch {
        FleetClient *client;
        const char *what;
        const char *method;
        BatchItem *items;
        size_t length;
        size_t next, under_way;
        uv_timer_t silence;
        int r; /* of the first that failed: no more are sent then */
        Error *error;
};

FleetBatch *fleet_batch_new(FleetClient *client, const char *what, const char *method) {
        FleetBatch *batch = calloc(1, sizeof(*batch));

        if (batch)
                *batch = (FleetBatch){.client = client, .what = what, .method = method};
        return batch;
}

FleetBatch *fleet_batch_free(FleetBatch *batch) {
        if (!batch)
                return NULL;
        for (size_t i = 0; i < batch->length; i++) {
                free(batch->items[i].target);
                free(batch->items[i].body);
        }
        free(batch->items);
        free(batch);
        return NULL;
}

int fleet_batch_add(FleetBatch *batch, const char *name, const char *body) {
        BatchItem *items = reallocarray(batch->items, batch->length + 1, sizeof(*items));
        BatchItem *item;

        if (!items)
                return -ENOMEM;
        batch->items = items;
        item = &items[batch->length++];
        *item = (BatchItem){
                .target = fleet_unit_target("/fleet/v1/units", name), .body = body ? strdup(body) : NULL, .batch = batch};
        return item->target && (item->body || !body) ? 0 : -ENOMEM;
}

static void on_silence(uv_timer_t *timer) {
        FleetBatch *batch = container_of(timer, FleetBatch, silence);

        if (batch->r == 0)
                batch->r = error_set(batch->error, FLEET_UNREACHABLE,
                               "%s: faering-fleet has not answered for %g s. %zu of %zu changes are confirmed, and the others "
                               "may or may not be made. Repeat the command; --request-timeout sets the time limit",
                               batch->what, (double)batch->client->request_timeout / USEC_PER_SEC,
                               batch->next - batch->under_way, batch->length);
        for (size_t i = 0; i < batch->next; i++)
                if (batch->items[i].call)
                        http_call_cancel(take_ptr(batch->items[i].call));
        batch->under_way = 0;
}

static void batch_restart_silence(FleetBatch *batch) {
        if (batch->client->request_timeout == 0) /* no limit */
                return;
        uv_update_time(&batch->client->loop);
        (void)uv_timer_start(&batch->silence, on_silence, batch->client->request_timeout / USEC_PER_MSEC, 0);
}

static void on_done(HttpCall *call, int r, const Error *error) {
        BatchItem *item = http_call_userdata(call);
        FleetBatch *batch = item->batch;
        _cleanup_json_answer_ JsonAnswer answer = {0};

        item->call = NULL;
        batch->under_way--;
        batch_restart_silence(batch);
        if (batch->r < 0)
                return;
        if (r < 0) {
                batch->r = fleet_error_unanswered(batch->client, r, error, batch->error);
                return;
        }
        answer.status = http_call_status(call);
        answer.body = slice_dup(http_call_body(call));
        answer.json = answer.body ? json_loads(answer.body, 0, NULL) : NULL;
        if (fleet_answer_is_foreign(&answer))
                batch->r = fleet_error_foreign(batch->client, &answer, batch->error);
        else if (answer.status >= 400 && answer.status != 404)
                batch->r = fleet_error_refused(batch->client, batch->what, &answer, batch->error);
}

static const HttpCallOps batch_ops = {.done = on_done};

static void batch_send(FleetBatch *batch) {
        BatchItem *item = &batch->items[batch->next++];
        const HttpCallSpec spec = {
                .url = &batch->client->endpoint,
                .method = batch->method,
                .target = item->target,
                .headers = item->body ? "Content-Type: application/json\r\n" : NULL,
                .body = item->body ? slice_from(item->body) : (Slice){NULL, 0},
        };

        if (http_client_call(batch->client->http, &spec, &batch_ops, item, &item->call) >= 0)
                batch->under_way++;
        else
                batch->r = -ENOMEM;
}

/* Only a single request can wait for the end of an outage. */
static int run_in_turn(const FleetBatch *batch, Error *error) {
        for (size_t i = 0; i < batch->length; i++) {
                const BatchItem *item = &batch->items[i];
                const FleetRequest request = {.what = batch->what, .method = batch->method, .target = item->target, .body = item->body};
                _cleanup_json_answer_ JsonAnswer answer = {0};
                const int r = fleet_client_send(batch->client, &request, &answer, error);

                if (r < 0)
                        return r;
        }
        return 0;
}

int fleet_batch_run(FleetBatch *batch, Error *error) {
        if (batch->client->outage > 0)
                return run_in_turn(batch, error);
        batch->error = error;
        (void)uv_timer_init(&batch->client->loop, &batch->silence);
        batch_restart_silence(batch);
        while (batch->under_way > 0 || (batch->r == 0 && batch->next < batch->length)) {
                while (batch->r == 0 && batch->next < batch->length && batch->under_way < BATCH_UNDER_WAY_MAX)
                        batch_send(batch);
                if (batch->under_way > 0)
                        (void)uv_run(&batch->client->loop, UV_RUN_ONCE);
        }
        uv_close((uv_handle_t *)&batch->silence, NULL);
        (void)uv_run(&batch->client->loop, UV_RUN_NOWAIT); /* lets go of the timer */
        return batch->r;
}
