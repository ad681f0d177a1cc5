#pragma once
/* What the registry's files share. */
#include "base/list.h"
#include "fleet/registry/backlog.h"
#include "fleet/registry/network.h"
#include "fleet/registry/recorder-internal.h"
#include "fleet/registry/registry.h"
#include "fleet/volume/records.h"

#define REGISTRY_CENSUS_KEY "census"
#define REGISTRY_TRANSFERS_KEY "transfer"
#define REGISTRY_DISK_KEY "disk-full"
#define REGISTRY_PATHS_KEY "paths"
#define REGISTRY_ILLNESS_KEY "illness"
#define REGISTRY_RELIEF_KEY "relief"

struct Registry {
        StoreClient *client;
        char *prefix; /* with '/' at both ends */
        const RegistryTimer *timer;
        void *timer_data;
        const RegistryEvents *events;
        void *userdata;
        Map machines;
        Map units;
        Map bans;  /* "NAME/ID" → RegistryBan */
        Map moves; /* name → RegistryMove */
        Map rolls; /* name → RegistryRoll */
        Map runs;  /* name → RegistryRuns */
        Map host_names; /* a unit's name → its record; see host-names.c */
        Map full_disks; /* a RegistryMachine's id → heap string */
        Map reliefs;    /* a unit's name → RegistryRelief */
        Map texts; /* hash → RegistryText */
        List lacking; /* RegistryUnit: they have a hash whose text is not here */
        Map volumes;  /* name → RegistryVolume */
        Map pairs;    /* name → RegistryPair */
        Map transfers, copies, jobs; /* see copies.h */
        RegistryNetwork network;
        RegistryRoles roles;
        Recorder recorder;
        bool deleting; /* the event that is being mirrored is a deletion, and not an expiry */
        Census census;
        uint64_t census_index; /* of its last write; 0: there is none */
        char *epoch;           /* NULL: the store was never rewound */
        uint64_t volume_changes;
        uint64_t loads; /* see registry_loads() */
        StoreCall *checking;   /* of the epoch; NULL: it is not read */
        bool unchecked;        /* the store was away since the epoch was last read */
        char *leader, *lease;  /* the lease's machine, and its whole value */
        uint64_t life;       /* see registry_set_life(); 0: not set */
        Usec patience;       /* see registry_set_patience(); 0: not set */
        size_t split;        /* units with more than one placement */
        StoreCall *stream;   /* of events; NULL: none stands */
        StoreCall *reading;  /* of everything; NULL: it is not read */
        uint64_t begun;      /* the store's index when the stream began that stands while all is read */
        Backlog backlog;     /* what has come since then */
        uint64_t next_index; /* of the next event */
        unsigned past;       /* events in a row that were asked for one by one */
        bool told;           /* the stream that stands has had an event */
        unsigned failures;
        List reaches;        /* RegistryReach: waiting for next_index to pass theirs */
        bool loaded, readable, unreachable;
};

/* The text of a unit file by its hash. */
struct RegistryText {
        char *hash;
        char *text;
        uint64_t index;    /* of its last write */
        Usec unused_since; /* 0: a unit has it, or nobody has looked */
        bool guarded;      /* the store has it with the lines of text-guard.h */
        bool has_keys;     /* of application-keys.h */
        bool used;         /* of the sweep under way */
        size_t users;      /* units that have it; and the registry, until it is gone from there */
};

/* registry.c: calls back those who wait for what the mirror has now, up to `index`. */
void registry_settle_reaches(Registry *registry, uint64_t index, int r);

/* follow.c: nothing is under way any more. */
void registry_let_go(Registry *registry);

/* registry-write.c: sends the request with `key`, which is freed, and may be NULL for want of memory. */
int registry_write_key(Registry *registry, char *key, StoreRequest request, RegistryDone done, void *userdata);

/* registry-write.c: removes what is wanted of a unit, unless it was written since `index`, and its folder if that is empty then. */
int registry_remove_desired(Registry *registry, const char *name, uint64_t index);

