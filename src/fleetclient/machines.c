/* The machines are asked at once, so that those which are off cost one time limit together. */
#include "fleetclient/machines.h"

#include "base/json.h"

#define ANSWER_TIMEOUT (3 * USEC_PER_SEC) /* a little more than the daemon waits for a connection to another machine */

typedef struct MachineCall {
        const char *id;
        json_t *answers;
        size_t *pending;
} MachineCall;

static void on_answer(HttpCall *call, int r, const Error *error) {
        const MachineCall *asked = http_call_userdata(call);
        const Slice body = http_call_body(call);

        (void)error; /* the machine then has no answer, which says enough */
        (*asked->pending)--;
        if (r >= 0 && http_call_status(call) == 200)
                (void)json_object_set_new(asked->answers, asked->id, json_loadb(body.data ?: "", body.length, 0, NULL));
}

json_t *fleet_ask_machines(FleetClient *client, const char *resource, const json_t *machines) {
        static const HttpCallOps ops = {.done = on_answer};
        _cleanup_free_ MachineCall *calls = calloc(json_array_size(machines) + 1, sizeof(*calls));
        json_t *answers = json_object();
        const json_t *machine;
        size_t pending = 0, i;

        json_array_foreach (machines, i, machine) {
                _cleanup_buffer_ Buffer target = BUFFER_INIT;
                HttpCallSpec spec = {
                        .url = &client->endpoint, .head_timeout = ANSWER_TIMEOUT, .idle_timeout = ANSWER_TIMEOUT};
                HttpCall *call;

                (void)buffer_printf(&target, "/faering/v1/%s%cmachine=", resource, strchr(resource, '?') ? '&' : '?');
                (void)url_encode(&target, URL_SEGMENT, slice_from(json_text(machine, "id")));
                spec.target = buffer_string(&target);
                if (!calls || !spec.target || !json_flag(machine, "present"))
                        continue;
                calls[i] = (MachineCall){json_text(machine, "id"), answers, &pending};
                pending += http_client_call(client->http, &spec, &ops, &calls[i], &call) >= 0;
        }
        while (pending > 0)
                (void)uv_run(&client->loop, UV_RUN_ONCE);
        return answers;
}
