/* The following side of a conversion: one machine gets its certificate, and restarts its store when it is its turn. */
#include "cluster/rules/conversion.h"

#include <errno.h>

#include "base/secret.h"
#include "cluster/rules/keys.h"
#include "cluster/rules/machine.h"

void conversion_follower_deinit(ConversionFollower *follower) {
        buffer_deinit(&follower->request);
        secret_deinit(&follower->key);
}

/* The member that this machine is: by its address, as its name may be none that a certificate can have. 0: it is none. */
static int identify(System *system, Identity *ret, Error *error) {
        _cleanup_roster_ Roster roster = {0};
        int r = roster_read(system, STORE_HERE, READ_LOCAL, &roster, error);

        if (r < 0)
                return r;
        roster_foreach (machine, &roster) {
                if (machine->role != MACHINE_VOTER || !system_has_address(system, machine->address))
                        continue;
                r = machine_identify(system, &(Newcomer){.address = machine->address}, NULL, ret, error);
                return r < 0 ? r : 1;
        }
        return 0;
}

static int remove_certificates(System *system, Error *error) {
        int r = settings_drop_certificates(system, error);

        if (r < 0)
                return r;
        r = system_remove(system, MACHINE_CERTIFICATE, error);
        return r < 0 ? r : system_remove(system, MACHINE_FOLDER, error);
}

/* Settings name only files that are whole, so the store can start after an interruption at any point. */
static int write_certificates(System *system, const Keys *board, const Identity *identity, const char *key,
                              Error *error) {
        _cleanup_secret_ Buffer authority_key = BUFFER_INIT;
        MachineSetup setup = {.trusted = keys_value(board, CONVERSION_KEY, "authority"),
                              .certificate = keys_value(board, CONVERSION_KEY "/certificates", identity->address),
                              .key = key};
        int r = authority_unseal(slice_from(setup.certificate), slice_from(key),
                                 slice_from(keys_value(board, CONVERSION_KEY "/keys", identity->address)),
                                 &authority_key, error);

        if (r < 0)
                return r;
        setup.authority_key = text_of(&authority_key);
        r = remove_certificates(system, error);
        return r < 0 ? r : machine_write(system, &setup, error);
}

/* An earlier attempt may have got this far here. Others may already speak TLS to that certificate, so it stays. */
static int take_certificate(System *system, const Keys *board, const Identity *identity, const char *key,
                            Error *error) {
        _cleanup_self_ Self self = {0};
        const bool has_one = self_read(system, &self, NULL) >= 0 &&
                             authority_trusts(slice_from(keys_value(board, CONVERSION_KEY, "authority")),
                                              slice_from(self.certificate));
        int r;

        if (!system_is_active(system, MACHINE_STORE_UNIT))
                return error_set(error, -EOPNOTSUPP, "the store of %s is not run by " MACHINE_STORE_UNIT,
                                 identity->name);
        r = has_one ? 0 : write_certificates(system, board, identity, key, error);
        if (r < 0)
                return r;
        r = settings_add_certificates(system, has_one ? &self.identity : identity, error);
        if (r < 0)
                return r;
        /* units that a cloud-config starts must not be enabled: their settings may come later in the boot */
        r = system_restart(system, MACHINE_STORE_UNIT, error);
        if (r < 0 && !has_one) {
                (void)remove_certificates(system, NULL);
                (void)system_restart(system, MACHINE_STORE_UNIT, NULL);
        }
        if (r < 0)
                return r;
        r = system_restart(system, MACHINE_FLEET_UNIT, error);
        return r < 0 ? r : system_start(system, MACHINE_JOIN_UNIT, error);
}

/* Its name, a line end, and a request for a certificate. Its DNS name has a key of its own, which version 0.2.0 ignores. */
static int ask(System *system, ConversionFollower *follower, const Keys *board, const Identity *identity,
               Error *error) {
        _cleanup_free_ char *asked = NULL;
        int r = buffer_length(&follower->key) > 0 ? 0
                                                  : authority_make_request(&follower->request, &follower->key, error);

        if (r < 0)
                return r;
        asked = str_printf("%s\n%s", identity->name, text_of(&follower->request));
        if (!asked)
                return -ENOMEM;
        if (str_equals(keys_value(board, CONVERSION_KEY "/requests", identity->address), asked))
                return 0;
        r = board_put(system, CONVERSION_KEY "/hosts", identity->address, identity->host, error);
        return r < 0 ? r : board_put(system, CONVERSION_KEY "/requests", identity->address, asked, error);
}

static int take_step(System *system, ConversionFollower *follower, Error *error) {
        _cleanup_keys_ Keys board = {0};
        Error why = ERROR_NONE;
        Identity identity;
        int r = identify(system, &identity, error);

        if (r <= 0)
                return r;
        r = system_get(system, STORE_HERE, CONVERSION_KEY, READ_QUORUM, &board, error);
        if (r < 0)
                return r;
        if (*keys_value(&board, CONVERSION_KEY "/done", identity.address))
                return 0;
        r = ask(system, follower, &board, &identity, error);
        if (r < 0)
                return r;
        if (!str_equals(keys_value(&board, CONVERSION_KEY, "turn"), identity.address))
                return 1;
        r = take_certificate(system, &board, &identity, text_of(&follower->key), &why);
        return board_put(system, CONVERSION_KEY "/done", identity.address,
                         r >= 0      ? CONVERSION_DONE
                         : *why.text ? why.text
                                     : "out of memory",
                         error);
}

int conversion_follow(System *system, ConversionFollower *follower, Error *error) {
        int r = take_step(system, follower, error);

        return board_is_away(r) ? 1 : r;
}