/* mirror.c: carries a node of the store, or its going, over into the mirror. `quiet`: no events. -ENOMEM. */
int mirror_node(Registry *registry, const char *key, const char *value, uint64_t created, uint64_t modified, bool quiet);
int mirror_gone(Registry *registry, const char *key, bool quiet);
void mirror_clear(Registry *registry);

/* The machine, which has a key below machines/ID. NULL without memory. */
RegistryMachine *mirror_list_machine(Registry *registry, const char *id);

/* mirror-volumes.c: a key, as its parts below the prefix. Those of other subjects are passed over. `value` NULL: it is gone. */
int mirror_volume_key(Registry *registry, char *const *parts, size_t length, const char *value, uint64_t index, bool quiet);
void mirror_clear_reports(RegistryMachine *machine);
void mirror_clear_volumes(Registry *registry);

/* mirror-copies.c: the same for the keys of copies.h. */
int mirror_copy_key(Registry *registry, char *const *parts, size_t length, const char *value, uint64_t created, uint64_t index, bool quiet);
void mirror_clear_copies(Registry *registry);

/* pairs.c: the same for the keys of pairs.h. */
int mirror_pair_key(Registry *registry, char *const *parts, size_t length, const char *value, uint64_t index, bool quiet);
void mirror_clear_pair_reports(RegistryMachine *machine);
void mirror_clear_pairs(Registry *registry);

/* network.c: the same for the keys of network.h. */
int mirror_network_key(Registry *registry, char *const *parts, size_t length, const char *value, uint64_t index, bool quiet);
void mirror_clear_network(Registry *registry);

/* Tells of a change. */
void mirror_tell(Registry *registry, bool quiet, RegistryChange change, const char *subject);

/* mirror-text.c: texts of unit files, and which of them a unit has. */
int mirror_text(Registry *registry, const char *hash, const char *value, uint64_t index, bool quiet);
void mirror_text_gone(Registry *registry, const char *hash);
void mirror_clear_texts(Registry *registry);
/* By the unit's hash. */
void mirror_unit_fill_text(Registry *registry, RegistryUnit *unit);
void mirror_unit_drop_text(RegistryUnit *unit);

/* mirror-orders.c: what people and the engine have said beside placements. */
int mirror_ban(Registry *registry, const char *unit, const char *machine, const char *value);
int mirror_move(Registry *registry, const char *unit, const char *value);
/* `machine` NULL: all of the unit's. */
void mirror_ban_gone(Registry *registry, const char *unit, const char *machine);
void mirror_move_gone(Registry *registry, const char *unit);
void mirror_clear_orders(Registry *registry);

/* disks.c: the mark of a listed machine. `value` NULL: it is gone, which cannot fail and is not told. */
int mirror_disk_full(Registry *registry, const char *id, const char *value, bool quiet);
void mirror_clear_disks(Registry *registry);

/* illness.c: the keys machines/ID/illness and relief/UNIT. `value` NULL: it is gone. */
void mirror_illness(Registry *registry, const char *id, const char *value, bool quiet);
int mirror_relief(Registry *registry, const char *unit, const char *value, bool quiet);
void mirror_clear_reliefs(Registry *registry);

/* paths.c */
int mirror_paths(Registry *registry, const char *id, const char *value, bool quiet);

/* runs.c: the key done/UNIT or trial/UNIT, by `kind`. `value` NULL: it is gone. */
int mirror_runs(Registry *registry, const char *kind, const char *unit, const char *value, uint64_t index, bool quiet);
void mirror_clear_runs(Registry *registry);

/* host-names.c: the key host-names/UNIT. `value` NULL: it is gone. */
int mirror_host_name(Registry *registry, const char *unit, const char *value, uint64_t index, bool quiet);
void mirror_clear_host_names(Registry *registry);

/* roll.c: updates under way. */
int mirror_roll(Registry *registry, const char *unit, const char *value);
void mirror_roll_gone(Registry *registry, const char *unit);
void mirror_clear_rolls(Registry *registry);

/* mirror-placement.c: a unit's placements. */
int mirror_add_placement(Registry *registry, RegistryUnit *unit, const char *machine, const char *value, uint64_t created);
void mirror_remove_placement(Registry *registry, RegistryUnit *unit, const char *machine);
void mirror_clear_placements(RegistryUnit *unit);
