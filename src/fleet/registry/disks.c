/* Mirrors and writes the marks of machines whose disk is nearly full. */
#include "fleet/registry/disks.h"

#include <errno.h>

#include "fleet/registry/internal.h"

enum { WHY_MAX = 512 };

int mirror_disk_full(Registry *registry, const char *id, const char *value, bool quiet) {
        const RegistryMachine *machine = registry_machine(registry, id);
        char *why;

        free(map_remove(&registry->full_disks, slice_from(id)));
        if (!machine || !value)
                return 0;
        why = strndup(value, WHY_MAX);
        if (!why || map_put(&registry->full_disks, slice_from(machine->id), why, NULL) < 0) {
                free(why);
                return -ENOMEM;
        }
        mirror_tell(registry, quiet, REGISTRY_MACHINE, id);
        return 0;
}

void mirror_clear_disks(Registry *registry) {
        map_foreach (&registry->full_disks, entry)
                free(entry->value);
        map_deinit(&registry->full_disks);
}

const char *registry_disk_full(const Registry *registry, const char *machine) {
        const RegistryMachine *known = registry_machine(registry, machine);

        /* A machine that fell back to an older release would never remove its key. */
        if (!known || !known->record.applications)
                return NULL;
        return map_get(&registry->full_disks, slice_from(machine));
}

int registry_set_disk_full(Registry *registry, const char *machine, const char *why, RegistryDone done,
                           void *userdata) {
        const StoreRequest request = {.verb = why ? STORE_SET : STORE_DELETE, .value = why};

        return registry_write_key(registry, str_printf("%smachines/%s/" REGISTRY_DISK_KEY, registry->prefix, machine),
                                  request, done, userdata);
}
