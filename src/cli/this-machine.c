#include "cli/this-machine.h"

#include <errno.h>
#include <unistd.h>

#include "cluster/absence.h"

int this_machine_store(StoreLink *ret, Error *error) {
        static const char socket[] = "/run/faering/store/client.sock";

        if (cluster_check_present(error) < 0)
                return -ENOENT;
        if (access(socket, W_OK) < 0)
                return error_set(error, -errno, "%s",
                                 errno == EACCES ? "only root and the group faering may change the cluster"
                                                 : "the store of this machine does not run: \"systemctl status "
                                                   "faering-store\" says why");
        return store_link_open(ret, "unix:///run/faering/store/client.sock", NULL, error);
}
