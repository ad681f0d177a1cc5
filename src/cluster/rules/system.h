#pragma once
/*
 * The seam between the rules of the cluster and the machine that they run on: its files, its service manager, the store, the
 * network, the clock and the user. cluster/system-*.c is the real one. tests/sim-cluster has another, whose calls fail and
 * whose machines lose power. A program links one of the two.
 *
 * Every call waits for its result. Texts that are returned are the caller's.
 */
#include <sys/types.h>

#include "base/clock.h"
#include "base/error.h"
#include "base/str.h"
#include "cluster/rules/authority.h"

typedef struct System System;

enum { IMAGES_PORT = 2374, JOIN_PORT = 2378, CLIENT_PORT = 2379, PEER_PORT = 2380, FLEET_PORT = 49154 };

/* ---- files ---- */

/* -ENOENT: there is none. */
int system_read(System *system, const char *path, char **ret, Error *error);

/* Whether there is such a file, or a folder with something in it. */
bool system_has(System *system, const char *path);

/* Replaces a file in one step that survives a loss of power, and makes its folder. With mode 0640 it belongs to the store's
 * group. */
int system_write(System *system, const char *path, mode_t mode, const char *text, Error *error);

/* Removes a file, or a folder with all that is in it. Absence is success. */
int system_remove(System *system, const char *path, Error *error);

/* Moves what is in a folder into a new one that only root can enter. `from` may be a mount point. Absence is success. */
int system_move(System *system, const char *from, const char *to, Error *error);

/* ---- the service manager ---- */

/* Starts a unit with the settings of now, also one that runs, and at each boot from now on. Returns once it serves, or once
 * keeper_check() has held it back. */
int system_start(System *system, const char *unit, Error *error);

/* The same, but what starts it at boot stays as it is. */
int system_restart(System *system, const char *unit, Error *error);

/* Stops a unit, and starts it at no boot. Success when it neither runs nor is known. */
int system_stop(System *system, const char *unit, Error *error);

/* Stops a unit until the next boot. */
int system_halt(System *system, const char *unit, Error *error);

bool system_is_active(System *system, const char *unit);

/* A command of "faering cluster" that fleet runs on all machines at once, as a global unit. */
typedef enum Errand {
        ERRAND_RENEW,  /* renewal_follow() */
        ERRAND_SECURE, /* conversion_follow() */
} Errand;

/* What an attempt that was cut short has left is ended first. */
int system_begin_errand(System *system, Errand errand, Error *error);
void system_end_errand(System *system, Errand errand);

/* ---- this machine ---- */

/* The host name without a domain, and with it. The second is "" if the machine has no domain. */
int system_host_name(System *system, char ret_short[static HOST_TEXT_MAX], char ret_full[static HOST_TEXT_MAX]);

/* Words, with blanks between them, of which each identifies the hardware: the firmware's UUID, or else the hardware addresses of
 * its network cards. A copy of the disk in another machine finds none of them again. "" if there are none. */
int system_hardware(System *system, char **ret);

/* Whether a numeric address in its usual form is one of this machine's. */
bool system_has_address(System *system, const char *address);

/* The address from which this machine reaches `towards`, an address or a name. NULL: that of the default route, of IPv4 or
 * else of IPv6. Sends nothing. */
int system_find_address(System *system, const char *towards, char ret[static MACHINE_ADDRESS_MAX]);

/* Whether some program listens at Docker's socket. */
bool system_has_docker(System *system);

/* ---- time, chance and the user ---- */

Usec system_now(System *system); /* monotonic */
void system_sleep(System *system, Usec time);
void system_random(System *system, void *bytes, size_t length); /* fit for secrets */

/* Prints a line for the user, or for the log. */
void system_say(System *system, const char *format, ...) _printf_(2, 3);

/* Shows `facts` and asks whether to go on. -ECANCELED with `error`: no. */
int system_confirm(System *system, const char *facts, Error *error);

/* What a command would do. Each part is whole sentences, with a line end between its lines, or "". */
typedef struct SystemPlan {
        const char *facts, *risk, *downtime, *loss;
        bool is_agreed; /* an option has answered the question, or there is none */
} SystemPlan;

enum { SYSTEM_NO_PERSON = 1 };

/* Shows the plan to a person at a terminal, with the gravest part last, and asks whether to go on. -ECANCELED with `error`:
 * no. SYSTEM_NO_PERSON: a script runs the command, and nothing was shown. */
int system_propose(System *system, const SystemPlan *plan, Error *error);

/* ---- the store ---- */

