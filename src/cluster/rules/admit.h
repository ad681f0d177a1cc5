#pragma once
/* Admits a machine that asks with a token: signs its certificate, and makes it a member of the store or a worker. */
#include "cluster/rules/join.h"

/* The "cause" of a refusal. Older voters send none, and older newcomers read none, so the message's first words must not change. */
#define ADMIT_CAUSE_NAME_TAKEN "name-taken"
#define ADMIT_NAME_TAKEN "another machine of the cluster is called"

/* Tokens are keys below this one, without their secrets. */
#define TOKENS_KEY "/_faering/tokens"

/* -EACCES: no such token counts now. -ENOTUNIQ: the name is taken. -EEXIST: the address or the ID is another machine's. -EINVAL: the request makes no
 * sense. -EHOSTUNREACH: the newcomer cannot be reached. Others: the store could not do it. All with `error`, for the newcomer. */
int admit(System *system, const Authority *authority, const JoinRequest *request, JoinAnswer *ret, Error *error);

/* Takes a member or a worker off the store's lists. Its record stays, which is harmless. */
int admission_undo(System *system, const char *at, const Machine *machine, Error *error);

/* A worker may have only a DNS name that begins with its own name. Otherwise it could pose as a voter to clients. */
void admit_host(Identity *identity, const char *host);
