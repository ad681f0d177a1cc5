/* Takes the keys of pairs.h into the mirror, and writes them. */
#include "fleet/registry/pairs.h"

#include <errno.h>

#include "fleet/registry/internal.h"

typedef struct ToldReport {
        char *name;
        PairReport report;
} ToldReport;

static void pair_free(RegistryPair *pair) {
        if (!pair)
                return;
        free(pair->name);
        pair_record_deinit(&pair->record);
        free(pair);
}

static void told_report_free(ToldReport *told) {
        if (!told)
                return;
        free(told->name);
        free(told);
}

CLEANUP_DEFINE(RegistryPair, pair_free)
CLEANUP_DEFINE(ToldReport, told_report_free)

const Map *registry_pairs(const Registry *registry) {
        return &registry->pairs;
}

const RegistryPair *registry_pair_of(const Registry *registry, const char *volume) {
        map_foreach (&registry->pairs, entry) {
                const RegistryPair *pair = entry->value;

                if (string_list_contains(&pair->record.volumes, volume))
                        return pair;
        }
        return NULL;
}

const PairReport *registry_pair_report(const Registry *registry, const char *machine, const char *name) {
        const RegistryMachine *known = registry_machine(registry, machine);
        const ToldReport *told = known ? map_get(&known->pair_reports, slice_from(name)) : NULL;

        return told ? &told->report : NULL;
}

/* ---- the mirror. `value` NULL means that the key is gone ---- */

void mirror_clear_pair_reports(RegistryMachine *machine) {
        map_foreach (&machine->pair_reports, entry)
                told_report_free(entry->value);
        map_deinit(&machine->pair_reports);
}

void mirror_clear_pairs(Registry *registry) {
        map_foreach (&registry->pairs, entry)
                pair_free(entry->value);
        map_deinit(&registry->pairs);
}

static int take_record(Registry *registry, const char *name, const char *value, uint64_t index) {
        _cleanup_(pair_freep) RegistryPair *pair = NULL;

        pair_free(map_remove(&registry->pairs, slice_from(name)));
        if (!value || !pair_name_is_valid(name))
                return 0;
        pair = calloc(1, sizeof(*pair));
        if (!pair)
                return -ENOMEM;
        *pair = (RegistryPair){.name = strdup(name), .index = index};
        if (!pair->name || pair_record_read(value, &pair->record) < 0 ||
            map_put(&registry->pairs, slice_from(pair->name), pair, NULL) < 0)
                return -ENOMEM;
        pair = NULL; /* the map has it */
        return 0;
}

static int take_report(RegistryMachine *machine, const char *name, const char *value) {
        _cleanup_(told_report_freep) ToldReport *told = NULL;
        PairReport report;

        told_report_free(map_remove(&machine->pair_reports, slice_from(name)));
        if (!value || pair_report_read(value, &report) < 0) /* its machine writes it again */
                return 0;
        told = calloc(1, sizeof(*told));
        if (!told)
                return -ENOMEM;
        *told = (ToldReport){strdup(name), report};
        if (!told->name || map_put(&machine->pair_reports, slice_from(told->name), told, NULL) < 0)
                return -ENOMEM;
        told = NULL; /* the map has it */
        return 0;
}

static int take_machine_key(Registry *registry, char *const *parts, size_t length, const char *value, bool quiet) {
        RegistryMachine *machine = registry_machine(registry, parts[1]);

        if (!machine || (length < 4 && (value || machine->pair_reports.length == 0)))
                return 0;
        if (length < 4)
                mirror_clear_pair_reports(machine);
        else if (take_report(machine, parts[3], value) < 0)
                return -ENOMEM;
        mirror_tell(registry, quiet, REGISTRY_REPORT, parts[1]);
        return 0;
}

int mirror_pair_key(Registry *registry, char *const *parts, size_t length, const char *value, uint64_t index,
                    bool quiet) {
        if (length >= 2 && length <= 4 && str_equals(parts[0], "machines") &&
            (length == 2 || str_equals(parts[2], PAIR_REPORTS_KEY)))
                return take_machine_key(registry, parts, length, value, quiet);
        if (length == 0 || length > 2 || !str_equals(parts[0], PAIR_KEY))
                return 0;
        if (length == 1)
                mirror_clear_pairs(registry);
        else if (take_record(registry, parts[1], value, index) < 0)
                return -ENOMEM;
        registry->volume_changes++;
        mirror_tell(registry, quiet, REGISTRY_VOLUME, NULL);
        return 0;
}

/* ---- writes ---- */

int registry_swap_pair(Registry *registry, const RegistryPair *pair, const PairRecord *next, RegistryDone done,
                       void *userdata) {
        _cleanup_buffer_ Buffer value = BUFFER_INIT;

        if (pair_record_write(next, &value) < 0 || !buffer_string(&value))
                return -ENOMEM;
        return registry_write_key(
                registry, str_printf("%s" PAIR_KEY "/%s", registry->prefix, pair->name),
                (StoreRequest){.verb = STORE_SET, .value = buffer_string(&value), .prev_index = pair->index}, done,
                userdata);
}

int registry_put_pair_report(Registry *registry, const char *machine, const char *name, const PairReport *report,
                             RegistryDone done, void *userdata) {
        _cleanup_buffer_ Buffer value = BUFFER_INIT;

        if (pair_report_write(report, &value) < 0 || !buffer_string(&value))
                return -ENOMEM;
        return registry_write_key(registry,
                                  str_printf("%smachines/%s/" PAIR_REPORTS_KEY "/%s", registry->prefix, machine, name),
                                  (StoreRequest){.verb = STORE_SET, .value = buffer_string(&value)}, done, userdata);
}
