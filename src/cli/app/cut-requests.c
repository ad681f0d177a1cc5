/* An agent records an event when it stops an instance that still has requests. The command that has caused the stop repeats it. */
#include "base/json.h"
#include "cli/app/change.h"
#include "fleet/unit/request-wait.h"

/* No wait for requests has a shorter bound, so a quicker command need not ask. */
#define SHORTEST_BOUND (10 * USEC_PER_SEC)

void app_warn_of_cut_requests(const App *app, Usec duration) {
        const long long since = (clock_wall() - (WallUsec)duration) / (WallUsec)USEC_PER_SEC;
        _cleanup_json_answer_ JsonAnswer answer = {0};
        Error ignored = ERROR_NONE; /* the events stay for "faering events" */
        const json_t *event;
        size_t i;

        if (duration < SHORTEST_BOUND)
                return;
        if (fleet_client_call(app->fleet, "GET", NULL, &answer, &ignored, "/faering/v1/events?since=%lld&name=%s",
                              since, app->name) < 0)
                return;
        json_array_foreach (json_object_get(answer.json, "events"), i, event)
                if (str_equals(json_text(event, "action"), REQUEST_WAIT_EVENT))
                        ui_complain(app->ui, "warning: %s", json_text(event, "text"));
}
