/* A cluster that a cloud-config or a person has set up has no certificate, so any trace of a store or of fleet counts. */
#include "cluster/absence.h"

#include <errno.h>
#include <unistd.h>

#include "cluster/rules/paths.h"

#define ENABLED "/etc/systemd/system/multi-user.target.wants/"

bool cluster_is_absent(void) {
        static const char *const traces[] = {
                MACHINE_CERTIFICATE,        MACHINE_UNFINISHED,         MACHINE_STORE_DATA,   MACHINE_FLEET_SETTINGS,
                ENABLED MACHINE_STORE_UNIT, ENABLED MACHINE_FLEET_UNIT, "/run/faering/store", "/run/faering/fleet.sock",
        };

        for (size_t i = 0; i < ARRAY_SIZE(traces); i++)
                if (access(traces[i], F_OK) == 0 || errno != ENOENT)
                        return false;
        return true;
}

int cluster_check_present(Error *error) {
        return cluster_is_absent() ? error_set(error, -ENOENT, "this " NO_CLUSTER_WORDS) : 0;
}
