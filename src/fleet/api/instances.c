/* instances: all that is known of many units in one answer, for those who follow an application. */

#include <errno.h>

#include "fleet/api/volume-waits.h"
#include "fleet/registry/cluster.h"
#include "fleet/registry/host-names.h"
#include "fleet/registry/roll.h"
#include "fleet/registry/runs.h"
#include "fleet/schedule/global.h"
#include "net/url.h"

static void write_state(JsonWriter *json, const RegistryState *state) {
        const StateRecord *record = state ? &state->record : &(const StateRecord){0};

        json_field_string(json, "stateHash", record->hash ?: "");
        json_field_bool(json, "launched", record->launched);
        json_field_string(json, "load", record->load ?: "");
        json_field_string(json, "active", record->active ?: "");
        json_field_string(json, "sub", record->sub ?: "");
        json_field_string(json, "why", record->text ?: "");
        json_field_string(json, "health", record->health ?: "");
        json_field_string(json, "healthText", record->health_text ?: "");
        json_field_string(json, "progress", record->progress ?: "");
        json_field_string(json, "ended", record->ended ?: "");
        json_field_u64(json, "retries", record->retries);
        json_field_u64(json, "restarts", record->restarts);
        json_field_bool(json, "crashing", record->is_crashing);
        json_field_bool(json, "cutOff", record->was_cut_off);
        json_field_u64(json, "since", record->since);
        json_field_bool(json, "interrupted", record->interrupted);
        json_field_bool(json, "young", record->young);
        json_field_u64(json, "closedPort", record->closed_port);
        if (record->spares_runs)
                json_field_bool(json, "sparesRuns", true);
        if (record->triggered > 0)
                json_field_u64(json, "triggered", record->triggered);
        if (record->memory_kills > 0) {
                json_field_u64(json, "memoryKills", record->memory_kills);
                json_field_u64(json, "memoryKilled", record->memory_killed);
        }
        if (record->role_weight > 0) {
                json_field_string(json, "roles", record->roles);
                json_field_u64(json, "roleWeight", record->role_weight);
        }
}

static int write_wait(JsonWriter *json, const Registry *registry, const Picture *picture, const PictureUnit *unit) {
        bool wanted = unit && unit->desired != UNIT_INACTIVE && !unit->requirements->global, hopeless = false;
        _cleanup_volume_wait_ VolumeWait wait = {0};
        _cleanup_buffer_ Buffer why = BUFFER_INIT;

        if (wanted && fleet_volume_wait(registry, picture, unit, &wait) < 0)
                return -ENOMEM;
        if (wanted && !unit->target) {
                Decision decision = schedule_decide(picture, unit);

                hopeless = cluster_is_hopeless(registry, picture, unit, &decision);
                if (!decision.machine)
                        (void)schedule_describe(&decision, &why);
        } else if (wanted && !unit->target->present) {
                (void)buffer_printf(&why, "machine %s is away", unit->target->id);
        }
        json_field_string(json, "waiting", wait.why ?: buffer_string(&why) ?: "");
        json_field_bool(json, "needsDecision", wait.why && volume_verdict_needs_person(wait.kind));
        json_field_bool(json, "unplaceable", hopeless);
        return buffer_failed(&why);
}

/* An inactive unit loses its machine at once, but that machine still has to stop and unload it. NULL: none has it. */
static const RegistryState *find_lingering_state(const Registry *registry, const RegistryUnit *unit) {
        if (unit->desired != UNIT_INACTIVE)
                return NULL;
        map_foreach (registry_machines(registry), entry) {
                const RegistryMachine *machine = entry->value;
                const RegistryState *state = registry_live_state(registry, machine->id, unit);

                if (state)
                        return state;
        }
        return NULL;
}

/* The unit as it is on the machine `id`, which may be NULL. */
static void write_on_machine(JsonWriter *json, const Registry *registry, const RegistryUnit *unit, const char *id) {
        const RegistryMachine *machine = id ? registry_machine(registry, id) : NULL;
        const RegistryState *state =
                id ? registry_live_state(registry, id, unit) : find_lingering_state(registry, unit);

        json_field_string(json, "name", unit->name);
        json_field_string(json, "hash", id ? registry_unit_hash_on(registry, unit, id) : unit->hash);
        json_field_string(json, "desired", unit_state_to_string(unit->desired));
        json_field_string(json, "machine", id ?: "");
        json_field_string(json, "hostname", machine ? registry_hostname(registry, machine) : "");
        json_field_string(json, "containerHost", registry_host_name(registry, unit->name).text);
        json_field_string(json, "address", machine ? machine->record.address ?: "" : "");
        json_field_bool(json, "present", machine && machine->present);
        write_state(json, state);
        json_field_bool(json, "restartable", !state || state->record.round > 0);
        json_field_bool(json, "restarting",
                        state && state->record.round > 0 &&
                                state->record.round != registry_done(registry, unit->name)->round + 1);
        json_field_bool(json, "done", registry_is_done(registry, unit));
        json_field_strings(json, "finishedHashes", &registry_done(registry, unit->name)->hashes);
}

