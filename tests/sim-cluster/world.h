#pragma once
/*
 * The simulated world: hosts, their stores, the processes that run the real rules on them, and an administrator.
 *
 * There is one world, because authority.h has no argument that could name another. Texts and Data are immutable and live until
 * the seed ends, so that a copy of a disk is a copy of a struct.
 */
#include <assert.h>
#include <errno.h>
#include <inttypes.h>
#include <stdio.h>

#include "base/random.h"
#include "cluster/rules/commands.h"
#include "cluster/rules/paths.h"
#include "cluster/rules/port.h"

#define SECONDS(count) ((Usec)(count) * USEC_PER_SEC)
#define TICK (500 * USEC_PER_MSEC)
#define STORE_LOG MACHINE_STORE_DATA "/log"
#define USER_KEYS "/app"

enum {
        HOSTS_MAX = 7,
        FILES_MAX = 64,
        SEATS_MAX = 16,
        LINES_MAX = 128,
        KEY_PAIRS_MAX = 1024,
        TRUSTED_MAX = 64,
        TOUCHES_MAX = 256,
        LISTENERS_MAX = 8,
        STORY_LINES = 40,
        VIOLATION_MAX = 600,
};

typedef struct Host Host;
typedef struct Order Order;
typedef System Process; /* each process has a System of its own */

/* ---- certificates ---- */

typedef struct Certificate {
        unsigned key, issuer; /* numbers of key pairs; 0: it is no certificate */
        unsigned generation;
        Identity identity;
} Certificate;

/* What a TLS connection shows and trusts. */
typedef struct Credentials {
        Certificate shown; /* empty unless its key is there as well */
        unsigned trusted[TRUSTED_MAX];
        size_t trusted_count;
} Credentials;

typedef struct KeyPair {
        Usec made;
        bool is_forged; /* of a CA that a removed voter has made */
} KeyPair;

/* ---- the store's data ---- */

typedef struct Entry {
        const char *path, *value;
        Usec expires; /* 0: never */
} Entry;

typedef struct Seat {
        uint64_t id;
        const char *name, *client; /* "" until the member has published them; `client` is an address */
        const char *url, *address; /* for members */
        uint16_t port;
        bool tls, votes;
        unsigned key; /* the machine's, for the checks */
} Seat;

/* The history of one cluster. A restore or a forced start begins another. */
typedef struct Line {
        const struct Data *latest;
        bool is_given_up; /* a member has gone on without it, by "recover" */
        bool is_split;    /* the line that it came from has gone on as well */
        struct Line *origin;
        uint64_t acknowledged;       /* a bit for each key that a user has written */
        Usec removed[KEY_PAIRS_MAX]; /* when the machine with that key was removed; 0: never */
} Line;

typedef struct Data {
        Line *line;
        uint64_t cluster; /* members of other clusters do not talk to each other */
        uint64_t term, index;
        Seat seats[SEATS_MAX];
        size_t seat_count;
        const uint64_t *removed;
        size_t removed_count;
        const Entry *entries; /* sorted */
        size_t entry_count;
        bool tls_only;
} Data;

/* ---- hosts ---- */

typedef struct File {
        const char *path, *text;
        mode_t mode;
        const Data *data; /* of a store's log */
        uint64_t member;
} File;

typedef struct Disk {
        File files[FILES_MAX];
        size_t count;
} Disk;

typedef enum UnitKind { UNIT_STORE, UNIT_ENGINE, UNIT_FLEET, UNIT_JOIN, UNIT_KEEPER, UNIT_KINDS } UnitKind;

typedef struct Unit {
        bool enabled;
        enum { UNIT_INACTIVE, UNIT_STARTING, UNIT_ACTIVE, UNIT_FAILING } state;
        const char *trouble;
        const char *listens; /* address; NULL: nowhere */
        Process *process;    /* that starts it, or the keeper */
} Unit;

typedef struct Store {
        bool runs, is_proxy, has_tls, takes_plain, odd_voters, is_recovering;
        const char *name, *advertised;
        const char *peer_address, *client_address; /* NULL: loopback only */
        uint64_t id;
        const Data *data;
        Host *leader;
        Usec next_election, even_since, ends;
        const char *known[SEATS_MAX]; /* a proxy's members */
        size_t known_count, preferred;
        Usec next_refresh;
} Store;

struct Host {
        const char *name, *address, *hardware;
        bool has_power;
        bool is_hidden; /* behind NAT or a firewall: it reaches others, and they do not reach it */
        bool is_copy;   /* it has the key of a machine that is elsewhere */
        bool is_rogue;  /* a removed voter that tells lies, or a machine that it has misled */
        bool has_new_hardware;
        Usec last_alone; /* when it last could not reach an honest voter that knows it */
        unsigned side;   /* hosts on different sides do not reach each other */
        Disk disk;
        Credentials credentials; /* as the files are now */
        Unit units[UNIT_KINDS];
        Store store;
        Port port;
        Credentials port_credentials;
        Process *answering; /* the port's request */
        bool fleet_has_tls;
        const char *fleet_id;
        Usec next_presence;
        const char *errands_begun[2]; /* the value of each errand's key for which it has run */
        Process *errands[2];
        Process *lock;
        Order *unfinished; /* the administrator's last command here, if it has not ended well */
};

