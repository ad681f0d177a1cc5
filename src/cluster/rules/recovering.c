/*
 * "faering cluster recover": the cluster goes on from this machine when the majority of its voters is lost for good. The store
 * first starts where only this command reaches it, so that no fleet sees its data without the note that it may lack changes.
 */
#include <errno.h>

#include "base/encode.h"
#include "base/fleet-keys.h"
#include "cluster/rules/departure.h"
#include "cluster/rules/hello.h"
#include "cluster/rules/keeper-internal.h"
#include "cluster/rules/keys.h"
#include "cluster/rules/machine.h"
#include "cluster/rules/renewal-lead.h"
#include "cluster/rules/renewal.h"

#define STEP_ALONE "alone" /* the store has no other members any more */
#define SETTINGS                                                                                                       \
        "# Written by \"faering cluster recover\", which removes it when the store has started alone.\n"               \
        "ETCD_FORCE_NEW_CLUSTER=true\nETCD_LISTEN_CLIENT_URLS=unix://" RECOVERY_SOCKET                                 \
        "\nFAERING_STORE_LOCAL_SOCKET=\n"
#define PATIENCE (30 * USEC_PER_SEC)

enum { NOTE_BYTES = 16 };

/* ---- deciding ---- */

/* It is this machine that has lost touch if another member has a majority. */
static int check_others(System *system, const Self *self, Buffer *ret_survivors, Error *error) {
        _cleanup_replies_ Replies replies = {0};
        int r = hello_ask(system, self, true, &replies);

        if (r < 0)
                return r;
        for (size_t i = 0; i < replies.count; i++) {
                const Reply *reply = &replies.items[i];

                if (reply->has_majority && reply_check_standing(reply, self, error) < 0)
                        return -EBUSY;
                if (reply->has_majority)
                        return error_set(error, -EBUSY,
                                         "%s has a majority and works, so recovering here would make a second cluster. "
                                         "\"faering cluster status\" says why this machine is not in touch",
                                         reply->from->name);
                text_list(ret_survivors, reply->from->name);
        }
        return 0;
}

static int check_lost(System *system, const Self *self, Buffer *ret_survivors, Error *error) {
        _cleanup_keys_ Keys unused = {0};
        int r = self_check_address(system, self, error);

        if (r < 0)
                return r;
        if (!system_has(system, MACHINE_STORE_DATA))
                return error_set(error, -ENOENT,
                                 "%s has no data in " MACHINE_STORE_DATA ": run this on another member, or use "
                                 "\"faering restore\"",
                                 self->own.name);
        if (system_get(system, STORE_HERE, UNFINISHED_KEY, READ_QUORUM, &unused, NULL) >= 0)
                return error_set(error, -EBUSY,
                                 "the cluster has a majority and works: \"faering machine remove\" takes lost machines "
                                 "out");
        return check_others(system, self, ret_survivors, error);
}

static void explain(System *system, const Self *self, const char *survivors) {
        system_say(
                system,
                "Only do this if the other voters will never run again. What they had acknowledged and this machine "
                "had not received is lost. They count as removed; if most of them still run, or come back, there are "
                "two clusters.\n");
        if (*survivors)
                system_say(system, "These members answer, and would be removed as well: %s.\n", survivors);
        system_say(
                system,
                "\"faering cluster recover --others-are-lost\" makes %s the only voter of cluster \"%s\". If several "
                "machines are left, choose the one with the highest X-Raft-Index:\n\n"
                "    curl -si http://127.0.0.1:2379/v2/keys | grep X-Raft-Index",
                self->own.name, self->cluster);
}

/* ---- going on alone ---- */

static int wait_for_store(System *system, const char *at, Error *error) {
        const Usec end = system_now(system) + PATIENCE;

        for (;;) {
                _cleanup_keys_ Keys unused = {0};
                int r = system_get(system, at, UNFINISHED_KEY, READ_QUORUM, &unused, error);

                if (!board_is_away(r) || system_now(system) >= end)
                        return r;
                system_sleep(system, BOARD_PAUSE);
        }
}

static int note_rewind(System *system, Error *error) {
        _cleanup_string_list_ StringList prefixes = {0};
        _cleanup_buffer_ Buffer note = BUFFER_INIT;
        uint8_t bytes[NOTE_BYTES];
        int r = keys_fleet_prefixes(system, STORE_RECOVERING, READ_QUORUM, &prefixes, error);

        if (r < 0)
                return r;
        system_random(system, bytes, sizeof(bytes));
        if (encode_hex(&note, bytes, sizeof(bytes)) < 0)
                return -ENOMEM;
        for (size_t i = 0; i < prefixes.length; i++) {
                r = system_set(system, STORE_RECOVERING, key_in(prefixes.items[i], FLEET_REWOUND_KEY).text,
                               text_of(&note), 0, error);
                if (r < 0)
                        return r;
        }
        /* what a lost machine was in the middle of has ended with it */
        turn_release(system, STORE_RECOVERING);
        r = system_clear(system, STORE_RECOVERING, RENEWAL_KEY, error);
        if (r < 0)
                return r;
        return system_set(system, STORE_RECOVERING, UNFINISHED_KEY "/" UNFINISHED_RECOVER, "renew", 0, error);
}

