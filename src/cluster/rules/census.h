#pragma once
/* Which machines of the cluster answer just now, and which of them vote. Commands decide by it whether a step is safe. */
#include "cluster/rules/commands.h"
#include "cluster/rules/self.h"

typedef struct Presence {
        bool answers;
        bool takes_part; /* it answers, and as a member it also has a leader */
        bool votes;
        char state[200]; /* for people: "answers", or why not */
        Absence absence;
} Presence;

typedef struct Census {
        Roster roster;
        Presence *presence; /* of each machine of the roster */
        bool knows_votes;   /* otherwise every member that does not answer counts as a voter */
} Census;

void cluster_census_deinit(Census *census);
#define _cleanup_census_ _cleanup_(cluster_census_deinit)

/* Asks the machines of census->roster, which the caller has filled. -ENOMEM. */
int census_count(System *system, const Self *self, Census *census);

/* The same for the store's roster, which takes a majority. `error` says so if there is none. */
int census_take(System *system, const Self *self, Census *ret, Error *error);

/* turn_take(), with the same explanations. */
int census_take_turn(System *system, const Self *self, Error *error);

Presence *census_of(const Census *census, const Machine *machine);

/* This machine; NULL: it is not in the roster. */
Machine *census_find_self(const Census *census, const Self *self);

typedef struct Tally {
        size_t voters, voters_in, standbys_in; /* "in": they take part */
} Tally;

/* `without` may be NULL. */
Tally census_tally(const Census *census, const Machine *without);

static inline bool tally_has_majority(Tally tally) {
        return tally.voters_in > tally.voters / 2;
}

/* The names of the members that do not take part, for a message. */
void census_list_absent(const Census *census, const Machine *without, bool only_voters, Buffer *ret);

/* -EBUSY with `error`: without this member the cluster could not write any more. */
int census_check_removal(const Census *census, const Machine *member, Error *error);
