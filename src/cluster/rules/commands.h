#pragma once
/*
 * The commands that change who belongs to a cluster. All of them keep these promises, which tests/sim-cluster checks:
 *
 * - A cluster that could write before a command can write after it.
 * - A command checks everything first. COMMAND_REFUSED means that it has changed nothing.
 * - A command that was interrupted, or has failed later, shows in the status, and running it again finishes it.
 * - The last copy of the store is deleted only by an option that says so.
 *
 * Each returns 0, COMMAND_REFUSED or a negative errno, the last two with `error`. The caller makes sure that only one command,
 * or one round of the keeper, runs on a machine at a time.
 */
#include "cluster/invitation/token.h"
#include "cluster/rules/system.h"

enum { COMMAND_REFUSED = 1 };

#define TOKEN_LIFETIME ((Usec)3600 * USEC_PER_SEC)

/* What the user has said about this machine. NULL: nothing. */
typedef struct Newcomer {
        const char *name, *address;
        bool only_votes; /* for a join: its fleet gets that setting */
} Newcomer;

/* ---- beginning a cluster ---- */

int command_init(System *system, const Newcomer *newcomer, Error *error);

/* What a backup holds of the CA. "" where it has nothing. */
typedef struct SavedAuthority {
        const char *trusted, *key;
} SavedAuthority;

/* NULL if a restored cluster goes on with that CA. Otherwise a sentence that says why it gets a new one. */
const char *restore_needs_new_authority(const SavedAuthority *saved);

/* Makes the certificates that command_restore() would make, and throws them away. Needs no machine. */
int restore_check_authority(const SavedAuthority *saved, Error *error);

typedef struct Restoration {
        SavedAuthority authority;
        /* Writes the keys of the backup to MACHINE_STORE_DATA, as the data of a single member with that URL. */
        int (*write_data)(void *userdata, const char *peer_url, Error *error);
        void *userdata;
} Restoration;

int command_restore(System *system, const Newcomer *newcomer, const Restoration *restoration, Error *error);

/* ---- adding machines ---- */

typedef struct TokenOffer {
        MachineRole role; /* of those that join with it */
        Usec lifetime;
        bool others_end; /* no earlier one counts any more */
} TokenOffer;

int command_token(System *system, const TokenOffer *offer, Token *ret, Error *error);

typedef struct Invitation {
        const char *host; /* of a voter */
        uint16_t port;
        Token token;
        Newcomer newcomer;
} Invitation;

/* After a failure: whether another attempt may succeed. */
typedef enum JoinRetry {
        JOIN_RETRY_NEVER,
        JOIN_RETRY_LATER,   /* nobody answers there, or cannot admit a machine just now */
        JOIN_RETRY_RENAMED, /* another machine has the name */
} JoinRetry;

int command_join(System *system, const Invitation *invitation, JoinRetry *ret_retry, Error *error);

/* ---- taking machines out ---- */

typedef struct Leaving {
        bool force;       /* also if the cluster cannot be told. The store's data is then set aside */
        bool end_cluster; /* the last member deletes the cluster's data */
        bool yes;         /* with `force`: also if the cluster loses its majority by it */
} Leaving;

int command_leave(System *system, const Leaving *leaving, Error *error);

/* `machine`: a name or an address. */
int command_remove(System *system, const char *machine, Error *error);

/* Without `others_are_lost` it only explains the risk, and is refused with an empty `error`. */
int command_recover(System *system, bool others_are_lost, Error *error);

/* ---- certificates ---- */

int command_renew(System *system, Error *error);

/* Gives the members of a cluster that was created without certificates a CA and certificates. */
int command_secure(System *system, Error *error);

/* After that: members speak TLS to each other, and refuse plain HTTP from other machines. */
int command_secure_finish(System *system, Error *error);

/* ---- addresses ---- */

typedef struct Readdressing {
        const char *address;      /* of this machine; NULL: it is found out */
        const StringList *others; /* addresses at which other machines are now, in any order */
        bool new_hardware;        /* the disk is in another machine, and the earlier one is gone for good */
} Readdressing;

int command_readdress(System *system, const Readdressing *readdressing, Error *error);

/* ---- looking ---- */

enum { STATUS_TEXT_MAX = 200 };

/* Why a machine does not answer. */
typedef enum Absence {
        ABSENCE_OTHER,         /* `state` says it. Also: it answers */
        ABSENCE_PORT_CLOSED,   /* nothing takes connections at its address */
        ABSENCE_NEVER_STARTED, /* the same, and its store has never run */
} Absence;

typedef struct StatusMachine {
        char name[MACHINE_NAME_MAX + 1]; /* "": a member that has never started, and has no record */
        char id[MACHINE_ID_MAX];         /* of /etc/machine-id; "": not recorded */
        char address[MACHINE_ADDRESS_MAX];
        const char *role; /* "leader", "voter", "copy", "worker", or "member" if nobody can say whether it votes */
        char state[STATUS_TEXT_MAX]; /* for people: "answers", or why not */
        Absence absence;
        bool answers;
        bool votes; /* a "member" counts as a voter */
} StatusMachine;

typedef struct ClusterStatus {
        char heading[STATUS_TEXT_MAX];
        char cluster[MACHINE_NAME_MAX + 1]; /* its name */
        StatusMachine *machines;
        size_t machine_count;
        bool has_majority; /* the store that was asked has answered a quorum read */
        size_t voters, voters_answering;
        StringList notes; /* sentences: what is wrong or unfinished, and what to do */
        bool unfinished;  /* some command has to be run again */
        bool healthy;     /* all machines answer, and nothing is unfinished */
} ClusterStatus;

void cluster_status_deinit(ClusterStatus *status);

/* Changes nothing, and also works with a client's System. An error means that the machine belongs to no cluster and has
 * not begun to join one, or that the user is neither root nor in the group faering. */
int command_status(System *system, ClusterStatus *ret, Error *error);
