/*
 * changes: waits until anything is different in the cluster. ?since=N, the number of an earlier answer, ?wait=SECONDS: {"number":N}
 * once it is another one, or when that time is over. Numbers are this daemon's own.
 *
 * ?unit=NAME&until=STATE waits for that unit instead: {"number":N,"unit":…,"state":…} once it has come to STATE, or when the time is
 * over; the two are what /fleet/v1/units/NAME and /fleet/v1/state/NAME answer. A unit that does not exist is left out.
 *
 * changes/stream never ends, and works without the store. It has a line {"number":N,"current":BOOLEAN} at once, after changes, and
 * every two seconds, so that the client notices a machine that has died. "current": this daemon is in touch with the store.
 */
#include <inttypes.h>

#include "base/list.h"
#include "fleet/api/volume-waits.h"
#include "net/url.h"

enum { WAIT_SEC_DEFAULT = 20, WAIT_SEC_MAX = 60, WAITERS_MAX = 256, BEAT_MSEC = 2000, GATHER_MSEC = 20 };

typedef enum Until {
        UNTIL_INACTIVE, /* the first three: its currentState; a global unit has none, and is not waited for */
        UNTIL_LOADED,
        UNTIL_LAUNCHED,
        UNTIL_ACTIVE,   /* on a machine, or failed there: it is settled how the start went */
        UNTIL_STOPPED,  /* loaded, or on no machine; a global unit: active nowhere */
        UNTIL_GONE,     /* neither in the registry nor on a machine */
        UNTIL_MAX,
} Until;

static const char *const until_names[UNTIL_MAX] = {
        [UNTIL_INACTIVE] = "inactive", [UNTIL_LOADED] = "loaded",   [UNTIL_LAUNCHED] = "launched",
        [UNTIL_ACTIVE] = "active",     [UNTIL_STOPPED] = "stopped", [UNTIL_GONE] = "gone",
};

typedef struct ChangeWaiter {
        ListNode node; /* first: found by its address */
        FleetApi *api;
        HttpRequest *request; /* NULL: answered, or the client is gone */
        uv_timer_t timer;
        char *unit; /* NULL: any change will do */
        Until until;
        bool is_stream;
} ChangeWaiter;

static bool has_come_to(const FleetApi *api, const char *name, Until until) {
        const RegistryUnit *unit = fleet_find_unit(api, name);
        bool known = false, running = false, settled = false;

        map_foreach (registry_machines(api->registry), entry) {
                const RegistryState *state = map_get(&((const RegistryMachine *)entry->value)->states, slice_from(name));
                const char *active = state ? state->record.active : "inactive";
                bool failed = str_equals(active, "failed");

                known = known || state;
                settled = settled || failed || str_equals(active, "active");
                running = running || !(failed || str_equals(active, "inactive"));
        }
        if (!unit)
                return until != UNTIL_GONE || !known; /* no other state will come of it */
        switch (until) {
        case UNTIL_GONE:
                return false;
        case UNTIL_ACTIVE:
                return settled;
        case UNTIL_STOPPED:
                if (fleet_api_unit_is_global(unit))
                        return !running;
                return !unit->machine || (!known && (registry_text_has_keys(unit) || fleet_api_unit_has_volumes(unit))) ||
                       str_equals(fleet_current_state(api->registry, unit), "loaded");
        default:
                return fleet_api_unit_is_global(unit) || str_equals(fleet_current_state(api->registry, unit), until_names[until]);
        }
}

static void on_closed(uv_handle_t *handle) {
        ChangeWaiter *waiter = handle->data;

        free(waiter->unit);
        free(waiter);
}

static void waiter_end(ChangeWaiter *waiter) {
        waiter->request = NULL;
        waiter->api->n_waiters--;
        list_unlink(&waiter->node);
        uv_close((uv_handle_t *)&waiter->timer, on_closed);
}

/* `name`: the unit that was waited for, or NULL. */
static void respond(FleetApi *api, HttpRequest *request, const char *name) {
        const RegistryUnit *unit = name ? fleet_find_unit(api, name) : NULL;
        _cleanup_buffer_ Buffer body = BUFFER_INIT;
        JsonWriter json = json_writer(&body);

        json_begin_object(&json);
        json_field_u64(&json, "number", api->changes);
        if (name) {
                if (unit) {
                        json_key(&json, "unit");
                        fleet_write_unit(&json, api->registry, unit, NULL);
                }
                json_key(&json, "state");
                fleet_write_state(&json, api->registry, name);
        }
        json_end_object(&json);
        fleet_respond_json(request, &body);
}

static void waiter_answer(ChangeWaiter *waiter) {
        HttpRequest *request = waiter->request;

        http_request_set_gone(request, NULL, false);
        waiter_end(waiter);
        respond(waiter->api, request, waiter->unit); /* it is freed when its timer has closed, in a later turn of the loop */
}

static void on_timeout(uv_timer_t *timer) {
        waiter_answer(timer->data);
}

