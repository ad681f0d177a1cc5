/*
 * overview: all that "faering status" needs of the mirror, in one answer. With ?units=true it lists every unit, too.
 * names: what the machines are called.
 *
 * Both are also answered while the store is away, from what the mirror had last. "current" then is false.
 */
#include <errno.h>

#include "fleet/api/conditions.h"
#include "fleet/api/illness.h"
#include "fleet/api/unserved.h"
#include "fleet/api/volume-waits.h"
#include "fleet/network/role-report.h"
#include "fleet/registry/disks.h"
#include "fleet/registry/names.h"
#include "fleet/registry/recorder.h"
#include "fleet/registry/roll.h"
#include "fleet/registry/volumes.h"
#include "net/url.h"

static int write_machine(JsonWriter *json, const Registry *registry, const Picture *picture,
                         const RegistryMachine *machine) {
        const char *disk_full = registry_disk_full(registry, machine->id);
        MetadataPair *metadata;
        size_t count;

        if (registry_machine_metadata(machine, &metadata, &count) < 0)
                return -ENOMEM;
        json_begin_object(json);
        json_field_string(json, "id", machine->id);
        json_field_string(json, "hostname", machine->record.hostname ?: "");
        json_field_string(json, "ip", machine->record.address ?: "");
        json_field_string(json, "version", machine->record.version ?: "");
        json_field_bool(json, "present", machine->present);
        json_field_string(json, "state", cordon_to_string(machine->cordon));
        json_field_bool(json, "rebooting", machine->rebooting);
        json_field_u64(json, "units", machine->present ? machine->states.length : 0);
        if (machine->record.only_votes)
                json_field_bool(json, "voteOnly", true);
        if (disk_full)
                json_field_string(json, "diskFull", disk_full);
        json_field_object(json, "metadata");
        for (size_t i = 0; i < count; i++)
                json_field_string(json, metadata[i].key, metadata[i].value);
        json_end_object(json);
        metadata_pairs_free(metadata, count);
        if (fleet_write_illness(json, registry, picture, machine) < 0)
                return -ENOMEM;
        json_end_object(json);
        return 0;
}

static int write_machines(JsonWriter *json, const Registry *registry, const Picture *picture) {
        size_t count = 0;
        _cleanup_free_ const RegistryMachine **machines = fleet_sorted_machines(registry, &count);

        if (!machines)
                return -ENOMEM;
        json_field_array(json, "machines");
        for (size_t i = 0; i < count; i++)
                if ((machines[i]->present || machines[i]->listed) &&
                    write_machine(json, registry, picture, machines[i]) < 0)
                        return -ENOMEM;
        json_end_array(json);
        return 0;
}

static void write_trouble(JsonWriter *json, const Picture *picture, const RegistryUnit *unit,
                          const UnitCondition *found) {
        const UnitRequirements *asks = picture_unit(picture, unit->name)->requirements;

        json_begin_object(json);
        json_field_string(json, "unit", found->service ?: unit->name);
        json_field_string(json, "application", recorder_application_of(unit->text).text);
        json_field_array(json, "needs");
        for (size_t i = 0; i < asks->n_needs; i++)
                json_write_string(json, slice_from(asks->needs[i].unit));
        json_end_array(json);
        if (found->service)
                json_field_string(json, "trigger", unit->name);
        if (found->is_crashing)
                json_field_u64(json, "crashes", found->restarts);
        json_field_string(json, "condition", condition_name(found->condition));
        json_field_string(json, "machine", found->machine ?: "");
        json_field_u64(json, "machines", found->machines);
        json_field_string(json, "why", found->why ?: "");
        json_end_object(json);
}

