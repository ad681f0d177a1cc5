/* The machines are asked at once, so that those which are off cost one time limit together. */
#include "client/fleet/machines.h"

#include "base/json.h"
#include "net/json-request.h"

#define ANSWER_TIMEOUT (3 * USEC_PER_SEC) /* a little more than the daemon waits for a connection to another machine */

static void begin(FleetClient *client, const char *resource, const char *machine, JsonRequest *request) {
        HttpCallSpec spec = {.url = &client->endpoint, .head_timeout = ANSWER_TIMEOUT, .idle_timeout = ANSWER_TIMEOUT};
        _cleanup_buffer_ Buffer target = BUFFER_INIT;

        (void)buffer_printf(&target, "/faering/v1/%s%cmachine=", resource, strchr(resource, '?') ? '&' : '?');
        (void)url_encode(&target, URL_SEGMENT, slice_from(machine));
        spec.target = buffer_string(&target);
        if (spec.target)
                json_request_begin(request, client->http, &spec);
}

json_t *fleet_survey_machines(FleetClient *client, const char *resource, const json_t *machines, json_t *failures) {
        _cleanup_free_ JsonRequest *requests = calloc(json_array_size(machines) + 1, sizeof(*requests));
        json_t *answers = json_object();
        const json_t *machine;
        size_t i;

        if (!requests)
                return answers;
        json_array_foreach (machines, i, machine)
                if (json_flag(machine, "present"))
                        begin(client, resource, json_text(machine, "id"), &requests[i]);
        json_array_foreach (machines, i, machine) {
                if (json_request_await(&requests[i], &client->loop) == 0 && requests[i].status == 200)
                        (void)json_object_set(answers, json_text(machine, "id"), requests[i].json);
                else if (failures && json_flag(machine, "present"))
                        (void)json_object_set_new(failures, json_text(machine, "id"),
                                                  json_string(requests[i].error.text) ?: json_string("no answer"));
                json_request_deinit(&requests[i]);
        }
        return answers;
}

json_t *fleet_ask_machines(FleetClient *client, const char *resource, const json_t *machines) {
        return fleet_survey_machines(client, resource, machines, NULL);
}
