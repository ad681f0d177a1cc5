/* The census of volumes lists the machines that belong to the cluster. The events remember those that have left it. */
#include "fleet/registry/names.h"

#include <errno.h>

#include "fleet/registry/recorder.h"
#include "fleet/registry/volumes.h"

int registry_add_names(const Registry *registry, MachineNames *names) {
        _cleanup_census_ Census census = {0};

        if (registry_take_census(registry, &census) < 0)
                return -ENOMEM;
        for (size_t i = 0; i < census.length; i++)
                if (machine_names_add(names, census.entries[i].id, census.entries[i].hostname) < 0)
                        return -ENOMEM;
        map_foreach (&recorder_chronicle(registry)->latest, entry) {
                const ChronicleBatch *batch = entry->value;

                /* a machine that has taken over the name keeps it */
                if (batch->hostname && !string_list_contains(&names->names, batch->hostname) &&
                    machine_names_add(names, batch->machine, batch->hostname) < 0)
                        return -ENOMEM;
        }
        return 0;
}
