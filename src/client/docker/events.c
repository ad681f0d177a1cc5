/* Asks for events up to now, so that the answer ends. They also tell of a container that has been removed. */
#include "client/docker/events.h"

#define PATIENCE (5 * USEC_PER_SEC)
#define RECENT ((WallUsec)(30 * USEC_PER_SEC))

/* It does not wait for an engine that has gone, since the unit's end must be reported. */
bool docker_has_event(DockerClient *client, const char *id, WallUsec since, const char *action) {
        _cleanup_free_ char *filters = str_printf("{\"event\":[\"%s\"],\"container\":[\"%s\"]}", action, id);
        HttpCallSpec spec = {.url = &client->endpoint, .method = "GET", .head_timeout = PATIENCE};
        _cleanup_json_answer_ JsonAnswer answer = {0};
        _cleanup_buffer_ Buffer target = BUFFER_INIT;
        json_auto_t *first = NULL;

        (void)buffer_printf(&target, "/events?since=%.6f&until=%.6f", (double)since / USEC_PER_SEC,
                            (double)clock_wall() / USEC_PER_SEC);
        docker_add_query(&target, "filters", filters);
        spec.target = buffer_string(&target);
        if (!filters || !spec.target || json_call(&client->loop, client->http, &spec, &answer, NULL) < 0 ||
            answer.status != 200 || !answer.body)
                return false;
        first = json_loads(answer.body, JSON_DISABLE_EOF_CHECK, NULL); /* each event is a line */
        return str_equals(json_text(first, "Action"), action);
}

WallUsec docker_lately(WallUsec begun) {
        return max_of(begun, clock_wall() - RECENT);
}