/* ---- the administrator's commands ---- */

typedef enum Verb {
        VERB_INIT,
        VERB_TOKEN,
        VERB_JOIN,
        VERB_LEAVE,
        VERB_REMOVE,
        VERB_RENEW,
        VERB_RECOVER,
        VERB_SECURE,
        VERB_FINISH,
        VERB_READDRESS,
        VERB_RESTORE,
        VERB_STATUS,
        VERB_KINDS,
} Verb;

typedef struct Backup {
        const Data *data;
        SavedAuthority authority;
} Backup;

/* Something that a command has changed, and what it was before. */
typedef struct Touch {
        enum { TOUCH_FILE, TOUCH_KEY, TOUCH_MEMBER, TOUCH_UNIT } kind;
        const Host *host;
        const char *name, *before, *after; /* NULL: not there */
} Touch;

struct Order {
        Host *host;
        Verb verb;
        Newcomer newcomer;
        TokenOffer offer;
        Token token;
        const char *target; /* the voter to join, or the machine to remove */
        Leaving leaving;
        bool others_are_lost, new_hardware, names_others;
        Backup backup;
        bool says_yes;
        bool was_begun; /* some command is unfinished, and this one may only finish it */

        unsigned interrupt_at, lose_answer_at; /* counts of changing calls; 0: never */
        bool reboots;

        /* What became of it. */
        struct Outcome {
                int r;
                bool has_ended, was_interrupted, has_lost_answer, has_agreed;
                bool is_unfinished, is_healthy; /* of a status */
                unsigned changes;
                const char *said; /* all that the user has seen */
                Touch touches[TOUCHES_MAX];
                size_t touch_count;
        } outcome;
};

/* ---- processes ---- */

struct System {
        Host *host; /* NULL: the slot is free */
        const char *name;
        void (*run)(Process *process);
        void *argument;
        Order *order; /* for which it works, or NULL */
        Usec wakes;
        bool is_dead; /* it only unwinds: its calls fail, and its time is its own */
        unsigned dead_calls;
        struct {
                const char *address; /* NULL: all */
                uint16_t port;
        } listeners[LISTENERS_MAX];
        size_t listener_count;
        StringList knocks;
};

typedef enum Count {
        COUNT_DONE, /* and one for each further Verb */
        COUNT_REFUSED = COUNT_DONE + VERB_KINDS,
        COUNT_FAILED,
        COUNT_INTERRUPTED,
        COUNT_ANSWERS_LOST,
        COUNT_ADVICE,
        COUNT_QUESTIONS,
        COUNT_POWER_CUTS,
        COUNT_PARTITIONS,
        COUNT_DISKS_LOST,
        COUNT_COPIES,
        COUNT_MOVES,
        COUNT_ROGUES,
        COUNT_MISLED,
        COUNT_SET_ASIDE,
        COUNT_CAUGHT_UP,
        COUNT_ELECTIONS,
        COUNT_HEALTHY,
        COUNT_KINDS,
} Count;

typedef struct World {
        Random random;
        Usec now, next_tick;
        bool verbose, failed, uses_ipv6;
        char violation[VIOLATION_MAX];
        const char *story[STORY_LINES];
        size_t told;
        uint64_t digest, counts[COUNT_KINDS];
        Host hosts[HOSTS_MAX];
        size_t host_count;
        Line *lines[LINES_MAX];
        size_t line_count;
        KeyPair key_pairs[KEY_PAIRS_MAX];
        unsigned key_pair_count, serial, user_keys;
        Backup backup;
        Process *current;
} World;

extern World world;

#define hosts_foreach(host) for (Host *host = world.hosts; host < world.hosts + world.host_count; host++)
#define seats_foreach(seat, data)                                                                                      \
        for (const Seat *seat = (data)->seats; seat < (data)->seats + (data)->seat_count; seat++)

/* world.c */
void world_run(uint64_t seed, bool verbose);
void world_pass(Usec time);
void *world_alloc(size_t size); /* zeroed; freed when the next seed begins */
const char *text(const char *format, ...) _printf_(1, 2);
unsigned draw(size_t bound);
bool chance(unsigned percent);
void tell(const char *format, ...) _printf_(1, 2);
void violate(const char *format, ...) _printf_(1, 2);

/* process.c */
Process *process_start(Host *host, const char *name, void (*run)(Process *process), void *argument);
void process_kill(Process *process); /* NULL is allowed */
void processes_kill(const Host *host);
void processes_run_until(Usec end);
void processes_end(void);
Process *process_find_listener(const Host *host, const char *address, uint16_t port);
bool process_lock(Process *process); /* waits for the host's lock; false: it has died */
void process_unlock(Process *process);
bool call_fails(Process *process, Error *error);   /* begins a call that only looks */
bool change_fails(Process *process, Error *error); /* begins a call that changes something, and may be the last */
bool answer_is_lost(Process *process, Error *error);
void process_touch(Process *process, Touch touch);

