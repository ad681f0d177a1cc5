#pragma once
/*
 * How a machine asks the members of its cluster what it has missed (docs/formats/cluster-machines.md). Both sides sign with their
 * machine keys, which the other side has recorded earlier. No CA is involved: the old one is worth nothing, since a removed voter
 * has its key, and the asker does not know the new one yet.
 */
#include "cluster/rules/self.h"

/* What a member thinks of the machine that asks. */
typedef enum Standing {
        STANDING_UNSURE,     /* it cannot tell */
        STANDING_MEMBER,     /* it belongs to the cluster, as a voter or a worker */
        STANDING_REMOVED,    /* no machine of the cluster has its key */
        STANDING_SUPERSEDED, /* a machine with its key has moved to another address since */
        STANDING_COPY,       /* it wants to move, but a machine with its key runs at the old address */
} Standing;

const char *standing_name(Standing standing);

/* ---- the envelope of both messages ---- */

/* Signs `content`, which must have a "kind". NULL without memory. */
char *hello_seal(const json_t *content, const char *certificate, const char *key);

typedef struct Opened {
        json_t *envelope, *content;
        const char *certificate; /* borrowed from the envelope. Nobody has checked who signed it */
        char key[KEY_DIGEST_MAX];
        char address[MACHINE_ADDRESS_MAX]; /* where the sender says it is */
        Identity identity;
} Opened;

/* -EINVAL: it is not a message of that kind, or the key of its certificate has not signed it. */
int hello_open(Slice text, const char *kind, Opened *ret);
void opened_deinit(Opened *opened);
#define _cleanup_opened_ _cleanup_(opened_deinit)

/* ---- asking ---- */

typedef struct Reply {
        Opened message;
        const Machine *from; /* in the asker's roster */
        bool is_recorded;    /* by its key. Otherwise only its address is believed */
        unsigned moves, generation;
        bool trusts_older, has_majority;
        Standing standing;
} Reply;

typedef struct Replies {
        Reply *items;
        size_t count;
} Replies;

void replies_deinit(Replies *replies);
#define _cleanup_replies_ _cleanup_(replies_deinit)

/* Asks all members of self->roster, and whoever is at one of the roster's hints. Members record the address in self->own, unless it
 * is a `trial`. The replies point into self->roster. -ENOMEM. */
int hello_ask(System *system, const Self *self, bool trial, Replies *ret);

/* Whether that member is further in the renewals of the CA than this machine. */
bool reply_is_ahead(const Reply *reply, const Self *self);

/* The reply that knows most about the cluster, among those that know more than this machine and that most of these vouch for.
 * NULL: there is none. *ret_disputed: some know more, but they disown each other. */
const Reply *replies_find_best(const Replies *replies, const Self *self, bool *ret_disputed);

/* -EPERM with `error`, which says what to do: the reply does not accept this machine. */
int reply_check_standing(const Reply *reply, const Self *self, Error *error);
