/* volumes: all of them with their verdicts; waiting: the units that they hold up. See docs/formats/fleet-volumes.md. */
#include <errno.h>

#include "fleet/api/copies.h"
#include "fleet/api/recovery.h"
#include "fleet/api/volume-waits.h"
#include "fleet/pair/plan/outlook.h"
#include "fleet/registry/illness.h"
#include "fleet/registry/same-data.h"
#include "fleet/volume/describe.h"

static void write_text(JsonWriter *json, const char *key, Buffer *text) {
        if (buffer_failed(text) < 0)
                json->buffer->failure = buffer_failed(text);
        json_field_string(json, key, buffer_string(text) ?: "");
        buffer_clear(text);
}

/* How many units this one needs, directly or through others. */
static int count_needs(const Picture *picture, const char *name, size_t *ret) {
        _cleanup_string_list_ StringList found = {0};

        if (string_list_add(&found, name) < 0)
                return -ENOMEM;
        for (size_t i = 0; i < found.length; i++) {
                const PictureUnit *unit = picture_unit(picture, found.items[i]);

                for (size_t k = 0; unit && k < unit->requirements->n_needs; k++) {
                        const char *needed = unit->requirements->needs[k].unit;

                        if (!string_list_contains(&found, needed) && string_list_add(&found, needed) < 0)
                                return -ENOMEM;
                }
        }
        *ret = found.length - 1;
        return 0;
}

/* A service has more needs than each service that it needs, so this orders the recoveries. */
static int write_fewest_needs(JsonWriter *json, const Picture *picture, const StringList *users) {
        size_t fewest = users->length > 0 ? SIZE_MAX : 0;

        for (size_t i = 0; i < users->length; i++) {
                size_t count;

                if (count_needs(picture, users->items[i], &count) < 0)
                        return -ENOMEM;
                fewest = min_of(fewest, count);
        }
        json_field_u64(json, "fewestNeeds", fewest);
        return 0;
}

static int write_users(JsonWriter *json, const Picture *picture, const char *volume, VolumeVerdictKind kind) {
        _cleanup_string_list_ StringList users = {0};

        for (size_t i = 0; i < picture->with_volumes.length; i++) {
                const PictureUnit *unit = picture->with_volumes.items[i];

                if (string_list_contains(&unit->requirements->volumes, volume) &&
                    unit_name_split(slice_from(picture_unit_name(unit))).kind != UNIT_NAME_TEMPLATE &&
                    string_list_add(&users, picture_unit_name(unit)) < 0)
                        return -ENOMEM;
        }
        string_list_sort(&users);
        json_field_strings(json, "users", &users);
        return kind == VERDICT_READY ? 0 : write_fewest_needs(json, picture, &users);
}

static void write_data_on(JsonWriter *json, const VolumeCase *volume) {
        json_field_array(json, "dataOn");
        for (size_t i = 0; i < volume->n_witnesses; i++) {
                const VolumeWitness *witness = &volume->witnesses[i];

                if (!volume_finding_has_data(&witness->found))
                        continue;
                json_begin_object(json);
                json_field_string(json, "machine", witness->id);
                json_field_string(json, "hostname", witness->hostname);
                json_field_u64(json, "generation", witness->found.mark);
                json_end_object(json);
        }
        json_end_array(json);
}

/* Those that have answered, and have no file of it. */
static void write_empty_on(JsonWriter *json, const VolumeCase *volume) {
        json_field_array(json, "emptyOn");
        for (size_t i = 0; i < volume->n_witnesses; i++)
                if (volume_witness_is_heard(&volume->witnesses[i]) &&
                    volume->witnesses[i].found.content == VOLUME_EMPTY)
                        json_write_string(json, slice_from(volume->witnesses[i].id));
        json_end_array(json);
}