/* authority.c */
Certificate certificate_parse(const char *text);
Credentials credentials_parse(const char *trusted, const char *certificate, const char *key);
bool credentials_trust(const Credentials *credentials, unsigned issuer);
unsigned secret_parse(const char *text); /* the number of a key pair; 0: it is no key */

/* disk.c */
File *disk_find(Host *host, const char *path);
const char *disk_read(Host *host, const char *path); /* NULL: not there */
File *disk_write(Host *host, const char *path, const char *contents);
void disk_remove(Host *host, const char *path);
const char *disk_setting(Host *host, const char *path, const char *name); /* NULL: not set */

/* hosts.c */
const char *address_url_of(const char *scheme, const char *address, unsigned port);
const char *address_new(unsigned network);
void host_install(Host *host); /* an empty disk with a new machine ID */
bool host_is_on(Host *host);
bool host_is_free(Host *host);
bool host_is_voter(Host *host); /* on, and a member of some cluster */
bool host_has_moved(Host *host);
void host_new_id(Host *host);
void host_power_on(Host *host);
void host_power_off(Host *host);
Host *host_pick(bool (*fits)(Host *host)); /* NULL: none fits */

/* units.c */
void unit_start(Host *host, UnitKind kind);
void unit_stop(Host *host, UnitKind kind);

/* daemons.c */
const char *daemon_listens(Host *host, const char *urls, uint16_t port,
                           const char **ret_address); /* NULL, or why it cannot */
const char *daemon_begin(Host *host, UnitKind kind);  /* the same */
void daemon_end(Host *host, UnitKind kind);
void keeper_run(Process *process);
void fleet_tick(Host *host);

/* data.c */
Data *data_found(uint64_t cluster, const Data *from); /* a new line, with the keys of `from` if that is not NULL */
Data *data_copy(const Data *data);
const Entry *data_find(const Data *data, const char *path);
void data_set(Data *data, const char *path, const char *value, unsigned ttl);
void data_clear(Data *data, const char *path);
void data_expire(Data *data);
uint64_t data_user_keys(const Data *data);
const Seat *data_seat(const Data *data, uint64_t id);
void seat_set_url(Seat *seat, const char *url);
Seat *data_add_seat(Data *data, const char *url);
void data_remove_seat(Data *data, uint64_t id);
bool data_has_removed(const Data *data, uint64_t id);
size_t data_voters(const Data *data);
bool data_lists_worker(const Data *data, const Certificate *certificate);
bool path_is_below(const char *path, const char *top); /* or is `top` itself */

/* store.c */
bool store_is_member(const Host *host);
Host *store_dial(Host *from, const char *address, uint16_t port, bool tls);
bool store_dials(Host *from, Host *to);
bool stores_are_connected(Host *a, Host *b);
Host *store_leader(Host *member); /* NULL unless it has one that has a majority */
void store_commit(Host *leader, Data *next);
void store_keep(Host *host, const Data *data);
void stores_tick(void);
Host *line_leader(const Line *line);

/* store-begin.c */
const char *store_begin(Host *host); /* NULL, or why it cannot */
bool store_is_ready(const Host *host);

/* store-calls.c */
Host *store_behind(Host *host); /* the member that answers at its socket, or NULL */
void proxy_tick(Host *host);

/* network.c */
Host *network_find(const Host *from, const char *address);
bool network_accepts(const Host *host, const char *address, uint16_t port);
bool tls_connects(const Credentials *client, const Credentials *server);

/* orders.c */
Order *order_new(Host *host, Verb verb);
const char *order_words(const Order *order);
const char *verb_name(Verb verb);
void order_run(Order *order); /* until it ends, without checks */
Order *status_of(Host *host);

/* administrator.c */
void administrator_give(Order *order); /* with all checks */
Order *administrator_repeat(const Order *order);
Order *administrator_invite(Host *host, Host *voter, MachineRole role); /* NULL: it gets no token */
void administrator_follow(const Order *earlier);                        /* the advice that it has printed */
void administrator_found(void);
void administrator_step(void);

/* faults.c */
void fault_step(void);

/* checks.c */
typedef struct Before {
        bool could_write[LINES_MAX];
        uint64_t copies; /* user keys that are on some disk */
        Line *line;      /* of the command's host */
        Host *target;    /* of a removal */
        Line *lines[HOSTS_MAX];
        unsigned key_pairs;  /* made so far */
        bool was_deciding;   /* one had not got so far, and may be called off */
        bool was_recovering; /* its store served nobody but "recover" */
        bool was_leaving;    /* an earlier "leave" on the host had decided, and was cut short */
        bool had_moved;      /* the host had lost its address */
} Before;

Line *host_line(Host *host); /* the cluster that counts it among its machines, or NULL */
bool host_is_back(Host *host);
void check_before(Order *order, Before *ret);
void check_after(Order *order, const Before *before);
void check_step(void);
void check_tick(void);
void check_handover(unsigned receiver, unsigned authority);

/* end.c */
void world_end(void);
