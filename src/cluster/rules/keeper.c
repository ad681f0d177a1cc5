/* One round of the keeper. Every step can be repeated, so a round that fails or is cut short needs no cleaning up. */
#include <errno.h>

#include "base/json.h"
#include "base/secret.h"
#include "cluster/rules/hello.h"
#include "cluster/rules/keeper-internal.h"
#include "cluster/rules/keys.h"
#include "cluster/rules/machine.h"
#include "cluster/rules/renewal.h"

#define PAUSE_WELL (10 * USEC_PER_SEC)
#define PAUSE_BUSY (2 * USEC_PER_SEC)

enum {
        KNOCK_ROUNDS = 15, /* longer than a worker needs to notice that its members are gone */
        ROUNDS_BEFORE_RESTART = 2,
        ROUNDS_BETWEEN_RESTARTS = 10,
};

void keeper_deinit(Keeper *keeper) {
        string_list_deinit(&keeper->hints);
}

/* ---- holding daemons back ---- */

static int check_refused(System *system, Error *error) {
        _cleanup_free_ char *why = NULL;

        if (system_read(system, MACHINE_REFUSED, &why, NULL) < 0)
                return 0;
        why[strcspn(why, "\n")] = '\0';
        return error_set(error, -EPERM, "%s", why);
}

bool keeper_check(System *system, const char *unit, Error *error) {
        _cleanup_self_ Self self = {0};

        if (self_read(system, &self, NULL) < 0) /* if its files are damaged, the daemon says so */
                return true;
        if (str_equals(unit, MACHINE_STORE_UNIT) && system_has(system, MACHINE_RECOVERY_SETTINGS))
                return true;
        if (str_equals(unit, MACHINE_ENGINE_UNIT)) /* its containers do not depend on the cluster */
                return true;
        if (self_check_address(system, &self, error) >= 0 && check_refused(system, error) >= 0)
                return true;
        (void)system_write(system, MACHINE_HELD, 0644, "yes\n", NULL);
        return false;
}

static int release_daemons(System *system, const Self *self, Error *error) {
        static const char *const units[] = {MACHINE_JOIN_UNIT, MACHINE_STORE_UNIT, MACHINE_FLEET_UNIT};

        if (!system_has(system, MACHINE_HELD) || system_has(system, MACHINE_REFUSED))
                return 0;
        for (size_t i = 0; i < ARRAY_SIZE(units); i++) {
                int r;

                if (system_is_active(system, units[i]) ||
                    (str_equals(units[i], MACHINE_JOIN_UNIT) && self->own.role != MACHINE_VOTER))
                        continue;
                r = system_restart(system, units[i], error);
                if (r < 0)
                        return r;
        }
        return system_remove(system, MACHINE_HELD, error);
}

/* Its units run elsewhere by now, or soon will. All data stays. */
static int stand_down(System *system, Error *error) {
        _cleanup_free_ char *line = str_printf("%s\n", error->text);
        Error failure = ERROR_NONE;

        if (!line)
                return -ENOMEM;
        if ((!system_has(system, MACHINE_REFUSED) && system_write(system, MACHINE_REFUSED, 0644, line, &failure) < 0) ||
            (system_is_active(system, MACHINE_FLEET_UNIT) && system_halt(system, MACHINE_FLEET_UNIT, &failure) < 0) ||
            (system_is_active(system, MACHINE_JOIN_UNIT) && system_halt(system, MACHINE_JOIN_UNIT, &failure) < 0) ||
            (system_is_active(system, MACHINE_STORE_UNIT) && system_halt(system, MACHINE_STORE_UNIT, &failure) < 0))
                return error_set(error, -EIO, "%s", failure.text);
        return -EPERM;
}

/* ---- the roster ---- */

/* Takes `fresh`. This machine's own move may not have reached the others yet, nor those that it has heard of. */
static int take_roster(System *system, Self *self, Roster *fresh, unsigned generation, Error *error) {
        Machine *own;
        int r;

        (void)roster_keep_moves(fresh, &self->roster);
        own = roster_find_key(fresh, self->own.key) ?: roster_find(fresh, self->own.name);
        if (own) {
                TEXT_COPY(own->key, self->own.key);
                TEXT_COPY(own->address, self->own.address);
                own->moves = self->own.moves;
        }
        fresh->generation = generation;
        r = roster_save(system, fresh, error);
        if (r < 0)
                return r;
        roster_deinit(&self->roster);
        self->roster = *fresh;
        *fresh = (Roster){0};
        return 0;
}

