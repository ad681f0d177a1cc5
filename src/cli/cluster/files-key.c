/* Works on the vault directly, with fleet's own file of keys; see files-key.h. */
#include "cli/cluster/files-key.h"

#include <errno.h>

#include "cli/cluster/this-machine.h"
#include "cluster/rules/paths.h"
#include "fleet/files/vault.h"

void files_key_keep(void) {
        _cleanup_vault_ Vault vault = {.state_dir = MACHINE_FLEET_DATA, .ca_file = MACHINE_AUTHORITY};

        /* A store that does not run has told fleet all that it had. */
        if (access(MACHINE_AUTHORITY_KEY, R_OK) == 0 && this_machine_store(&vault.store, NULL) >= 0)
                (void)vault_learn_keys(&vault, NULL);
}

int files_key_replace(Error *error) {
        _cleanup_vault_ Vault vault = {.state_dir = MACHINE_FLEET_DATA, .ca_file = MACHINE_AUTHORITY};
        int r = this_machine_store(&vault.store, error);

        if (r < 0)
                return r;
        if (vault_learn_keys(&vault, NULL) ==
            -ENOENT) /* this needs no leader, which the cluster may just be electing */
                return 0;
        r = vault_settle_keys(&vault, KEYS_EXISTING, error);
        r = r < 0 ? r : vault_finish_replacing(&vault, error);
        return r < 0 ? error_prefix(error, r,
                                    "all is done but the new key for the sealed files; \"faering files replace-key\" "
                                    "makes it")
                     : 0;
}
