/* Mirrors and writes the machines' findings, and lists the paths that they are about. */
#include "fleet/registry/paths.h"

#include <errno.h>

#include "fleet/registry/cluster.h"
#include "fleet/registry/internal.h"

int mirror_paths(Registry *registry, const char *id, const char *value, bool quiet) {
        RegistryMachine *machine = registry_machine(registry, id);
        json_auto_t *report = json_loads(value, 0, NULL);

        if (!machine)
                return 0;
        path_findings_deinit(&machine->paths);
        if (path_findings_read(&machine->paths, report) < 0)
                return -ENOMEM;
        mirror_tell(registry, quiet, REGISTRY_MACHINE, id);
        return 0;
}

const PathFindings *registry_paths(const Registry *registry, const char *machine) {
        static const PathFindings none;
        const RegistryMachine *known = registry_machine(registry, machine);

        return known ? &known->paths : &none;
}

bool registry_text_has_paths(const RegistryUnit *unit) {
        return unit->shared && unit->shared->has_keys && strstr(unit->text, "NeedsPath");
}

int registry_needed_paths(const Registry *registry, StringList *paths) {
        map_foreach (registry_units(registry), entry) {
                _cleanup_unit_requirements_ UnitRequirements asks = {0};

                if (registry_text_has_paths(entry->value) && cluster_read_requirements(entry->value, &asks) == -ENOMEM)
                        return -ENOMEM;
                for (size_t i = 0; i < asks.paths.length; i++)
                        if (!string_list_contains(paths, asks.paths.items[i]) &&
                            string_list_add(paths, asks.paths.items[i]) < 0)
                                return -ENOMEM;
        }
        return 0;
}

int registry_put_paths(Registry *registry, const char *machine, const PathFindings *findings, RegistryDone done,
                       void *userdata) {
        json_auto_t *report = path_findings_write(findings);
        _cleanup_free_ char *value = json_dumps(report, JSON_COMPACT);
        const StoreRequest set = {.verb = STORE_SET, .value = value}, removal = {.verb = STORE_DELETE};

        if (!value)
                return -ENOMEM;
        return registry_write_key(registry, str_printf("%smachines/%s/" REGISTRY_PATHS_KEY, registry->prefix, machine),
                                  findings->paths.length > 0 ? set : removal, done, userdata);
}
