/* Asks every machine itself. What a store believes about its peers may be seconds old, or, between followers, much older. */
#include "cluster/rules/census.h"

#include <errno.h>

#include "cluster/rules/keys.h"

void cluster_census_deinit(Census *census) {
        roster_deinit(&census->roster);
        free(census->presence);
        *census = (Census){0};
}

Presence *census_of(const Census *census, const Machine *machine) {
        return &census->presence[machine - census->roster.items];
}

Machine *census_find_self(const Census *census, const Self *self) {
        Machine *named = roster_find(&census->roster, self->own.name);

        return roster_find_key(&census->roster, self->own.key) ?: named && !*named->key ? named : NULL;
}

static void look_at_member(System *system, const Machine *machine, Presence *presence) {
        Error error = ERROR_NONE;
        bool votes = true;

        presence->answers = system_look(system, machine->address, &votes, &error) >= 0;
        presence->takes_part = presence->answers && system_leader(system, machine->address) != 0;
        presence->votes = votes || !presence->answers;
        TEXT_COPY(presence->state, presence->answers ? "answers" : error.text);
}

static bool has_lost_address_to(const Machine *machine, const Self *self) {
        return self->own.moves > 0 && str_equals(machine->address, self->own.address) && *machine->key &&
               !str_equals(machine->key, self->own.key);
}

static void look_at(System *system, const Self *self, const Machine *machine, bool is_open, Presence *presence) {
        *presence = (Presence){.votes = machine->role == MACHINE_VOTER};
        if (!is_open) {
                presence->absence = machine->has_started ? ABSENCE_PORT_CLOSED : ABSENCE_NEVER_STARTED;
                TEXT_COPY(presence->state, machine->has_started ? "does not answer" : "has not started yet");
        } else if (has_lost_address_to(machine, self)) {
                TEXT_COPY(presence->state, "another machine answers at its address");
        } else if (machine->role == MACHINE_VOTER && !*self->key) { /* an open port is all that this user can see */
                presence->answers = true;
                TEXT_COPY(presence->state, "answers");
        } else if (machine->role == MACHINE_VOTER) {
                look_at_member(system, machine, presence);
        } else {
                presence->answers = presence->takes_part = system_runs_with_key(system, machine->address, machine->key);
                TEXT_COPY(presence->state, presence->answers ? "answers" : "another machine answers at its address");
        }
}

/* This machine's own view is the current one after a quorum read. */
static void find_voters(System *system, const Self *self, Census *census) {
        const bool is_guest = self->own.role == MACHINE_CLIENT || !*self->key;
        Members view;

        if ((self->own.role != MACHINE_VOTER && !is_guest) ||
            system_view(system, is_guest ? STORE_HERE : self->own.address, &view, NULL) < 0)
                return;
        census->knows_votes = true;
        roster_foreach (machine, &census->roster)
                for (size_t i = 0; i < view.count; i++)
                        if (view.items[i].id == machine->member)
                                census_of(census, machine)->votes = view.items[i].votes;
}

int census_count(System *system, const Self *self, Census *census) {
        const size_t count = census->roster.count;
        _cleanup_free_ Knock *knocks = calloc(count + 1, sizeof(*knocks));

        free(census->presence);
        census->presence = calloc(count + 1, sizeof(*census->presence));
        if (!knocks || !census->presence)
                return -ENOMEM;
        for (size_t i = 0; i < count; i++) {
                const Machine *machine = &census->roster.items[i];
                /* a firewall may keep clients from the members' port */
                const uint16_t port = self->own.role == MACHINE_CLIENT ? CLIENT_PORT : machine->peer_port ?: PEER_PORT;

                knocks[i] = (Knock){.address = machine->address,
                                    .port = machine->role == MACHINE_VOTER ? port : FLEET_PORT};
        }
        system_knock(system, NULL, knocks, count);
        for (size_t i = 0; i < count; i++)
                look_at(system, self, &census->roster.items[i], knocks[i].is_open, &census->presence[i]);
        find_voters(system, self, census);
        return 0;
}

static int explain_failure(int r, Error *error) {
        if (r != -EREMOTEIO && r != -ETIMEDOUT)
                return r;
        return error_prefix(error, r,
                            "this machine does not reach most of the cluster's voters (\"faering cluster status\" says "
                            "which are missing)");
}

int census_take_turn(System *system, const Self *self, Error *error) {
        _cleanup_keys_ Keys unused = {0};
        int r = self_check_address(system, self, error);

        if (r < 0)
                return r;
        /* a write that is sent without a majority may still be made when there is one again */
        r = system_get(system, STORE_HERE, UNFINISHED_KEY, READ_QUORUM, &unused, error);
        return explain_failure(r < 0 ? r : turn_take(system, self->own.name, error), error);
}

int census_take(System *system, const Self *self, Census *ret, Error *error) {
        _cleanup_census_ Census census = {0};
        int r = self_check_address(system, self, error);

        if (r < 0)
                return r;
        r = roster_read(system, STORE_HERE, READ_QUORUM, &census.roster, error);
        if (r < 0)
                return explain_failure(r, error);
        r = census_count(system, self, &census);
        if (r < 0)
                return r;
        *ret = census;
        census = (Census){0};
        return 0;
}

Tally census_tally(const Census *census, const Machine *without) {
        Tally tally = {0};

        roster_foreach (machine, &census->roster) {
                const Presence *presence = census_of(census, machine);

                if (machine == without || machine->role != MACHINE_VOTER)
                        continue;
                tally.voters += presence->votes;
                tally.voters_in += presence->votes && presence->takes_part;
                tally.standbys_in += !presence->votes && presence->takes_part;
        }
        return tally;
}

void census_list_absent(const Census *census, const Machine *without, bool only_voters, Buffer *ret) {
        roster_foreach (machine, &census->roster) {
                const Presence *presence = census_of(census, machine);

                if (machine != without && machine->role == MACHINE_VOTER && !presence->takes_part &&
                    (presence->votes || !only_voters))
                        text_list(ret, machine_label(machine));
        }
}

int census_check_removal(const Census *census, const Machine *member, Error *error) {
        const Tally rest = census_tally(census, member);
        _cleanup_buffer_ Buffer absent = BUFFER_INIT;

        /* the store lets a non-voting member take the place of the last voter */
        if (rest.voters == 0 ? rest.standbys_in > 0 : tally_has_majority(rest))
                return 0;
        census_list_absent(census, member, rest.voters > 0, &absent);
        return error_set(error, -EBUSY,
                         "without %s the cluster would have no majority and could not write any more, because these "
                         "members do not answer: %s. Start them first, or take those that are gone for good out with "
                         "\"faering machine remove\"",
                         machine_label(member), text_of(&absent));
}