/* A global unit has a row for each machine that is to run it. An inactive one has those that have not let go of it yet. */
static int write_places(JsonWriter *json, const Registry *registry, const Picture *picture, const RegistryUnit *unit) {
        const PictureUnit *pictured = picture_unit(picture, unit->name);
        const RegistryRoll *roll = registry_roll(registry, unit->name);
        size_t count;
        _cleanup_free_ const RegistryMachine **machines = fleet_sorted_machines(registry, &count);

        if (!machines)
                return -ENOMEM;
        json_field_array(json, "places");
        for (size_t i = 0; i < count; i++) {
                const PictureMachine *machine = picture_machine(picture, machines[i]->id);
                _cleanup_buffer_ Buffer why = BUFFER_INIT;
                const GlobalPlace place = machine ? schedule_global_place(pictured, machine, &why) : GLOBAL_UNWANTED;
                const bool lingers =
                        unit->desired == UNIT_INACTIVE && registry_live_state(registry, machines[i]->id, unit);

                if (place != GLOBAL_RUNS && place != GLOBAL_BLOCKED && !lingers)
                        continue;
                json_begin_object(json);
                write_on_machine(json, registry, unit, machines[i]->id);
                json_field_string(json, "waiting", buffer_string(&why) ?: "");
                json_field_bool(json, "unplaceable", place == GLOBAL_BLOCKED);
                json_end_object(json);
        }
        json_end_array(json);
        json_field_string(json, "rollingTo",
                          roll && !roll->record.done && registry_roll_holds(roll, unit) ? roll->record.to : "");
        return 0;
}

static int write_instance(JsonWriter *json, const Registry *registry, const Picture *picture, const RegistryUnit *unit,
                          bool with_text) {
        const PictureUnit *pictured = picture_unit(picture, unit->name);
        const TrialRecord *trial = registry_trial(registry, unit->name);

        json_begin_object(json);
        write_on_machine(json, registry, unit, unit->machine);
        if (with_text)
                json_field_string(json, "text", unit->text);
        if (write_wait(json, registry, picture, pictured) < 0 ||
            (pictured && pictured->requirements->global && write_places(json, registry, picture, unit) < 0))
                return -ENOMEM;
        if (trial) {
                json_key(json, "trial");
                fleet_write_trial(json, trial);
        }
        json_end_object(json);
        return 0;
}

int fleet_write_instances(const Registry *registry, const Picture *picture, uint64_t changes, const char *prefix,
                          bool with_text, Buffer *body) {
        _cleanup_string_list_ StringList names = {0};
        JsonWriter json = json_writer(body);

        if (!picture)
                return -ENOMEM;
        map_foreach (registry_units(registry), entry) {
                const RegistryUnit *unit = entry->value;

                if (registry_unit_is_complete(unit) && str_starts_with(unit->name, prefix) &&
                    string_list_add(&names, unit->name) < 0)
                        return -ENOMEM;
        }
        string_list_sort(&names);
        json_begin_object(&json);
        json_field_u64(&json, "changes", changes);
        json_field_array(&json, "units");
        for (size_t i = 0; i < names.length; i++)
                if (write_instance(&json, registry, picture, registry_unit(registry, names.items[i]), with_text) < 0)
                        return -ENOMEM;
        json_end_array(&json);
        json_end_object(&json);
        return 0;
}

void fleet_instances_handle(FleetApi *api, HttpRequest *request, const char *path) {
        _cleanup_buffer_ Buffer body = BUFFER_INIT, prefix = BUFFER_INIT, text = BUFFER_INIT;
        bool with_text = false;

        (void)path;
        if (url_query_get(http_request_query(request), "prefix", &prefix) < 0 ||
            (url_query_get(http_request_query(request), "text", &text) > 0 &&
             str_parse_bool(buffer_slice(&text), &with_text) < 0))
                fleet_fail(request, 400, "prefix must be percent-encoded, and text must be true or false");
        else if (fleet_write_instances(api->registry, api->picture(api->userdata), api->changes,
                                       buffer_string(&prefix) ?: "", with_text, &body) < 0)
                fleet_fail(request, 500, "out of memory");
        else
                fleet_respond_json(request, &body);
}
