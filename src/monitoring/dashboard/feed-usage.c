/* Samples the machines for their graphs. Each is asked by itself, so one that is off does not hold up the others. */
#include "base/json.h"
#include "client/fleet/client.h"
#include "monitoring/dashboard/feed.h"

#define ANSWER_TIMEOUT (5 * USEC_PER_SEC)

enum {
        SECOND_SAMPLE_MSEC = 500, /* the CPU's share is known only after two samples */
        INTERVAL_MSEC = 2000,
};

typedef struct Sampler Sampler;

typedef struct Sampled {
        Sampler *sampler;
        const char *id;
        HttpCall *call;
} Sampled;

struct Sampler {
        const Ui *ui;
        FleetClient fleet;
        Sampled *machines; /* ends with one without an ID */
        Error failure;     /* the daemon that passes the questions on does not answer */
};

static void on_usage(HttpCall *call, int r, const Error *error) {
        const Slice body = http_call_body(call);
        json_auto_t *answer = json_loadb(body.data ?: "", body.length, 0, NULL), *line = NULL;
        Sampled *machine = http_call_userdata(call);

        machine->call = NULL;
        if (r < 0) {
                machine->sampler->failure = *error;
                uv_stop(&machine->sampler->fleet.loop);
                return;
        }
        line = http_call_status(call) == 200 ? json_incref(answer)
                                             : json_pack("{s:s, s:s}", "machine", machine->id, "error",
                                                         json_text(json_object_get(answer, "error"), "message"));
        feed_print(machine->sampler->ui, line);
}

static void on_due(uv_timer_t *timer) {
        static const HttpCallOps ops = {.done = on_usage};
        Sampler *sampler = timer->data;

        for (Sampled *machine = sampler->machines; machine->id; machine++) {
                HttpCallSpec spec = {.url = &sampler->fleet.endpoint,
                                     .head_timeout = ANSWER_TIMEOUT,
                                     .idle_timeout = ANSWER_TIMEOUT};
                _cleanup_buffer_ Buffer target = BUFFER_INIT;

                (void)buffer_append_string(&target, "/faering/v1/usage?units=false&machine=");
                (void)url_encode(&target, URL_SEGMENT, slice_from(machine->id));
                spec.target = buffer_string(&target);
                if (spec.target && !machine->call) /* without memory, the graph has a gap */
                        (void)http_client_call(sampler->fleet.http, &spec, &ops, machine, &machine->call);
        }
}

int feed_usage(const Ui *ui, const StringList *machines) {
        _cleanup_free_ Sampled *list = calloc(machines->length + 1, sizeof(*list));
        Sampler sampler = {.ui = ui, .machines = list, .failure = {"out of memory"}};
        uv_timer_t timer = {.data = &sampler};

        if (list && fleet_client_open(&sampler.fleet, &sampler.failure) >= 0) {
                for (size_t i = 0; i < machines->length; i++)
                        list[i] = (Sampled){.sampler = &sampler, .id = machines->items[i]};
                (void)uv_timer_init(&sampler.fleet.loop, &timer);
                (void)uv_timer_start(&timer, on_due, SECOND_SAMPLE_MSEC, INTERVAL_MSEC);
                on_due(&timer);
                (void)uv_run(&sampler.fleet.loop, UV_RUN_DEFAULT);
                uv_close((uv_handle_t *)&timer, NULL);
        }
        fleet_client_deinit(&sampler.fleet);
        ui_complain(ui, "%s", sampler.failure.text);
        return UI_FAILED;
}
