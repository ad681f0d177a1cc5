/* init and restore begin a cluster on this machine, and token invites others to it. */
#include "cluster/rules/founding.h"

#include <assert.h>
#include <errno.h>
#include <stdio.h>

#include "base/secret.h"
#include "cluster/rules/admit.h"
#include "cluster/rules/keeper.h"
#include "cluster/rules/keys.h"

int founding_make_authority(System *system, const char *name, unsigned generation, Buffer *ret_certificate,
                            Buffer *ret_key, Error *error) {
        char random_name[9];
        uint32_t number = 0;

        if (!*name)
                system_random(system, &number, sizeof(number));
        (void)snprintf(random_name, sizeof(random_name), "%08x", number);
        return authority_make(*name ? name : random_name, generation, ret_certificate, ret_key, error);
}

/* ---- attempts that were cut short ---- */

static bool is_arrival(const char *verb) {
        return str_equals(verb, "init") || str_equals(verb, "restore") || str_equals(verb, "join");
}

int arrival_check(System *system, const char *verb, Arrival *ret, Error *error) {
        const Unfinished unfinished = unfinished_read(system);
        const bool is_written = system_has(system, MACHINE_CERTIFICATE);

        if (is_arrival(unfinished.verb) && !is_written) {
                *ret = ARRIVAL_SCRAPS;
                return 0;
        }
        if (unfinished_check_other(system, verb, error) < 0)
                return -EBUSY;
        *ret = *unfinished.verb ? ARRIVAL_WRITTEN : ARRIVAL_FREE;
        return *unfinished.verb ? 0 : machine_check_free(system, error);
}

int arrival_begin(System *system, const char *verb, Arrival arrival, Error *error) {
        int r = arrival == ARRIVAL_SCRAPS ? machine_take_down(system, false, error) : 0;

        return r < 0 ? r : unfinished_write(system, verb, "", error);
}

void arrival_run_keeper(System *system) {
        _cleanup_(keeper_deinit) Keeper keeper = {0};

        (void)keeper_round(system, &keeper);
        if (keeper.listens)
                system_stop_listening(system);
}

int arrival_end(System *system, Error *error) {
        arrival_run_keeper(system);
        return unfinished_end(system, error);
}

int arrival_undo(System *system, bool has_served, Error *error) {
        int r = unfinished_write(system, "leave", has_served ? LEAVE_SETS_ASIDE : LEAVE_DELETES, error);

        if (r < 0)
                return r;
        r = machine_take_down(system, has_served, error);
        if (r < 0)
                return r;
        (void)machine_refresh_engine(system, NULL);
        return unfinished_end(system, error);
}

int arrival_check_address(System *system, const Identity *identity, Error *error) {
        if (system_has_address(system, identity->address))
                return 0;
        return error_set(error, -EADDRNOTAVAIL,
                         "this machine does not have the address %s: \"ip address\" lists those that it has",
                         identity->address);
}

/* ---- a new cluster ---- */

typedef struct Founding {
        Buffer authority, authority_key, certificate, key;
} Founding;

static void founding_deinit(Founding *founding) {
        buffer_deinit(&founding->authority);
        secret_deinit(&founding->authority_key);
        buffer_deinit(&founding->certificate);
        secret_deinit(&founding->key);
}

const char *restore_needs_new_authority(const SavedAuthority *saved) {
        const Slice trusted = slice_from(saved->trusted);
        char name[MACHINE_NAME_MAX + 1];

        if (!*saved->key)
                return "It lacks the key of the cluster's CA";
        if (authority_generations(trusted).count > 1) /* a removed voter may have the key of either */
                return "It was made while the cluster's CA was being replaced";
        if (authority_read_name(trusted, name, NULL) < 0 || !authority_has_key(trusted, slice_from(saved->key)))
                return "Its CA does not fit the CA's key";
        return NULL;
}

