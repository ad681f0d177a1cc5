/* The census of volumes is the list of all machines that belong to the cluster, so the names come from there. */
#include "fleet/registry/names.h"

#include <errno.h>

#include "fleet/registry/volumes.h"

int registry_add_names(const Registry *registry, MachineNames *names) {
        _cleanup_census_ Census census = {0};

        if (registry_take_census(registry, &census) < 0)
                return -ENOMEM;
        for (size_t i = 0; i < census.length; i++)
                if (machine_names_add(names, census.entries[i].id, census.entries[i].hostname) < 0)
                        return -ENOMEM;
        return 0;
}
