/*
 * "faering cluster readdress": this machine has another address. One write to the roster on its disk decides that, and needs no
 * other machine. Certificate, settings and daemons follow from it, and the keepers spread it: this one tells the members, and
 * theirs ask back.
 */
#include <errno.h>

#include "base/json.h"
#include "cluster/rules/hello.h"
#include "cluster/rules/keeper-internal.h"
#include "cluster/rules/machine.h"

#define PATIENCE (25 * USEC_PER_SEC) /* the keepers of the others look every ten seconds */

/* ---- on this machine ---- */

/* A worker gets its certificate from a member, later. */
static int sign_again(System *system, const Self *self, Error *error) {
        const Authority authority = {slice_from(self->trusted), slice_from(self->authority_key)};
        _cleanup_buffer_ Buffer certificate = BUFFER_INIT;
        Identity identity = self->identity;
        char name[HOST_TEXT_MAX];
        int r;

        if (self->own.role != MACHINE_VOTER)
                return 0;
        (void)system_host_name(system, name, identity.host);
        TEXT_COPY(identity.address, self->own.address);
        if (str_equals(identity.address, self->identity.address) && str_equals(identity.host, self->identity.host))
                return 0;
        r = authority_sign_again(&authority, slice_from(self->certificate), &identity, &certificate, error);
        return r < 0 ? r : system_write(system, MACHINE_CERTIFICATE, 0644, text_of(&certificate), error);
}

static int restart_daemons(System *system, const Self *self, Error *error) {
        static const char *const units[] = {MACHINE_JOIN_UNIT, MACHINE_STORE_UNIT, MACHINE_ENGINE_UNIT,
                                            MACHINE_FLEET_UNIT};

        for (size_t i = 0; i < ARRAY_SIZE(units); i++) {
                int r;

                /* a worker's proxy and engine do not listen at its address */
                if (self->own.role == MACHINE_WORKER && !str_equals(units[i], MACHINE_FLEET_UNIT) &&
                    (str_equals(units[i], MACHINE_JOIN_UNIT) || system_is_active(system, units[i])))
                        continue;
                /* the engine is not part of every cluster that "secure" has given certificates */
                if (str_equals(units[i], MACHINE_ENGINE_UNIT) && !system_has(system, MACHINE_ENGINE_SETTINGS))
                        continue;
                r = system_restart(system, units[i], error);
                if (r < 0)
                        return r;
        }
        return 0;
}

int readdress_finish(System *system, const Self *self, Error *error) {
        int r = settings_move(system, self, error); /* it tells earlier addresses by the certificate */

        if (r < 0)
                return r;
        r = sign_again(system, self, error);
        if (r < 0)
                return r;
        r = self_record_hardware(system, self->own.address, error);
        if (r < 0)
                return r;
        r = restart_daemons(system, self, error);
        if (r < 0 || !str_equals(unfinished_read(system).verb, "readdress"))
                return r;
        return unfinished_end(system, error);
}

/* ---- deciding ---- */

static int find_address(System *system, const Self *self, const Readdressing *options,
                        char ret[static MACHINE_ADDRESS_MAX], Error *error) {
        const char *towards = NULL;
        int r;

        if (options->address) {
                r = machine_address_check(options->address, ret, error);
                if (r < 0 || system_has_address(system, ret))
                        return r;
                return error_set(error, -EADDRNOTAVAIL,
                                 "this machine does not have the address %s: \"ip address\" lists those that it has",
                                 ret);
        }
        text_copy(ret, MACHINE_ADDRESS_MAX, self->own.address);
        if (self_check_address(system, self, NULL) >= 0)
                return 0;
        for (size_t i = 0; i < self->roster.hints.length; i++) {
                if (system_has_address(system, self->roster.hints.items[i])) { /* the same list may be given to all */
                        text_copy(ret, MACHINE_ADDRESS_MAX, self->roster.hints.items[i]);
                        return 0;
                }
                towards = towards ?: self->roster.hints.items[i];
        }
        if (system_find_address(system, towards ?: self->own.address, ret) >= 0 ||
            system_find_address(system, NULL, ret) >= 0)
                return 0;
        return error_set(error, -EADDRNOTAVAIL,
                         "cannot tell by which address other machines reach this one: give it with --address");
}

static int add_hints(Self *self, const StringList *others, Error *error) {
        if (others && others->length > 0)
                string_list_deinit(&self->roster.hints);
        for (size_t i = 0; others && i < others->length; i++) {
                char address[MACHINE_ADDRESS_MAX];

                if (machine_address_check(others->items[i], address, NULL) < 0)
                        return error_set(error, -EINVAL, "\"%.80s\" is not the address of a machine, such as 10.0.0.1",
                                         others->items[i]);
                if (string_list_add(&self->roster.hints, address) < 0)
                        return -ENOMEM;
        }
        return 0;
}