int keeper_copy_roster(System *system, Self *self, unsigned generation, Error *error) {
        _cleanup_roster_ Roster fresh = {0};
        int r = roster_read(system, STORE_HERE, READ_QUORUM, &fresh, error);

        return r < 0 ? r : take_roster(system, self, &fresh, generation, error);
}

/* ---- asking the others ---- */

/* Only a machine itself is believed about its address, and not while its original runs at the old one. */
static int take_addresses(System *system, Self *self, const Replies *replies, Error *error) {
        bool has_changed = false;

        for (size_t i = 0; i < replies->count; i++) {
                const Reply *reply = &replies->items[i];
                Machine *machine = &self->roster.items[reply->from - self->roster.items];

                if (reply->moves <= machine->moves ||
                    (!str_equals(machine->address, reply->message.address) &&
                     system_runs_with_key(system, machine->address, reply->message.key)))
                        continue;
                system_say(system, "%s has moved from %s to %s", machine->name, machine->address,
                           reply->message.address);
                machine->moves = reply->moves;
                TEXT_COPY(machine->address, reply->message.address);
                has_changed = true;
        }
        return has_changed ? roster_save(system, &self->roster, error) : 0;
}

static int take_certificates(System *system, const Self *self, const Reply *reply, Error *error) {
        const json_t *content = reply->message.content;
        const char *offered = json_text(content, "certificate"), *sealed = json_text(content, "authorityKey");
        const bool is_ahead = reply_is_ahead(reply, self);
        const char *trusted = is_ahead ? json_text(content, "trust") : self->trusted;
        const char *certificate = *offered ? offered : self->certificate;
        _cleanup_secret_ Buffer key = BUFFER_INIT;
        char digest[KEY_DIGEST_MAX];
        Identity identity;
        int r;

        if (!is_ahead && (!*offered || str_equals(self->identity.address, self->own.address)))
                return 0;
        if (identity_read(slice_from(certificate), &identity, NULL) < 0 ||
            authority_key_digest(slice_from(certificate), digest, NULL) < 0 || !str_equals(digest, self->own.key) ||
            identity.role != self->own.role || !authority_trusts(slice_from(trusted), slice_from(certificate)))
                return error_set(error, -EBADMSG, "%s has sent a certificate that is not for this machine",
                                 reply->from->name);
        r = *sealed ? authority_unseal(slice_from(certificate), slice_from(self->key), slice_from(sealed), &key, error)
                    : 0;
        if (r < 0)
                return r;
        system_say(system, "%s has sent the cluster's current certificates", reply->from->name);
        return machine_replace_certificates(system, self, trusted, *sealed ? text_of(&key) : NULL, certificate, error);
}

/* The roster is saved before the CA's key, and replaces the one that the replies point into. */
static int take_news(System *system, Self *self, const Reply *best, Error *error) {
        const Machine from = *best->from;
        _cleanup_roster_ Roster fresh = {0};
        Reply reply = *best;
        int r = roster_from_json(json_object_get(best->message.content, "roster"), &fresh, error);

        if (r < 0)
                return error_prefix(error, r, "the answer of %s", from.name);
        string_list_swap(&fresh.hints, &self->roster.hints);
        reply.from = &from;
        r = take_roster(system, self, &fresh, reply.generation, error);
        return r < 0 ? r : take_certificates(system, self, &reply, error);
}

/* A proxy learns of new addresses only from members that it still reaches. */
static int repoint_proxy(System *system, Keeper *keeper, const Self *self, Error *error) {
        int r;

        if (++keeper->rounds_in_vain % ROUNDS_BETWEEN_RESTARTS != ROUNDS_BEFORE_RESTART ||
            !system_is_active(system, MACHINE_STORE_UNIT))
                return 0;
        r = settings_point_proxy(system, &self->roster, error);
        if (r < 0)
                return r;
        r = system_remove(system, MACHINE_PROXY_DATA, error);
        return r < 0 ? r : system_restart(system, MACHINE_STORE_UNIT, error);
}

static int stand_up(System *system, Error *error) {
        int r;

        if (!system_has(system, MACHINE_REFUSED))
                return 0;
        system_say(system, "the cluster accepts this machine again");
        r = system_write(system, MACHINE_HELD, 0644, "yes\n", error);
        return r < 0 ? r : system_remove(system, MACHINE_REFUSED, error);
}