static int write_volume(JsonWriter *json, const Registry *registry, const Picture *picture, const char *name) {
        const RegistryVolume *known = registry_volume(registry, name);
        _cleanup_volume_case_ VolumeCase volume = {0};
        _cleanup_buffer_ Buffer text = BUFFER_INIT;
        const VolumeWitness *home;
        VolumeVerdictKind kind;

        if (registry_volume_case(registry, known, &volume) < 0 || replicas_amend_case(registry, picture, &volume) < 0)
                return -ENOMEM;
        kind = volume_judge(&volume).kind;
        home = volume_witness(&volume, known->record.machine);
        json_begin_object(json);
        json_field_string(json, "name", name);
        json_field_string(json, "machine", known->record.machine);
        json_field_string(json, "hostname", home ? home->hostname : "");
        json_field_bool(json, "present", home && home->status != WITNESS_AWAY);
        if (registry_volume_harm(registry, known) != VOLUME_UNHARMED)
                json_field_string(json, "harm", volume_harm_names[registry_volume_harm(registry, known)]);
        json_field_u64(json, "generation", known->record.generation);
        json_field_u64(json, "index", known->index);
        if (!str_equals(known->record.epoch, registry_epoch(registry)))
                json_field_bool(json, "earlierEpoch", true);
        if (*registry_epoch(registry))
                fleet_write_jobs(json, registry, picture, name);
        volume_describe(&volume, kind, &text);
        kind = mirror_amend_verdict(registry, name, kind, &text);
        json_field_string(json, "state", volume_verdict_word(kind));
        write_text(json, "why", &text);
        volume_describe_unheard(&volume, &text);
        write_text(json, "unasked", &text);
        write_data_on(json, &volume);
        write_empty_on(json, &volume);
        if (write_users(json, picture, name, kind) < 0 || fleet_write_copies(json, registry, picture, name) < 0)
                return -ENOMEM;
        json_end_object(json);
        return 0;
}

/* Those that new volumes wait for. */
static int write_absent(JsonWriter *json, const Registry *registry) {
        _cleanup_census_ Census census = {0};

        if (registry_take_census(registry, &census) < 0)
                return -ENOMEM;
        json_field_array(json, "away");
        for (size_t i = 0; i < census.length; i++) {
                const RegistryMachine *machine = registry_machine(registry, census.entries[i].id);

                if (machine && machine->present)
                        continue;
                json_begin_object(json);
                json_field_string(json, "id", census.entries[i].id);
                json_field_string(json, "hostname", census.entries[i].hostname);
                json_end_object(json);
        }
        json_end_array(json);
        json_field_bool(json, "othersUnknown", census.incomplete);
        return 0;
}

static int write_volumes(JsonWriter *json, const Registry *registry, const Picture *picture) {
        _cleanup_string_list_ StringList names = {0}, removed = {0};

        map_foreach (registry_volumes(registry), entry) {
                const RegistryVolume *volume = entry->value;

                if (string_list_add(volume_is_absent(&volume->record) ? &removed : &names, volume->name) < 0)
                        return -ENOMEM;
        }
        string_list_sort(&names);
        json_field_array(json, "volumes");
        for (size_t i = 0; i < names.length; i++)
                if (write_volume(json, registry, picture, names.items[i]) < 0)
                        return -ENOMEM;
        json_end_array(json);
        json_field_strings(json, "removed", &removed);
        json_field_string(json, "epoch", registry_epoch(registry));
        if (fleet_write_lone_copies(json, registry) < 0)
                return -ENOMEM;
        return write_absent(json, registry);
}

static int write_waits(JsonWriter *json, const Registry *registry, const Picture *picture) {
        json_field_array(json, "waiting");
        for (size_t i = 0; picture->with_volumes.length > 0 && i < picture->units.length; i++) {
                const PictureUnit *unit = picture->units.items[i];
                _cleanup_volume_wait_ VolumeWait wait = {0};
                int r = fleet_volume_wait(registry, picture, unit, &wait);
                const RegistryVolume *volume;

                if (r < 0)
                        return r;
                if (r == 0)
                        continue;
                volume = registry_volume(registry, wait.volume);
                json_begin_object(json);
                json_field_string(json, "unit", picture_unit_name(unit));
                json_field_string(json, "volume", wait.volume);
                json_field_string(json, "machine", volume ? volume->record.machine : "");
                json_field_string(json, "state", volume_verdict_word(wait.kind));
                json_field_bool(json, "needsDecision", volume_verdict_needs_person(wait.kind));
                json_field_string(json, "why", wait.why);
                json_end_object(json);
        }
        json_end_array(json);
        return 0;
}

static void respond_with(FleetApi *api, HttpRequest *request,
                         int (*write)(JsonWriter *json, const Registry *registry, const Picture *picture)) {
        const Picture *picture = api->picture(api->userdata);
        _cleanup_buffer_ Buffer body = BUFFER_INIT;
        JsonWriter json = json_writer(&body);

        json_begin_object(&json);
        if (!picture || write(&json, api->registry, picture) < 0) {
                fleet_fail(request, 500, "out of memory");
                return;
        }
        json_end_object(&json);
        fleet_respond_json(request, &body);
}

void fleet_volumes_handle(FleetApi *api, HttpRequest *request, const char *path) {
        (void)path;
        respond_with(api, request, write_volumes);
}

void fleet_waiting_handle(FleetApi *api, HttpRequest *request, const char *path) {
        (void)path;
        respond_with(api, request, write_waits);
}