/* The CA goes on if it can, so that people's certificates stay valid. */
static int make_certificates(System *system, const SavedAuthority *saved, const Identity *identity, Founding *ret,
                             Error *error) {
        _cleanup_buffer_ Buffer request = BUFFER_INIT;
        char name[MACHINE_NAME_MAX + 1] = "";
        Authority authority;
        int r;

        if (!restore_needs_new_authority(saved)) {
                (void)buffer_append_string(&ret->authority, saved->trusted);
                (void)buffer_append_string(&ret->authority_key, saved->key);
                r = buffer_failed(&ret->authority) ?: buffer_failed(&ret->authority_key);
        } else if (system) {
                (void)authority_read_name(slice_from(saved->trusted), name, NULL);
                r = founding_make_authority(system, name, 0, &ret->authority, &ret->authority_key, error);
        } else {
                r = authority_make("check", 0, &ret->authority, &ret->authority_key, error);
        }
        if (r < 0)
                return r;
        r = authority_make_request(&request, &ret->key, error);
        if (r < 0)
                return r;
        authority = (Authority){buffer_slice(&ret->authority), buffer_slice(&ret->authority_key)};
        return authority_sign(&authority, buffer_slice(&request), identity, 0, &ret->certificate, error);
}

int restore_check_authority(const SavedAuthority *saved, Error *error) {
        static const Identity anybody = {.name = "check", .address = "192.0.2.1", .role = MACHINE_VOTER};
        _cleanup_(founding_deinit) Founding founding = {0};

        return make_certificates(NULL, saved, &anybody, &founding, error);
}

static int write_all(System *system, const Identity *identity, Founding *founding, const Restoration *restoration,
                     Error *error) {
        const AddressUrl url = address_url(identity->address, PEER_PORT);
        _cleanup_free_ char *members = str_printf("%s=%s", identity->name, url.text);
        const MachineSetup setup = {.trusted = text_of(&founding->authority),
                                    .authority_key = text_of(&founding->authority_key),
                                    .certificate = text_of(&founding->certificate),
                                    .key = text_of(&founding->key),
                                    .members = members};
        int r;

        if (!members)
                return -ENOMEM;
        r = restoration->write_data ? restoration->write_data(restoration->userdata, url.text, error) : 0;
        return r < 0 ? r : machine_write(system, &setup, error);
}

static int found(System *system, const char *verb, const Newcomer *newcomer, const Restoration *restoration,
                 Error *error) {
        _cleanup_(founding_deinit) Founding founding = {0};
        Identity identity;
        Arrival arrival;
        int r;

        if (arrival_check(system, verb, &arrival, error) < 0)
                return COMMAND_REFUSED;
        if (arrival == ARRIVAL_WRITTEN) {
                system_say(system, "Finishing the earlier attempt, with its name, address and data.");
                r = machine_start(system, error);
                return r < 0 ? r : arrival_end(system, error);
        }
        if (machine_identify(system, newcomer, NULL, &identity, error) < 0 ||
            arrival_check_address(system, &identity, error) < 0 ||
            make_certificates(system, &restoration->authority, &identity, &founding, error) < 0)
                return COMMAND_REFUSED;
        r = arrival_begin(system, verb, arrival, error);
        if (r < 0)
                return r;
        r = write_all(system, &identity, &founding, restoration, error);
        if (r >= 0)
                r = machine_start(system, error);
        if (r >= 0)
                return arrival_end(system, error);
        (void)arrival_undo(system, false, NULL);
        return r;
}

int command_init(System *system, const Newcomer *newcomer, Error *error) {
        return found(system, "init", newcomer, &(Restoration){.authority = {"", ""}}, error);
}

int command_restore(System *system, const Newcomer *newcomer, const Restoration *restoration, Error *error) {
        return found(system, "restore", newcomer, restoration, error);
}

/* ---- tokens ---- */

int command_token(System *system, const TokenOffer *offer, Token *ret, Error *error) {
        _cleanup_self_ Self self = {0};
        char hash[TOKEN_HASH_MAX];
        Token token;
        int r;

        assert(offer->lifetime >= USEC_PER_SEC); /* a TTL of 0 would keep the token for ever */
        if (self_read_voter(system, &self, error) < 0 || self_check_address(system, &self, error) < 0 ||
            authority_fingerprint(slice_from(self.trusted), token.authority, error) < 0 ||
            unfinished_check(system, error) < 0 || self_check_single_authority(&self, error) < 0)
                return COMMAND_REFUSED;
        r = offer->others_end ? system_clear(system, STORE_HERE, TOKENS_KEY, error) : 0;
        if (r < 0)
                return error_prefix(error, r, "the store did not revoke the earlier tokens");
        system_random(system, token.secret, sizeof(token.secret));
        token_hash(token.secret, hash);
        r = system_set(system, STORE_HERE, key_in(TOKENS_KEY, hash).text, machine_role_name(offer->role),
                       (unsigned)(offer->lifetime / USEC_PER_SEC), error);
        if (r < 0)
                return r;
        *ret = token;
        return 0;
}