static void write_row(JsonWriter *json, const Registry *registry, const Picture *picture, const RegistryUnit *unit,
                      const UnitCondition *found) {
        const RegistryState *state = registry_live_state(registry, unit->machine, unit);
        const PictureUnit *pictured = picture_unit(picture, unit->name);

        json_begin_object(json);
        json_field_string(json, "name", unit->name);
        json_field_string(json, "condition", condition_name(found->condition));
        json_field_string(json, "why", *(found->why ?: "") ? found->why : state ? state->record.progress ?: "" : "");
        json_field_string(json, "health", state ? state->record.health ?: "" : "");
        json_field_u64(json, "since", state ? state->record.since : 0);
        json_field_u64(json, "restarts", state ? state->record.restarts : found->restarts);
        json_field_string(json, "lastFailure",
                          state                ? state->record.ended ?: ""
                          : found->is_crashing ? found->why
                                               : "");
        json_field_bool(json, "global", pictured && pictured->requirements->global);
        json_field_string(json, "application", recorder_application_of(unit->text).text);
        json_field_array(json, "machines");
        if (unit->machine)
                json_write_string(json, slice_from(unit->machine));
        for (size_t slot = 0; pictured && pictured->requirements->global && slot < picture->n_slots; slot++)
                if (picture->slots[slot] && picture->slots[slot]->present &&
                    picture_occupies(pictured, picture->slots[slot]))
                        json_write_string(json, slice_from(picture->slots[slot]->id));
        json_end_array(json);
        json_end_object(json);
}

/* Templates are not counted, since they never run. */
static int write_units(JsonWriter *json, const Registry *registry, const Picture *picture, bool has_list) {
        _cleanup_buffer_ Buffer rows = BUFFER_INIT;
        JsonWriter list = json_writer(&rows);
        uint64_t counts[CONDITIONS] = {0};
        size_t count = 0;
        _cleanup_free_ const RegistryUnit **units = fleet_sorted_units(registry, &count);

        if (!units)
                return -ENOMEM;
        json_begin_array(&list);
        json_field_array(json, "troubles");
        for (size_t i = 0; i < count; i++) {
                _cleanup_(unit_condition_deinit) UnitCondition found = {0};

                if (unit_name_split(slice_from(units[i]->name)).kind == UNIT_NAME_TEMPLATE)
                        continue;
                if (unit_condition_find(registry, picture, units[i], &found) < 0)
                        return -ENOMEM;
                counts[found.condition]++;
                if (found.condition >= CONDITION_WAITING)
                        write_trouble(json, picture, units[i], &found);
                if (has_list)
                        write_row(&list, registry, picture, units[i], &found);
        }
        json_end_array(json);
        json_end_array(&list);

        json_field_object(json, "units");
        for (Condition condition = 0; condition < CONDITIONS; condition++)
                json_field_u64(json, condition_name(condition), counts[condition]);
        json_end_object(json);

        json_field_array(json, "updating");
        for (size_t i = 0; i < count; i++) {
                const RegistryRoll *roll = registry_roll(registry, units[i]->name);

                if (roll && !roll->record.done && registry_roll_holds(roll, units[i]))
                        json_write_string(json, slice_from(units[i]->name));
        }
        json_end_array(json);
        if (!has_list)
                return 0;
        json_key(json, "list");
        json_write_raw(json, buffer_text(&rows));
        return buffer_failed(&rows);
}

static void write_memory_kill(JsonWriter *json, const char *machine, const RegistryUnit *unit,
                              const StateRecord *state) {
        json_begin_object(json);
        json_field_string(json, "unit", unit->name);
        json_field_string(json, "application", recorder_application_of(unit->text).text);
        json_field_string(json, "machine", machine);
        json_field_u64(json, "count", state->memory_kills);
        json_field_u64(json, "time", state->memory_killed);
        json_end_object(json);
}

