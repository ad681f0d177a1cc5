#pragma once
/*
 * Admits a machine that asks with a token: signs its certificate and makes it a member of the store. Also keeps the list of
 * tokens, which is in the store, without their secrets.
 */
#include "cluster/rules/join.h"
#include "cluster/rules/json-text.h"
#include "storeclient/store-link.h"

#define TOKEN_LIFETIME ((Usec)3600 * USEC_PER_SEC)

typedef struct TokenOffer {
        uint8_t authority[TOKEN_PART]; /* fingerprint */
        MachineRole role;              /* of those that join with it */
        Usec lifetime;
        bool others_end; /* no earlier one counts any more */
} TokenOffer;

/* Writes a new token into the store's list. */
int token_create(StoreLink *store, const TokenOffer *offer, Token *ret, Error *error);

/* None counts any more. */
int tokens_end(StoreLink *store, Error *error);

/* -EACCES: no such token counts now. -EEXIST: the name or the address is another member's. -EINVAL: the request makes no sense. Others: the
 * store could not do it. All with `error`, for the one who asks; the store is then as it was. */
int admit(StoreLink *store, const Authority *authority, const JoinRequest *request, JoinAnswer *ret, Error *error);

/* A renewal (renewal.h) is under way as long as "trust" is there. */
#define RENEWAL_KEY "/_faering/renewal"

/* Workers are a list in the store, too, where its guard finds them. *ret: a directory with a node for each, never NULL; the caller's. */
int workers_list(StoreLink *store, StoreNode **ret, Error *error);
const char *worker_address(const StoreNode *worker); /* its name is store_node_name() */
int worker_remove(StoreLink *store, const char *name, Error *error);

/* Takes back what admit() did for a machine of that name. */
int admission_undo(StoreLink *store, const char *name, const JoinAnswer *answer, Error *error);
