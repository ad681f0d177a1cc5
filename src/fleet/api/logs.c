/* logs: what a unit wrote, on this machine or another one; ?lines=N (default 10), ?follow=true, and ?since= and
 * ?until= for all lines of a span of time. This file reads the request and finds the machine; log-answer.c answers. */
#include <inttypes.h>

#include "fleet/agent/former-units.h"
#include "fleet/api/handlers.h"
#include "fleet/api/log-answer.h"
#include "fleet/registry/volumes.h"
#include "net/url.h"

enum { LINES_DEFAULT = 10 };

/* Leaves *value alone if the query lacks it. False after it was answered. */
static bool read_number(HttpRequest *request, const char *name, uint64_t max, const char *refusal, uint64_t *value) {
        _cleanup_buffer_ Buffer text = BUFFER_INIT;

        if (url_query_get(http_request_query(request), name, &text) <= 0 || str_parse_u64(buffer_slice(&text), max, value) >= 0)
                return true;
        fleet_fail(request, 400, refusal);
        return false;
}

/* False after it was answered. */
static bool read_query(HttpRequest *request, LogQuery *query) {
        _cleanup_buffer_ Buffer follow = BUFFER_INIT;
        uint64_t since = UINT64_MAX, until = INT64_MAX;

        if (!read_number(request, "lines", SUPERVISOR_LOG_LINES_MAX, "lines must be a number up to 100000", &query->lines) ||
            !read_number(request, "since", INT64_MAX, "since must be microseconds since 1970", &since) ||
            !read_number(request, "until", INT64_MAX, "until must be microseconds since 1970", &until))
                return false;
        if (url_query_get(http_request_query(request), "follow", &follow) > 0 &&
            str_parse_bool(buffer_slice(&follow), &query->follow) < 0) {
                fleet_fail(request, 400, "follow must be true or false");
                return false;
        }
        query->is_span = since != UINT64_MAX || until != INT64_MAX;
        query->since = since == UINT64_MAX ? 0 : (WallUsec)since;
        query->until = (WallUsec)until;
        return true;
}

/* Release 0.3.0 recognises this refusal by its first words. */
static void fail_without_machine(FleetApi *api, HttpRequest *request, const char *id) {
        const RegistryMachine *away = registry_machine(api->registry, id);
        Error error = {"no machine has an ID that starts with this"};

        if (away)
                (void)error_set(&error, 0, "no machine has an ID that starts with this, except %s, which is away",
                                *registry_hostname(api->registry, away) ? registry_hostname(api->registry, away) : id);
        fleet_fail_for(request, 404, FLEET_CAUSE_NO_MACHINE, error.text);
}

bool fleet_named_machine(FleetApi *api, HttpRequest *request, const RegistryMachine **ret) {
        _cleanup_buffer_ Buffer prefix = BUFFER_INIT;
        size_t count = 0;

        *ret = NULL;
        if (url_query_get(http_request_query(request), "machine", &prefix) <= 0)
                return true;
        map_foreach (registry_machines(api->registry), entry) {
                const RegistryMachine *machine = entry->value;

                if (!machine->present || !str_starts_with(machine->id, buffer_string(&prefix) ?: ""))
                        continue;
                *ret = machine;
                count++;
        }
        if (count == 1)
                return true;
        if (count > 1)
                fleet_fail(request, 404, "several machines have IDs that start with this");
        else
                fail_without_machine(api, request, buffer_string(&prefix) ?: "");
        return false;
}

/* Where the unit's log is: NULL for this machine, also of what runs nowhere and of a global unit, which runs here too. */
static const RegistryMachine *log_machine(FleetApi *api, const RegistryUnit *unit, const RegistryMachine *named) {
        const char *id = named ? named->id : unit ? unit->machine : NULL;

        return !id || str_equals(id, api->machine) ? NULL : registry_machine(api->registry, id);
}

static void relay_log(FleetApi *api, HttpRequest *request, const RegistryMachine *machine, const char *unit, const LogQuery *query) {
        _cleanup_buffer_ Buffer target = BUFFER_INIT;

        (void)buffer_append_string(&target, "/faering/v1/logs/");
        (void)url_encode(&target, URL_SEGMENT, slice_from(unit));
        (void)buffer_printf(&target, "?lines=%" PRIu64 "&follow=%s", query->lines, query->follow ? "true" : "false");
        if (query->is_span)
                (void)buffer_printf(&target, "&since=%" PRId64 "&until=%" PRId64, query->since, query->until);
        if (buffer_string(&target))
                fleet_relay(api, request, machine, &(FleetRelay){.target = buffer_string(&target), .what = "the log is"});
        else
                fleet_fail(request, 500, "out of memory");
}

void fleet_logs_handle(FleetApi *api, HttpRequest *request, const char *path) {
        const RegistryUnit *unit = registry_unit(api->registry, path);
        const RegistryMachine *machine;
        LogQuery query = {.lines = LINES_DEFAULT};

        if (!api->supervisor)
                fleet_fail(request, 404, "unit does not exist");
        else if (!read_query(request, &query) || !fleet_named_machine(api, request, &machine))
                return;
        else if (!http_request_listener_data(request) && (machine = log_machine(api, unit, machine)))
                relay_log(api, request, machine, path, &query);
        else if (!unit && !former_units_contain(api->state_dir, path))
                fleet_fail(request, 404, "unit does not exist");
        else
                fleet_log_answer(api, request, path, &query);
}