/* The units that run on after the kernel has killed a process of theirs. */
static int write_memory_kills(JsonWriter *json, const Registry *registry) {
        size_t count = 0;
        _cleanup_free_ const RegistryMachine **machines = fleet_sorted_machines(registry, &count);

        if (!machines)
                return -ENOMEM;
        json_field_array(json, "memoryKills");
        for (size_t i = 0; i < count; i++)
                map_foreach (&machines[i]->states, entry) {
                        const RegistryState *state = entry->value;
                        const RegistryUnit *unit =
                                state->record.memory_kills > 0 ? registry_unit(registry, state->unit) : NULL;

                        if (unit && machines[i]->present)
                                write_memory_kill(json, machines[i]->id, unit, &state->record);
                }
        json_end_array(json);
        return 0;
}

/* The roles of all launched units, and a machine whose release does not know roles. */
static int write_roles(JsonWriter *json, const Registry *registry, const Directory *directory) {
        json_auto_t *roles = role_report(directory, NULL);
        _cleanup_free_ char *text = NULL;

        if (!roles)
                return -ENOMEM;
        if (json_object_size(roles) == 0)
                return 0;
        text = json_dumps(roles, JSON_COMPACT | JSON_SORT_KEYS);
        if (!text)
                return -ENOMEM;
        json_key(json, "roles");
        json_write_raw(json, slice_from(text));
        json_field_string(json, "withoutRoles", fleet_name_below(registry, APPLICATIONS_ROLES) ?: "");
        return 0;
}

static int write_cluster(JsonWriter *json, const FleetApi *api, const Picture *picture, bool has_list) {
        const Directory *directory = api->networking ? networking_directory(api->networking) : NULL;

        if (write_machines(json, api->registry, picture) < 0 ||
            write_units(json, api->registry, picture, has_list) < 0 || write_memory_kills(json, api->registry) < 0)
                return -ENOMEM;
        if (!directory)
                return 0;
        if (write_roles(json, api->registry, directory) < 0)
                return -ENOMEM;
        return unserved_write(json, directory, picture);
}

void fleet_overview_handle(FleetApi *api, HttpRequest *request, const char *path) {
        const bool is_readable = registry_is_readable(api->registry);
        const Picture *picture = is_readable ? api->picture(api->userdata) : NULL;
        _cleanup_buffer_ Buffer body = BUFFER_INIT, units = BUFFER_INIT;
        JsonWriter json = json_writer(&body);
        bool has_list = false;

        (void)path;
        if (url_query_get(http_request_query(request), "units", &units) > 0 &&
            str_parse_bool(buffer_slice(&units), &has_list) < 0) {
                fleet_fail(request, 400, "units must be true or false");
                return;
        }
        json_begin_object(&json);
        json_field_string(&json, "machine", api->machine);
        json_field_bool(&json, "current", is_readable && api->registered(api->userdata));
        json_field_string(&json, "engine", is_readable ? registry_leader(api->registry) ?: "" : "");
        if (picture && picture->with_guards > 0) /* the status cannot list volumes without a majority */
                json_field_u64(&json, "guarded", picture->with_guards);
        if (is_readable && (!picture || write_cluster(&json, api, picture, has_list) < 0)) {
                fleet_fail(request, 500, "out of memory");
                return;
        }
        json_end_object(&json);
        fleet_respond_json(request, &body);
}

void fleet_names_handle(FleetApi *api, HttpRequest *request, const char *path) {
        _cleanup_machine_names_ MachineNames names = {0};
        _cleanup_buffer_ Buffer body = BUFFER_INIT;
        _cleanup_census_ Census census = {0};
        JsonWriter json = json_writer(&body);

        (void)path;
        if (registry_add_names(api->registry, &names) < 0 || registry_take_census(api->registry, &census) < 0) {
                fleet_fail(request, 500, "out of memory");
                return;
        }
        json_begin_object(&json);
        json_field_u64(&json, "machines", census.length);
        json_field_object(&json, "names");
        for (size_t i = 0; i < names.ids.length; i++)
                json_field_string(&json, names.ids.items[i], names.names.items[i]);
        json_end_object(&json);
        json_end_object(&json);
        fleet_respond_json(request, &body);
}
