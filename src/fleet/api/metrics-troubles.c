/* The metrics about what needs attention. They come from the same functions as the facts of "faering status". */
#include <errno.h>

#include "base/json.h"
#include "base/metrics-text.h"
#include "base/text.h"
#include "fleet/api/conditions.h"
#include "fleet/api/copies.h"
#include "fleet/api/metrics.h"
#include "fleet/entrance/entrance.h"
#include "fleet/entrance/rules/plan.h"
#include "fleet/entrance/rules/settings.h"
#include "fleet/registry/disks.h"
#include "fleet/registry/illness.h"
#include "fleet/registry/volumes.h"

typedef struct Gauge {
        const char *name;
        const char *help; /* NULL once it is written, which the first sample does */
} Gauge;

/* `labels` has names and values in turn, and ends with NULL. */
static void write_sample(Buffer *text, Gauge *gauge, const char *const *labels, bool value) {
        if (gauge->help)
                metrics_head(text, gauge->name, "gauge", gauge->help);
        gauge->help = NULL;
        (void)buffer_append_string(text, gauge->name);
        for (size_t i = 0; labels[i]; i += 2) {
                (void)buffer_printf(text, "%c%s=\"", i == 0 ? '{' : ',', labels[i]);
                for (const char *c = labels[i + 1]; *c; c++)
                        if (strchr("\"\\\n", *c))
                                (void)buffer_printf(text, "\\%c", *c == '\n' ? 'n' : *c);
                        else
                                (void)buffer_append_byte(text, *c);
                (void)buffer_append_byte(text, '"');
        }
        (void)buffer_printf(text, "} %d\n", value);
}

static void write_machines(const Registry *registry, Buffer *text) {
        Gauge gauges[] = {
                {"faering_fleet_machine_present", "1 while the machine is registered."},
                {"faering_fleet_machine_rebooting", "1 while the machine reboots for an update."},
                {"faering_fleet_machine_disk_full", "1 while a disk of the machine is nearly full."},
                {"faering_fleet_machine_ill", "1 while the machine is ill."},
        };

        for (size_t i = 0; i < ARRAY_SIZE(gauges); i++) {
                map_foreach (registry_machines(registry), entry) {
                        const RegistryMachine *machine = entry->value;
                        const bool values[] = {machine->present, machine->rebooting,
                                               registry_disk_full(registry, machine->id) != NULL,
                                               registry_illness(machine)->ill != 0};
                        const char *name = registry_hostname(registry, machine);

                        if (machine->present || machine->listed)
                                write_sample(text, &gauges[i],
                                             (const char *[]){"id", machine->id, "machine", *name ? name : machine->id,
                                                              NULL},
                                             values[i]);
                }
        }
}

static int write_units(const Registry *registry, const Picture *picture, Buffer *text) {
        Gauge gauge = {"faering_fleet_unit_trouble", "1 for each unit that is to run and does not work."};

        map_foreach (registry_units(registry), entry) {
                _cleanup_(unit_condition_deinit) UnitCondition found = {0};
                const RegistryUnit *unit = entry->value;

                if (!registry_unit_is_complete(unit) ||
                    unit_name_split(slice_from(unit->name)).kind == UNIT_NAME_TEMPLATE)
                        continue;
                if (unit_condition_find(registry, picture, unit, &found) < 0)
                        return -ENOMEM;
                if (found.condition >= CONDITION_WAITING)
                        write_sample(text, &gauge,
                                     (const char *[]){"unit", found.service ?: unit->name, "condition",
                                                      condition_name(found.condition), NULL},
                                     true);
        }
        return 0;
}

/* Returns the members that /faering/v1/volumes has about the volume's copies, or NULL without memory. */
static json_t *describe_copies(const Registry *registry, const Picture *picture, const char *volume) {
        _cleanup_buffer_ Buffer text = BUFFER_INIT;
        JsonWriter json = json_writer(&text);

        json_begin_object(&json);
        if (fleet_write_copies(&json, registry, picture, volume) < 0)
                return NULL;
        json_end_object(&json);
        return json_loads(text_of(&text), 0, NULL);
}

static int write_copies(const Registry *registry, const Picture *picture, Buffer *text) {
        Gauge gauge = {"faering_fleet_copy_trouble",
                       "1 if the volume's regular copy is overdue, or the last attempt had a problem."};

        map_foreach (registry_volumes(registry), entry) {
                const RegistryVolume *volume = entry->value;
                json_auto_t *copies = NULL;
                const char *state;

                if (volume_is_absent(&volume->record))
                        continue;
                copies = describe_copies(registry, picture, volume->name);
                state = json_text(copies, "copyState");
                if (!copies)
                        return -ENOMEM;
                if (!str_equals(state, "none"))
                        write_sample(text, &gauge, (const char *[]){"volume", volume->name, NULL},
                                     str_equals(state, "overdue") || *json_text(copies, "copyProblem"));
        }
        return 0;
}

static int write_certificates(const Entrance *entrance, Buffer *text) {
        Gauge gauge = {"faering_entrance_certificate_trouble",
                       "1 if the order of the name's certificate has failed, or its own one expires soon."};
        json_auto_t *routes = NULL, *summary = NULL;
        json_t *certificate;
        const char *host;

        if (!entrance || !entrance_state(entrance) || !entrance_routes(entrance))
                return 0;
        routes = entrance_add_redirects(entrance_routes(entrance), entrance_state(entrance));
        summary = entrance_summarize(entrance_state(entrance), routes, time(NULL));
        json_object_foreach (json_object_get(summary, "certificates"), host, certificate)
                write_sample(text, &gauge, (const char *[]){"host", host, NULL}, *json_text(certificate, "problem"));
        return summary ? 0 : -ENOMEM;
}

int fleet_metrics_write_troubles(FleetApi *api, Buffer *text) {
        const Picture *picture = api->picture(api->userdata);

        if (!picture)
                return -ENOMEM;
        write_machines(api->registry, text);
        if (write_units(api->registry, picture, text) < 0)
                return -ENOMEM;
        return write_copies(api->registry, picture, text) ?: write_certificates(api->entrance, text);
}