/* 1: a member that has a majority accepts this machine. */
static int ask_members(System *system, Keeper *keeper, Self *self, bool may_save, Error *error) {
        _cleanup_replies_ Replies replies = {0};
        bool is_disputed, has_majority;
        const Reply *best;
        int r = hello_ask(system, self, false, &replies);

        if (r < 0)
                return r;
        keeper->answers = 0;
        for (size_t i = 0; i < replies.count; i++)
                keeper->answers += replies.items[i].is_recorded;
        r = may_save ? take_addresses(system, self, &replies, error) : 0;
        if (r < 0)
                return r;
        best = replies_find_best(&replies, self, &is_disputed);
        if (is_disputed)
                return error_set(error, -EAGAIN,
                                 "the members that answer disown each other, and this machine cannot tell which of "
                                 "them was removed. It waits until another member runs, or the removed one is off");
        if (!best)
                return 0;
        if (reply_check_standing(best, self, error) < 0)
                return stand_down(system, error);
        has_majority = best->has_majority;
        r = take_news(system, self, best, error);
        if (r < 0 || !has_majority)
                return r;
        r = stand_up(system, error);
        return r < 0 ? r : 1;
}

static int ask_others(System *system, Keeper *keeper, Self *self, Error *error) {
        return ask_members(system, keeper, self, true, error);
}

/* ---- machines that have lost their members ---- */

static bool is_present(System *system, const StringList *prefixes, const Machine *machine) {
        for (size_t i = 0; i < prefixes->length; i++) {
                _cleanup_free_ char *key = str_printf("%s/machines/%s/object", prefixes->items[i], machine->id);
                _cleanup_keys_ Keys presence = {0};

                if (key && system_get(system, STORE_HERE, key, READ_LOCAL, &presence, NULL) >= 0 &&
                    presence.values.length > 0)
                        return true;
        }
        return false;
}

/* If all voters have moved, the other machines do not know where to ask. So a member that has moved knocks at a worker's door, and
 * says hello to a member, which then calls back. Without a leader it says hello in each round anyway. */
static void call_the_absent(System *system, Keeper *keeper, const Self *self) {
        _cleanup_free_ Knock *knocks = calloc(self->roster.count + 1, sizeof(*knocks));
        _cleanup_string_list_ StringList prefixes = {0};
        _cleanup_replies_ Replies replies = {0};
        bool lacks_member = false;
        size_t count = 0;

        if (!knocks || self->own.role != MACHINE_VOTER || self->own.moves == 0)
                return;
        if (keeper->moves != self->own.moves) /* fleet still lists workers that have lost it a moment ago */
                keeper->knocks_left = KNOCK_ROUNDS;
        keeper->moves = self->own.moves;
        if (keeper->knocks_left > 0)
                keeper->knocks_left--;
        else
                (void)keys_fleet_prefixes(system, STORE_HERE, READ_LOCAL, &prefixes, NULL);
        roster_foreach (machine, &self->roster) {
                if (str_equals(machine->key, self->own.key) || is_present(system, &prefixes, machine))
                        continue;
                if (machine->role == MACHINE_WORKER)
                        knocks[count++] = (Knock){.address = machine->address, .port = JOIN_PORT};
                else
                        lacks_member = true;
        }
        if (count > 0)
                system_knock(system, self->own.address, knocks, count);
        if (lacks_member && system_leader(system, STORE_HERE) != 0)
                (void)hello_ask(system, self, false, &replies);
}

/* Whoever has knocked is only a place to ask at, so nothing is read from the connection. */
static int hear_members(System *system, Keeper *keeper, Self *self) {
        if (keeper->hints.length > MEMBERS_MAX)
                string_list_deinit(&keeper->hints);
        if (!keeper->listens)
                keeper->listens =
                        system_listen(system, system_has_address(system, self->own.address) ? self->own.address : NULL,
                                      JOIN_PORT) >= 0;
        if (keeper->listens)
                (void)system_hear_knocks(system, &keeper->hints);
        for (size_t i = 0; i < keeper->hints.length; i++)
                if (!string_list_contains(&self->roster.hints, keeper->hints.items[i]) &&
                    string_list_add(&self->roster.hints, keeper->hints.items[i]) < 0)
                        return -ENOMEM;
        return 0;
}

static void stop_listening(System *system, Keeper *keeper) {
        if (keeper->listens)
                system_stop_listening(system);
        keeper->listens = false;
        string_list_deinit(&keeper->hints);
}

/* ---- while the store does not work ---- */