static int check_not_a_copy(System *system, const Self *self, const Readdressing *options, Error *error) {
        const char *before = self->own.address;
        char id[MACHINE_ID_MAX];

        if (!system_has_address(system, before) && system_runs_with_key(system, before, self->own.key))
                return error_set(error, -EPERM,
                                 "%s still runs at %s, with the same keys. This machine has a copy of its "
                                 "disk: " ADVICE_FOR_COPY,
                                 self->own.name, before);
        if (self_read_id(system, id, NULL) >= 0 && !str_equals(id, self->own.id))
                return error_set(error, -EPERM,
                                 "this machine has another " MACHINE_ID " than %s, whose keys are on its disk. "
                                 "\"faering cluster leave --force\" frees it and deletes no data, and then it can join",
                                 self->own.name);
        if (options->new_hardware || system_has_address(system, before) || !self_is_copy(system, self))
                return 0;
        return self_check_address(system, self, error) ?: -EPERM;
}

/* `self` has the new address already. Members may reach an original that this machine does not. */
static int check_with_members(System *system, const Self *self, Error *error) {
        _cleanup_replies_ Replies replies = {0};
        const Reply *best;
        bool is_disputed;
        int r = hello_ask(system, self, true, &replies);

        if (r < 0)
                return r;
        best = replies_find_best(&replies, self, &is_disputed);
        if (!best ||
            (best->standing == STANDING_COPY && system_has_address(system, json_text(best->message.content, "listed"))))
                return 0;
        return reply_check_standing(best, self, error);
}

static int decide(System *system, Self *self, const Readdressing *options, bool *ret_moves, Error *error) {
        char address[MACHINE_ADDRESS_MAX];
        int r = add_hints(self, options->others, error);

        if (r < 0)
                return r;
        r = find_address(system, self, options, address, error);
        if (r < 0)
                return r;
        *ret_moves = !str_equals(address, self->own.address);
        if (!*ret_moves)
                return 0;
        r = check_not_a_copy(system, self, options, error);
        if (r < 0)
                return r;
        TEXT_COPY(self->own.address, address);
        self->own.moves++;
        return check_with_members(system, self, error);
}

/* ---- the command ---- */

static int save(System *system, Self *self, Error *error) {
        Machine *saved = roster_find_key(&self->roster, self->own.key);
        int r = saved ? 0 : roster_add(&self->roster, &self->own);

        if (r < 0)
                return r;
        if (saved)
                *saved = self->own;
        return roster_save(system, &self->roster, error);
}

/* The only voter has its majority at once. Its keeper then forgets the given addresses before it has called there. */
static void call_at_hints(System *system, const Self *self) {
        _cleanup_replies_ Replies replies = {0};

        if (self->own.role == MACHINE_VOTER && self->roster.hints.length > 0)
                (void)hello_ask(system, self, false, &replies);
}

static void wait_for_cluster(System *system, const Self *self) {
        _cleanup_(keeper_deinit) Keeper keeper = {0};
        const Usec end = system_now(system) + PATIENCE;
        unsigned silent_rounds = 0;

        while (system_now(system) < end && silent_rounds < 2) {
                (void)keeper_round(system, &keeper);
                if (keeper.is_well || system_has(system, MACHINE_REFUSED))
                        break;
                if (keeper.answers == 0 && system_leader(system, STORE_HERE) == 0 &&
                    roster_count_members(&self->roster) > (self->own.role == MACHINE_VOTER))
                        silent_rounds++;
                system_sleep(system, USEC_PER_SEC);
        }
        if (keeper.listens)
                system_stop_listening(system);
        if (keeper.is_well)
                system_say(system, "The cluster works.");
        else if (!system_has(system, MACHINE_REFUSED))
                system_say(system,
                           "It does not reach most of the voters yet, and goes on trying. If other machines have new "
                           "addresses, too, run \"faering cluster readdress\" on each, with the new addresses of the "
                           "members as arguments. \"faering cluster status\" shows which are missing.");
}

int command_readdress(System *system, const Readdressing *readdressing, Error *error) {
        const Unfinished unfinished = unfinished_read(system);
        _cleanup_self_ Self self = {0};
        char before[MACHINE_ADDRESS_MAX];
        bool moves = false;
        int r;

        if (self_read(system, &self, error) < 0 ||
            (str_equals(unfinished.verb, "leave") && *unfinished.step && unfinished_check_other(system, "", error) < 0))
                return COMMAND_REFUSED;
        TEXT_COPY(before, self.own.address);
        if (decide(system, &self, readdressing, &moves, error) < 0)
                return COMMAND_REFUSED;
        /* another command that is unfinished needs the new address to be repeated, and must not be forgotten */
        r = moves && !*unfinished.verb ? unfinished_write(system, "readdress", "", error) : 0;
        if (r < 0)
                return r;
        r = save(system, &self, error);
        if (r < 0)
                return r;
        if (moves || *unfinished.verb)
                r = readdress_finish(system, &self, error);
        else
                r = sign_again(system, &self, error); /* its DNS name may have changed */
        if (r < 0)
                return r;
        if (moves)
                system_say(system, "%s has moved from %s to %s.", self.own.name, before, self.own.address);
        else
                system_say(system, "%s is at %s.", self.own.name, self.own.address);
        call_at_hints(system, &self);
        wait_for_cluster(system, &self);
        return 0;
}
