/* Works on the secrets directly, with fleet's own file of keys; see files-key.h. */
#include "cli/cluster/files-key.h"

#include <errno.h>

#include "cli/this-machine.h"
#include "cluster/rules/paths.h"
#include "fleet/secrets/store.h"

void files_key_keep(void) {
        _cleanup_secret_store_ SecretStore secrets = {.state_dir = MACHINE_FLEET_DATA, .ca_file = MACHINE_AUTHORITY};

        /* A store that does not run has told fleet all that it had. */
        if (access(MACHINE_AUTHORITY_KEY, R_OK) == 0 && this_machine_store(&secrets.store, NULL) >= 0)
                (void)secret_store_learn_keys(&secrets, NULL);
}

int files_key_replace(Error *error) {
        _cleanup_secret_store_ SecretStore secrets = {.state_dir = MACHINE_FLEET_DATA, .ca_file = MACHINE_AUTHORITY};
        int r = this_machine_store(&secrets.store, error);

        if (r < 0)
                return r;
        if (secret_store_learn_keys(&secrets, NULL) ==
            -ENOENT) /* this needs no leader, which the cluster may just be electing */
                return 0;
        r = secret_store_settle_keys(&secrets, KEYS_EXISTING, error);
        r = r < 0 ? r : secret_store_finish_replacing(&secrets, error);
        return r < 0 ? error_prefix(error, r,
                                    "all is done but the new key for the sealed files; \"faering files replace-key\" "
                                    "makes it")
                     : 0;
}