/* The store may know members that the roster on disk lacks, and their new addresses have to be saved. It may also still list
 * removed ones, so their keys are not. */
static int borrow_roster(System *system, Self *self, Error *error) {
        _cleanup_roster_ Roster known = {0};
        const size_t before = self->roster.count;

        (void)roster_read(system, STORE_HERE, READ_LOCAL, &known, NULL);
        if (before < 2 && known.count >= 2) { /* it has never had a majority under this version */
                string_list_swap(&known.hints, &self->roster.hints);
                return take_roster(system, self, &known, self->roster.generation, error);
        }
        roster_foreach (machine, &known) {
                if (known.count < 2 || !machine->member || !*machine->name || roster_find(&self->roster, machine->name))
                        continue;
                *machine->key = '\0';
                if (roster_add(&self->roster, machine) < 0)
                        return -ENOMEM;
        }
        return self->roster.count > before ? roster_save(system, &self->roster, error) : 0;
}

/* The store may have recorded members in the seconds before a loss of power that the roster on disk lacks. It may also still list
 * removed ones, so these are asked but not saved. */
static int ask_latest_members(System *system, Keeper *keeper, Self *self, Error *error) {
        _cleanup_roster_ Roster known = {0};
        const size_t before = self->roster.count;

        (void)roster_read(system, STORE_HERE, READ_LOCAL, &known, NULL);
        roster_foreach (machine, &known)
                if (machine->member && *machine->key && !roster_find_key(&self->roster, machine->key) &&
                    roster_add(&self->roster, machine) < 0)
                        return -ENOMEM;
        return self->roster.count > before ? ask_members(system, keeper, self, false, error) : 0;
}

static int find_the_cluster(System *system, Keeper *keeper, Self *self, Error *error) {
        int r = self->own.role == MACHINE_WORKER ? hear_members(system, keeper, self)
                                                 : borrow_roster(system, self, error);

        if (r < 0)
                return r;
        r = ask_others(system, keeper, self, error);
        if (r == 0 && keeper->answers == 0 && self->own.role == MACHINE_VOTER)
                r = ask_latest_members(system, keeper, self, error);
        if (r <= 0 || self->own.role != MACHINE_WORKER)
                return r < 0 ? r : 0;
        return repoint_proxy(system, keeper, self, error);
}

/* ---- while it works ---- */

static bool is_recorded(const Roster *roster, const Self *self) {
        const Machine *listed = roster_find_key(roster, self->own.key);

        return listed && listed->returns && listed->moves == self->own.moves &&
               (self->own.moves == 0 || str_equals(listed->address, self->own.address)) &&
               (self->own.role == MACHINE_WORKER ? str_equals(listed->listed, listed->address)
                                                 : str_equals(listed->id, self->own.id));
}

static bool is_saved(const Roster *roster, const Self *self) {
        json_auto_t *listed = NULL;
        json_auto_t *saved = roster_to_json(&self->roster);
        Roster stamped = *roster;

        stamped.generation = self->generation;
        listed = roster_to_json(&stamped);
        return json_equal(listed, saved);
}

static int record_member(System *system, const Self *self, Roster *roster, Error *error) {
        Machine *listed = roster_find(roster, self->own.name);

        if (!listed || listed->role != MACHINE_VOTER)
                return error_set(error, -ENOENT, "the store has no member that is called %s", self->own.name);
        if (is_recorded(roster, self))
                return 0;
        TEXT_COPY(listed->id, self->own.id);
        TEXT_COPY(listed->key, self->own.key);
        TEXT_COPY(listed->address, self->own.address);
        listed->moves = self->own.moves;
        listed->returns = true;
        return roster_record(system, listed, error);
}

static int check_superseded(const Roster *roster, const Self *self, Error *error) {
        const Machine *listed = roster_find_key(roster, self->own.key);

        if (!listed || listed->moves == 0 || listed->moves < self->own.moves ||
            str_equals(listed->address, self->own.address))
                return 0;
        return error_set(error, -EPERM,
                         "%s is now at %s, with the same keys. This machine has a copy of its disk: " ADVICE_FOR_COPY,
                         self->own.name, listed->address);
}