/*
 * `at` names the store that is asked. It is one of these two, or the address of a member. A member is asked at CLIENT_PORT with
 * the certificates that are in MACHINE_FOLDER at that moment.
 *
 * -EREMOTEIO with the store's own words: it refuses, or has no majority. Other errors: nobody answered. After any error a change
 * may have been made all the same.
 */
#define STORE_HERE ""              /* this machine's store, at its unix socket. On a worker it is a proxy */
#define STORE_RECOVERING "recover" /* the same while it has MACHINE_RECOVERY_SETTINGS, at RECOVERY_SOCKET */
#define RECOVERY_SOCKET "/run/faering/store/recover.sock"

/* Keys with their full paths, sorted, and their values at the same positions. Directories are not among them. */
typedef struct Keys {
        StringList paths, values;
} Keys;

typedef enum Freshness {
        READ_QUORUM, /* has every acknowledged write, and needs a majority */
        READ_LOCAL,  /* what this member has */
} Freshness;

/* Adds a key, or all keys below a directory, to `ret`, which is empty. A key that is not there is no error. */
int system_get(System *system, const char *at, const char *key, Freshness freshness, Keys *ret, Error *error);

/* `ttl`: seconds; 0: the key stays. */
int system_set(System *system, const char *at, const char *key, const char *value, unsigned ttl, Error *error);

/* The same if the key has the value `before`, or, with NULL, does not exist. -EEXIST: it is otherwise. */
int system_swap(System *system, const char *at, const char *key, const char *before, const char *value, unsigned ttl,
                Error *error);

/* Deletes a key with all below it. A key that is not there is no error. */
int system_clear(System *system, const char *at, const char *key, Error *error);

/* `mode`: a word of docs/formats/store-guard.md. At STORE_HERE. */
int system_set_guard(System *system, const char *mode, Error *error);

enum { MEMBERS_MAX = 64, MEMBER_URL_MAX = 300 };

typedef struct Member {
        uint64_t id;
        char name[HOST_TEXT_MAX];      /* "": it has never started */
        char peer_url[MEMBER_URL_MAX]; /* the first one */
        bool votes;                    /* only system_view() says it */
} Member;

typedef struct Members {
        Member items[MEMBERS_MAX];
        size_t count;
} Members;

/* The members as that store knows them. It needs no majority. */
int system_members(System *system, const char *at, Members *ret, Error *error);

/* The same with `votes`, from the port for members at `address`. Only voters' certificates are accepted there.
 * Clients and users without a key ask STORE_HERE, which version 0.2.0 does not answer. */
int system_view(System *system, const char *address, Members *ret, Error *error);

/* The ID of the leader as that store knows it, at once. 0: there is none, or nobody answers. */
uint64_t system_leader(System *system, const char *at);

/* Whether the member at `address` answers with a certificate of the cluster. *ret_votes: as it says itself. */
int system_look(System *system, const char *address, bool *ret_votes, Error *error);

/* At STORE_HERE. A new member does not vote until it has caught up. -EREMOTEIO also if another member has the URL. */
int system_add_member(System *system, const char *peer_url, uint64_t *ret_id, Error *error);
int system_update_member(System *system, uint64_t id, const char *peer_url, Error *error);

int system_remove_member(System *system, const char *at, uint64_t id, Error *error);

/* ---- the network ---- */

/* A request to the faering-join of another machine, or of this one. */
typedef struct PortCall {
        const char *host; /* address or name */
        uint16_t port;
        const char *path;
        const char *body;      /* of a POST; NULL: it is a GET */
        const char *authority; /* the server must be a voter of this CA; NULL: it may be anybody */
} PortCall;

typedef struct PortAnswer {
        unsigned status; /* of HTTP */
        char *body;
} PortAnswer;

/* 0 with any status. */
int system_call(System *system, const PortCall *call, PortAnswer *ret, Error *error);

typedef struct Knock {
        const char *address;
        uint16_t port;
        bool is_open; /* the result: a TCP connection was made */
} Knock;

/* Connects to all at once, from the address `from` unless that is NULL, and hangs up. Takes three seconds at most. */
void system_knock(System *system, const char *from, Knock *knocks, size_t count);

/* Lets system_knock() succeed at a port of this machine, without serving anything. `address` NULL: at all its addresses.
 * -EADDRINUSE, -EADDRNOTAVAIL. */
int system_listen(System *system, const char *address, uint16_t port);

/* Adds the addresses that have knocked since the last call. */
int system_hear_knocks(System *system, StringList *addresses);

void system_stop_listening(System *system);

/* Whether the fleet at `address` shows a certificate with this key, whoever has signed it. */
bool system_runs_with_key(System *system, const char *address, const char *key_digest);