static void on_beat(uv_timer_t *timer) {
        const ChangeWaiter *waiter = timer->data;
        const FleetApi *api = waiter->api;
        const bool is_current = registry_is_readable(api->registry) && api->registered(api->userdata) && !api->troubled(api->userdata);
        char line[64];

        (void)snprintf(line, sizeof(line), "{\"number\":%" PRIu64 ",\"current\":%s}\n", api->changes, is_current ? "true" : "false");
        (void)http_respond_write(waiter->request, slice_from(line)); /* a failure comes as on_gone() */
}

static void on_gone(HttpRequest *request) {
        waiter_end(http_request_data(request));
}

void fleet_api_changed(FleetApi *api, const char *subject) {
        ListNode *next;

        api->changes++;
        for (ListNode *node = api->waiters.next; node != &api->waiters; node = next) {
                ChangeWaiter *waiter = (ChangeWaiter *)node;

                next = node->next;
                if (waiter->is_stream) {
                        if (uv_timer_get_due_in(&waiter->timer) > GATHER_MSEC)
                                (void)uv_timer_start(&waiter->timer, on_beat, GATHER_MSEC, BEAT_MSEC);
                } else if (!waiter->unit || ((!subject || str_equals(subject, waiter->unit)) && has_come_to(api, waiter->unit, waiter->until)))
                        waiter_answer(waiter);
        }
}

/* Takes `unit`. NULL after the request was answered. */
static ChangeWaiter *wait_for_change(FleetApi *api, HttpRequest *request, uint64_t seconds, char *unit, Until until) {
        ChangeWaiter *waiter = api->n_waiters < WAITERS_MAX ? calloc(1, sizeof(*waiter)) : NULL;

        if (!waiter) {
                if (api->n_waiters == WAITERS_MAX)
                        fleet_fail_for(request, 503, FLEET_CAUSE_BUSY, "too many clients are waiting for changes");
                else
                        fleet_fail(request, 500, "out of memory");
                free(unit);
                return NULL;
        }
        *waiter = (ChangeWaiter){.api = api, .request = request, .unit = unit, .until = until};
        list_init(&waiter->node);
        list_append(&api->waiters, &waiter->node);
        api->n_waiters++;
        (void)uv_timer_init(http_request_loop(request), &waiter->timer);
        waiter->timer.data = waiter;
        (void)uv_timer_start(&waiter->timer, on_timeout, seconds * 1000, 0);
        http_request_set_data(request, waiter);
        http_request_set_gone(request, on_gone, true);
        return waiter;
}

static void begin_stream(FleetApi *api, HttpRequest *request) {
        ChangeWaiter *waiter = wait_for_change(api, request, 0, NULL, UNTIL_MAX);

        if (!waiter)
                return;
        waiter->is_stream = true;
        (void)uv_timer_start(&waiter->timer, on_beat, 0, BEAT_MSEC);
        http_respond_begin(request, 200, "Content-Type: application/x-ndjson\r\n", UINT64_MAX);
}

/* False after it was answered. */
static bool read_number(HttpRequest *request, const char *key, uint64_t max, uint64_t *ret) {
        _cleanup_buffer_ Buffer text = BUFFER_INIT;

        if (url_query_get(http_request_query(request), key, &text) <= 0 ||
            str_parse_u64(buffer_slice(&text), max, ret) >= 0)
                return true;
        fleet_fail(request, 400, "since must be a number, and wait a number of seconds up to 60");
        return false;
}

/* The unit and its state that are waited for; *ret_unit NULL: none is named. False after it was answered. */
static bool read_unit(HttpRequest *request, char **ret_unit, Until *ret_until) {
        _cleanup_buffer_ Buffer unit = BUFFER_INIT, until = BUFFER_INIT;
        Until found = 0;

        if (url_query_get(http_request_query(request), "unit", &unit) <= 0)
                return true;
        (void)url_query_get(http_request_query(request), "until", &until);
        while (found < UNTIL_MAX && !slice_equals(buffer_slice(&until), slice_from(until_names[found])))
                found++;
        if (found == UNTIL_MAX) {
                fleet_fail(request, 400, "until must be inactive, loaded, launched, active, stopped or gone");
                return false;
        }
        *ret_until = found;
        *ret_unit = buffer_steal_string(&unit, NULL);
        if (!*ret_unit)
                fleet_fail(request, 500, "out of memory");
        return *ret_unit;
}

void fleet_changes_handle(FleetApi *api, HttpRequest *request, const char *path) {
        uint64_t since = 0, seconds = WAIT_SEC_DEFAULT;
        _cleanup_free_ char *unit = NULL;
        Until until = UNTIL_MAX;

        if (*path && !str_equals(path, "stream"))
                fleet_fail(request, 404, "");
        else if (http_request_method(request) != HTTP_METHOD_GET)
                fleet_fail(request, 405, "only GET supported against this resource");
        else if (*path)
                begin_stream(api, request);
        else if (!read_number(request, "since", UINT64_MAX, &since) || !read_number(request, "wait", WAIT_SEC_MAX, &seconds) ||
                 !read_unit(request, &unit, &until))
                return;
        else if (unit ? has_come_to(api, unit, until) : since != api->changes)
                respond(api, request, unit);
        else {
                (void)wait_for_change(api, request, seconds, unit, until);
                unit = NULL; /* it has taken that */
        }
}