/* A local read may be older than what this machine has heard from others, so changes come from a quorum read. */
static int bring_up_to_date(System *system, Keeper *keeper, Self *self, Error *error) {
        _cleanup_roster_ Roster fresh = {0};
        bool must_ask;
        int r = roster_read(system, STORE_HERE, READ_QUORUM, &fresh, error);

        if (r < 0)
                return r;
        if (check_superseded(&fresh, self, error) < 0)
                return stand_down(system, error);
        if (self->own.role == MACHINE_VOTER) {
                r = record_member(system, self, &fresh, error);
                if (r < 0)
                        return r;
                r = roster_update_members(system, &fresh, error);
                if (r < 0)
                        return r;
        }
        must_ask = !is_recorded(&fresh, self); /* a worker may not write its record */
        r = take_roster(system, self, &fresh, self->generation, error);
        if (r < 0 || !must_ask)
                return r;
        r = ask_others(system, keeper, self, error);
        return r < 0 ? r : 0;
}

/* It has missed the end of a renewal, or its certificate still has its old address. */
static bool needs_certificates(System *system, const Self *self) {
        _cleanup_keys_ Keys trust = {0};

        if (str_equals(self->identity.address, self->own.address) &&
            authority_generations(slice_from(self->trusted)).count < 2)
                return false;
        return system_get(system, STORE_HERE, RENEWAL_KEY "/trust", READ_LOCAL, &trust, NULL) >= 0 &&
               (trust.values.length == 0 || !str_equals(self->identity.address, self->own.address));
}

/* At its own address and in touch with the cluster, this is the machine, whatever its hardware was before. */
static int note_hardware(System *system, Keeper *keeper, const Self *self, Error *error) {
        int r = 0;

        if (!keeper->knows_hardware && (!system_has(system, MACHINE_HARDWARE) || self_is_copy(system, self)))
                r = self_record_hardware(system, self->own.address, error);
        keeper->knows_hardware = r >= 0;
        return r;
}

static int keep_up(System *system, Keeper *keeper, Self *self, Error *error) {
        _cleanup_roster_ Roster listed = {0};
        int r = roster_read(system, STORE_HERE, READ_LOCAL, &listed, error);

        if (r < 0)
                return r;
        stop_listening(system, keeper);
        keeper->rounds_in_vain = 0;
        r = note_hardware(system, keeper, self, error);
        if (r < 0)
                return r;
        if (self->own.role == MACHINE_VOTER)
                (void)self_read_id(system, self->own.id, NULL);
        keeper->is_well = is_recorded(&listed, self) && !roster_has_stale_members(&listed);
        r = keeper->is_well && is_saved(&listed, self) ? 0 : bring_up_to_date(system, keeper, self, error);
        if (r < 0 || !keeper->is_well || !needs_certificates(system, self))
                return r;
        keeper->is_well = str_equals(self->identity.address, self->own.address);
        r = ask_others(system, keeper, self, error);
        return r < 0 ? r : 0;
}

/* ---- a round ---- */

static int look(System *system, Keeper *keeper, Error *error) {
        const Unfinished unfinished = unfinished_read(system);
        _cleanup_self_ Self self = {0};
        int r = self_read(system, &self, error);

        if (r < 0)
                return r;
        if ((str_equals(unfinished.verb, "leave") && *unfinished.step) || system_has(system, MACHINE_RECOVERY_SETTINGS))
                return unfinished_check_other(system, "", error);
        r = self_check_address(system, &self, error);
        if (r < 0)
                return r;
        if (str_equals(unfinished.verb, "readdress"))
                return readdress_finish(system, &self, error);
        r = release_daemons(system, &self, error);
        if (r < 0)
                return r;
        if (system_has(system, MACHINE_REFUSED) || system_leader(system, STORE_HERE) == 0)
                r = find_the_cluster(system, keeper, &self, error);
        else
                r = keep_up(system, keeper, &self, error);
        if (r >= 0)
                call_the_absent(system, keeper, &self);
        return r;
}

Usec keeper_round(System *system, Keeper *keeper) {
        Error error = ERROR_NONE;
        int r;

        if (!system_has(system, MACHINE_CERTIFICATE)) {
                stop_listening(system, keeper);
                return 0;
        }
        keeper->is_well = false;
        keeper->answers = 0;
        r = look(system, keeper, &error);
        if (r >= 0)
                error = ERROR_NONE;
        else if (!*error.text)
                (void)error_set_errno(&error, r, "cannot look after this machine");
        if (*error.text && !str_equals(error.text, keeper->said.text))
                system_say(system, "%s", error.text);
        keeper->said = error;
        keeper->is_well = keeper->is_well && r >= 0;
        return (keeper->is_well && keeper->knocks_left == 0) || r == -EPERM ? PAUSE_WELL : PAUSE_BUSY;
}
