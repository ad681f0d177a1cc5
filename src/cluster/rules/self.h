#pragma once
/* What this machine's disk says about its place in a cluster. */
#include "cluster/rules/paths.h"
#include "cluster/rules/roster.h"

typedef struct Self {
        char *trusted, *certificate;
        char *key, *authority_key; /* "" if the user may not read it; the second also on a worker */
        Identity identity;         /* as the certificate says it */
        char cluster[MACHINE_NAME_MAX + 1];
        unsigned generation; /* of the CA that has signed the certificate */
        Roster roster;
        Machine own; /* its address is ahead of the certificate's while "readdress" is under way */
} Self;

/* -ENOENT with `error`: the machine belongs to no cluster. */
int self_read(System *system, Self *ret, Error *error);
void self_deinit(Self *self);
#define _cleanup_self_ _cleanup_(self_deinit)

/* The same, and -EPERM with `error` on a worker. */
int self_read_voter(System *system, Self *ret, Error *error);

int self_read_id(System *system, char ret[static MACHINE_ID_MAX], Error *error);

/* Whether it trusts a CA that is older than its own: the last step of a renewal is missing. */
bool self_trusts_older(const Self *self);

/* -EBUSY with `error`: it trusts several CAs, as during a renewal. What is signed then would not last. */
int self_check_single_authority(const Self *self, Error *error);

/* ---- address and hardware ---- */

/* -EADDRNOTAVAIL with `error`, which names the old address, the new one and the cure: the machine has lost its address. */
int self_check_address(System *system, const Self *self, Error *error);

/* Notes which hardware this is, if the machine has that address. A worker behind NAT never has it. */
int self_record_hardware(System *system, const char *address, Error *error);

/* Whether the disk is in other hardware than was noted, or has got another machine ID. */
bool self_is_copy(System *system, const Self *self);

/* What to do on a machine whose disk is a copy. */
#define ADVICE_NEW_ID                                                                                                  \
        "\"rm -f /var/lib/dbus/machine-id; systemd-id128 new > /etc/machine-id; reboot\" gives it an ID of its own"

#define ADVICE_FOR_COPY                                                                                                \
        "\"faering cluster leave --force\" frees it and deletes no data, " ADVICE_NEW_ID ", and then it can join"

/* ---- MACHINE_UNFINISHED: the verb of a command, and after a blank how far it has come ---- */

typedef struct Unfinished {
        char verb[16]; /* "": nothing is unfinished */
        char step[16];
} Unfinished;

/* The steps of "leave" in which only the machine's own files are left. */
#define LEAVE_DELETES "delete"
#define LEAVE_SETS_ASIDE "keep"

Unfinished unfinished_read(System *system);
int unfinished_write(System *system, const char *verb, const char *step, Error *error);
int unfinished_end(System *system, Error *error);

/* -EBUSY with `error`: a command other than `verb` is unfinished on this machine. */
int unfinished_check_other(System *system, const char *verb, Error *error);
