/* Takes the keys of volumes.h into the mirror. These are compared and swapped, so each is kept with its last index. */
#include <errno.h>

#include "base/fleet-keys.h"
#include "fleet/registry/internal.h"
#include "fleet/registry/volumes.h"

static void volume_free(RegistryVolume *volume) {
        if (!volume)
                return;
        free(volume->name);
        volume_record_deinit(&volume->record);
        free(volume);
}

static void report_free(RegistryReport *report) {
        if (!report)
                return;
        free(report->name);
        volume_report_deinit(&report->report);
        free(report);
}

CLEANUP_DEFINE(RegistryVolume, volume_free)
CLEANUP_DEFINE(RegistryReport, report_free)

void mirror_clear_reports(RegistryMachine *machine) {
        map_foreach (&machine->reports, entry)
                report_free(entry->value);
        map_deinit(&machine->reports);
}

static void clear_records(Registry *registry) {
        map_foreach (&registry->volumes, entry)
                volume_free(entry->value);
        map_deinit(&registry->volumes);
}

void mirror_clear_volumes(Registry *registry) {
        clear_records(registry);
        census_deinit(&registry->census);
        registry->census_index = 0;
        free(take_ptr(registry->epoch));
        registry->volume_changes++;
}

/* In all of these, `value` NULL means that the key is gone. */

static int take_record(Registry *registry, const char *name, const char *value, uint64_t index) {
        _cleanup_(volume_freep) RegistryVolume *volume = NULL;

        volume_free(map_remove(&registry->volumes, slice_from(name)));
        if (!value)
                return 0;
        volume = calloc(1, sizeof(*volume));
        if (!volume)
                return -ENOMEM;
        *volume = (RegistryVolume){.name = strdup(name), .index = index};
        if (!volume->name || volume_record_read(value, &volume->record) < 0 ||
            map_put(&registry->volumes, slice_from(volume->name), volume, NULL) < 0)
                return -ENOMEM;
        volume = NULL; /* the map has it */
        return 0;
}

static int take_report(RegistryMachine *machine, const char *name, const char *value, uint64_t index) {
        _cleanup_(report_freep) RegistryReport *report = NULL;
        int r;

        report_free(map_remove(&machine->reports, slice_from(name)));
        if (!value)
                return 0;
        report = calloc(1, sizeof(*report));
        if (!report)
                return -ENOMEM;
        *report = (RegistryReport){.name = strdup(name), .index = index};
        r = volume_report_read(value, &report->report);
        if (r < 0)
                return r == -EBADMSG ? 0 : r; /* the machine has not answered, and its agent writes it again */
        if (!report->name || map_put(&machine->reports, slice_from(report->name), report, NULL) < 0)
                return -ENOMEM;
        report = NULL; /* the map has it */
        return 0;
}

static int take_census(Registry *registry, const char *value, uint64_t index) {
        int r;

        census_deinit(&registry->census);
        registry->census_index = value ? index : 0;
        r = value ? census_read(value, &registry->census) : 0;
        registry->census.incomplete = registry->census.incomplete || r < 0;
        return r == -ENOMEM ? r : 0;
}

static int take_epoch(Registry *registry, const char *value) {
        free(registry->epoch);
        registry->epoch = value ? strdup(value) : NULL;
        return value && !registry->epoch ? -ENOMEM : 0;
}

static int tell(Registry *registry, int r, bool quiet, RegistryChange change, const char *subject) {
        registry->volume_changes++;
        if (r >= 0)
                mirror_tell(registry, quiet, change, subject);
        return r;
}

/* Below machines/ID. `key` NULL: the directory of reports, or one above it, is gone. */
static int take_machine_key(Registry *registry, const char *id, const char *key, const char *value, uint64_t index,
                            bool quiet) {
        RegistryMachine *machine = value ? mirror_list_machine(registry, id) : registry_machine(registry, id);
        _cleanup_free_ char *name = key ? volume_name_from_key(key) : NULL;

        if (!machine)
                return value ? -ENOMEM : 0;
        if (key)
                return tell(registry, name ? take_report(machine, name, value, index) : -ENOMEM, quiet, REGISTRY_REPORT,
                            id);
        mirror_clear_reports(machine);
        return tell(registry, 0, quiet, REGISTRY_REPORT, id);
}

int mirror_volume_key(Registry *registry, char *const *parts, size_t length, const char *value, uint64_t index,
                      bool quiet) {
        _cleanup_free_ char *name = NULL;

        if (length == 1 && str_equals(parts[0], FLEET_REWOUND_KEY))
                return tell(registry, take_epoch(registry, value), quiet, REGISTRY_VOLUME, NULL);
        if (length == 1 && str_equals(parts[0], REGISTRY_CENSUS_KEY))
                return tell(registry, take_census(registry, value, index), quiet, REGISTRY_REPORT, NULL);
        if (length >= 2 && str_equals(parts[0], "machines") && (length == 2 || str_equals(parts[2], "volumes")) &&
            (length == 4 || (length < 4 && !value)))
                return take_machine_key(registry, parts[1], length == 4 ? parts[3] : NULL, value, index, quiet);
        if (length == 0 || length > 2 || !str_equals(parts[0], FLEET_VOLUMES_KEY))
                return 0;
        if (length == 1) {
                clear_records(registry);
                return tell(registry, 0, quiet, REGISTRY_VOLUME, NULL);
        }
        name = volume_name_from_key(parts[1]);
        if (name && volume_name_check(name, NULL) < 0) /* agents use it as a path, and no unit can have it */
                return 0;
        return tell(registry, name ? take_record(registry, name, value, index) : -ENOMEM, quiet, REGISTRY_VOLUME, name);
}
