/* The names come from the cluster's list of machines, which also has those that are off, and then from fleet. */
#include "client/fleet/names.h"

#include "base/json.h"
#include "client/context/saved.h"

#define NAMES_TIMEOUT (2 * USEC_PER_SEC)

static MachineNames names;
static size_t count; /* of the machines that belong to the cluster */
static bool is_loaded;

const MachineNames *fleet_names(void) {
        return &names;
}

bool fleet_has_one_machine(void) {
        return count == 1;
}

void fleet_names_forget(void) {
        count = 0;
        machine_names_deinit(&names);
        names = (MachineNames){0};
        is_loaded = false;
}

static bool has_new_machine(const json_t *machines) {
        const json_t *machine;
        size_t i;

        json_array_foreach (machines, i, machine)
                if (!string_list_contains(&names.ids, json_text(machine, "id")))
                        return true;
        return false;
}

static void add_from_roster(void) {
        _cleanup_(system_freep) System *system = system_new(&(SystemConfig){0});
        _cleanup_roster_ Roster own = {0};
        Context *context = NULL;

        if (context_selected(&context, NULL) < 0 || (!context && (!system || roster_load(system, &own, NULL) < 0)))
                return;
        roster_foreach (machine, context ? &context->roster : &own)
                (void)machine_names_add(&names, machine->id, machine->name);
}

/* A failure is not told: the command goes on with IDs, as it does with a daemon that does not know the route. */
void fleet_names_load(FleetClient *client, const json_t *machines) {
        _cleanup_json_answer_ JsonAnswer answer = {0};
        const char *id;
        json_t *name;

        if (client->is_fleetctl || (is_loaded && !has_new_machine(machines)))
                return;
        fleet_names_forget();
        is_loaded = true;
        add_from_roster();
        (void)fleet_client_get(client, "/faering/v1/names", NULL, NAMES_TIMEOUT, &answer, NULL);
        json_object_foreach (json_object_get(answer.json, "names"), id, name)
                (void)machine_names_add(&names, id, json_as_text(name));
        count = json_amount(answer.json, "machines") ?: names.ids.length;
}

static bool is_sentence(const char *key) {
        return slice_find_word(slice_from("cannotRun copyProblem message problem reason remedy summary why whyThere"),
                               ' ', slice_from(key)) >= 0;
}

// NOLINTNEXTLINE(misc-no-recursion): the parser has limited the depth
void fleet_names_apply(json_t *answer) {
        const char *key;
        json_t *value;
        size_t i;

        if (names.ids.length == 0)
                return;
        json_array_foreach (answer, i, value)
                fleet_names_apply(value);
        json_object_foreach (answer, key, value) {
                _cleanup_free_ char *text = json_is_string(value) && is_sentence(key)
                                                    ? machine_names_apply(&names, json_string_value(value))
                                                    : NULL;

                if (text)
                        (void)json_string_set(value, text);
                else
                        fleet_names_apply(value);
        }
}

char *fleet_names_format(const char *format, va_list args) {
        _cleanup_buffer_ Buffer text = BUFFER_INIT;

        (void)buffer_vprintf(&text, format, args);
        return buffer_string(&text) ? machine_names_apply(&names, buffer_string(&text)) : NULL;
}