/* Until the settings are removed nobody can join, so it does no harm if the store starts with them more than once. */
static int start_alone(System *system, Error *error) {
        int r = unfinished_write(system, "recover", "", error);

        if (r < 0)
                return r;
        r = system_write(system, MACHINE_RECOVERY_SETTINGS, 0644, SETTINGS, error);
        if (r < 0)
                return r;
        r = system_restart(system, MACHINE_STORE_UNIT, error);
        if (r < 0)
                return error_prefix(error, r, "run it again when this is repaired");
        r = wait_for_store(system, STORE_RECOVERING, error);
        if (r < 0)
                return r;
        r = note_rewind(system, error);
        return r < 0 ? r : unfinished_write(system, "recover", STEP_ALONE, error);
}

static int open_up(System *system, Self *self, Error *error) {
        int r = system_remove(system, MACHINE_REFUSED, error);

        if (r < 0)
                return r;
        r = system_remove(system, MACHINE_RECOVERY_SETTINGS, error);
        if (r < 0)
                return r;
        r = system_restart(system, MACHINE_STORE_UNIT, error);
        if (r < 0)
                return r;
        r = wait_for_store(system, STORE_HERE, error);
        if (r < 0)
                return r;
        roster_foreach (machine, &self->roster) {
                const bool is_lost = machine->role == MACHINE_VOTER && !str_equals(machine->id, self->own.id);

                r = is_lost ? departure_forget_secrets(system, STORE_HERE, machine->id, error) : 0;
                if (r < 0)
                        return r;
        }
        r = keeper_copy_roster(system, self, self->generation, error);
        if (r < 0 || system_is_active(system, MACHINE_FLEET_UNIT))
                return r;
        return machine_start_units(system, error);
}

/* The other voters have the CA's key. */
static int lock_out(System *system, const Self *self, Error *error) {
        int r = turn_take(system, self->own.name, error);

        if (r < 0)
                return r;
        system_say(system,
                   "Cluster \"%s\" continues with %s alone. As the other voters have the key of its CA, it gets "
                   "a new one now.",
                   self->cluster, self->own.name);
        r = renewal_lead(system, self, error);
        turn_release(system, STORE_HERE);
        if (r < 0)
                return error_prefix(error, r, "the certificates of the other voters are still valid");
        system_say(system, "To use one of the other voters again, run \"faering cluster leave --force\" there, which "
                           "deletes no data, and let it join.");
        system_say(system,
                   "If units have volumes, \"faering volume list\" shows which of them wait for lost machines.");
        return unfinished_end(system, error);
}

int command_recover(System *system, bool others_are_lost, Error *error) {
        const Unfinished unfinished = unfinished_read(system);
        const bool is_again = str_equals(unfinished.verb, "recover");
        const bool is_alone = is_again && *unfinished.step;
        _cleanup_buffer_ Buffer survivors = BUFFER_INIT;
        _cleanup_self_ Self self = {0};
        int r;

        if (self_read(system, &self, error) < 0)
                return COMMAND_REFUSED;
        if (self.own.role != MACHINE_VOTER)
                return error_set(error, COMMAND_REFUSED,
                                 "%s is a worker and has no copy of the store: run this on a voter", self.own.name);
        if ((*unfinished.step || !str_equals(unfinished.verb, "leave")) &&
            unfinished_check_other(system, "recover", error) < 0)
                return COMMAND_REFUSED;
        r = is_alone || system_has(system, MACHINE_RECOVERY_SETTINGS) ? self_check_address(system, &self, error)
                                                                      : check_lost(system, &self, &survivors, error);
        if (r == -EBUSY && is_again) /* the earlier attempt had changed nothing else */
                return unfinished_end(system, NULL) < 0 ? -EIO : r;
        if (r < 0)
                return COMMAND_REFUSED;
        /* With these settings the next start of the store goes on alone anyway, so nothing is left to confirm. */
        if (!others_are_lost && !is_alone && !(is_again && system_has(system, MACHINE_RECOVERY_SETTINGS))) {
                explain(system, &self, text_of(&survivors));
                *error = ERROR_NONE;
                return COMMAND_REFUSED;
        }
        r = is_alone ? 0 : start_alone(system, error);
        if (r < 0)
                return r;
        r = open_up(system, &self, error);
        return r < 0 ? r : lock_out(system, &self, error);
}
