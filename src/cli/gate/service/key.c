/*
 * Asks the cluster for a key, and answers sshd. It talks to fleet itself, so a stranger who tries keys never reaches the
 * gate's socket.
 */
#include "app/deploy/keys.h"
#include "cli/gate/service/gate.h"
#include "cli/gate/service/jail.h"
#include "cli/verb.h"

#define PATIENCE (3 * USEC_PER_SEC) /* longer than an election */

int gate_load_key(const char *id, DeployKey *key, Error *error) {
        _cleanup_fleet_client_ FleetClient fleet = {0};
        int r = fleet_client_init(&fleet);

        if (r < 0)
                return error_set(error, r, "out of memory");
        fleet.request_timeout = PATIENCE;
        r = fleet_client_connect(&fleet, error);
        if (r < 0)
                return r;
        r = deploy_key_load(&fleet, id, key, error);
        return r < 0 && r != -ENOKEY ? error_prefix(error, r, "this machine cannot confirm the key") : r;
}

int gate_admit(const char *type, const char *encoded) {
        _cleanup_free_ char *line = str_printf("%s %s", type, encoded);
        _cleanup_deploy_key_ DeployKey offered = {0}, key = {0};
        Error error = {.text = "out of memory"};
        JailUser user;
        int r;

        if (!line || jail_find_user(&user, &error) < 0 || jail_become(&user, JAIL_WITH_FLEET, &error) < 0)
                return cli_fail(GATE_PROGRAM, "%s", error.text);
        if (deploy_key_set_public(&offered, slice_from(line), NULL) < 0)
                return CLI_OK;
        r = gate_load_key(offered.id, &key, &error);
        if (r < 0)
                return r == -ENOKEY ? CLI_OK : cli_fail(GATE_PROGRAM, "%s", error.text);
        printf("restrict,command=\"%s\" %s\n", key.id, key.public_key);
        return cli_end(CLI_OK);
}
