/* /metrics: Prometheus' text format. The engine's figures have fleet 1.0's names (fleet/engine-metrics.c), the others are ours. */
#include <inttypes.h>

#include "base/metrics-text.h"
#include "base/version.h"
#include "fleet/api/metrics.h"

static const char *const active_words[] = {"active", "activating", "deactivating", "failed", "inactive", "reloading"};

static void write_machines(const FleetApi *api, Buffer *text) {
        uint64_t present = 0;

        map_foreach (registry_machines(api->registry), entry) {
                present += ((const RegistryMachine *)entry->value)->present;
        }
        metrics_figure(text, "faering_fleet_registered", "gauge", "1 while this machine is registered in the store.",
                       api->registered(api->userdata));
        metrics_figure(text, "faering_fleet_machines", "gauge", "Machines in the cluster.", present);
}

static void write_units(const FleetApi *api, Buffer *text) {
        const RegistryMachine *own = registry_machine(api->registry, api->machine);
        uint64_t desired[UNIT_LAUNCHED + 1] = {0}, active[ARRAY_SIZE(active_words)] = {0};

        map_foreach (registry_units(api->registry), entry) {
                desired[((const RegistryUnit *)entry->value)->desired]++;
        }
        metrics_head(text, "faering_fleet_units", "gauge", "Units in the cluster, by desired state.");
        for (int i = 0; i <= UNIT_LAUNCHED; i++)
                (void)buffer_printf(text, "faering_fleet_units{desired=\"%s\"} %" PRIu64 "\n",
                                    unit_state_to_string((UnitState)i), desired[i]);
        if (own)
                map_foreach (&own->states, entry) {
                        const RegistryState *state = entry->value;

                        for (size_t i = 0; i < ARRAY_SIZE(active_words); i++)
                                active[i] += str_equals(state->record.active ?: "", active_words[i]);
                }
        metrics_head(text, "faering_fleet_machine_units", "gauge", "Units on this machine, by active state.");
        for (size_t i = 0; i < ARRAY_SIZE(active_words); i++)
                (void)buffer_printf(text, "faering_fleet_machine_units{active=\"%s\"} %" PRIu64 "\n", active_words[i],
                                    active[i]);
}

void fleet_metrics_respond(HttpRequest *request, const Buffer *text) {
        if (buffer_failed(text))
                fleet_fail(request, 500, "out of memory");
        else
                http_respond(request, 200, "Content-Type: " METRICS_TYPE "\r\nServer: fleetd/" FAERING_VERSION "\r\n",
                             buffer_slice(text));
}

void fleet_metrics_handle(FleetApi *api, HttpRequest *request, const char *path) {
        _cleanup_buffer_ Buffer text = BUFFER_INIT;

        (void)path;
        api->metrics(api->userdata, &text);
        write_machines(api, &text);
        write_units(api, &text);
        metrics_process(&text);
        /* A machine that is cut off would report what was true long ago. */
        if (!registry_is_readable(api->registry) || !api->registered(api->userdata))
                fleet_metrics_respond(request, &text);
        else if (fleet_metrics_write_troubles(api, &text) < 0)
                fleet_fail(request, 500, "out of memory");
        else
                fleet_metrics_finish_with_backups(api, request, &text);
}
