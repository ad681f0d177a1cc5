#pragma once
/* What a unit's [X-Fleet] section asks of the machine that it runs on. The rules are those of fleet 1.0; docs/units.md has the options of our own. */
#include "base/clock.h"
#include "fleet/unit/network-keys.h"
#include "fleet/unit/port.h"
#include "fleet/unit/volume-name.h"
#include "units/file/unitfile.h"

/* One key of MachineMetadata=: any of the values will do. */
typedef struct MetadataRule {
        char *key;
        StringList values;
} MetadataRule;

/* What a unit takes of a machine; 0: nothing is said. */
typedef struct UnitResources {
        uint64_t memory;         /* bytes */
        uint64_t memory_percent; /* of the machine's, in hundredths of a percent; instead of `memory` */
        uint64_t cpu;            /* thousandths of a CPU */
} UnitResources;

typedef enum NeedKind {
        NEED_STARTED,
        NEED_HEALTHY,
        NEED_DONE,
} NeedKind;

/* One line of Needs=. */
typedef struct UnitNeed {
        char *unit; /* a template stands for its instances */
        NeedKind kind;
} UnitNeed;

/* What a unit says about the copies of its volumes (docs/data.md). */
typedef struct UnitCopying {
        Usec every, keep, pause; /* CopyEvery=, CopyKeep=, CopyPause=; 0: not said */
        StringList to;           /* CopyTo=: host names, as in MachineName= */
        char *before;            /* CopyBefore=: a command for /bin/sh; NULL: none */
        Usec recover_after;      /* RecoverAfter=; 0: a person recovers the data */
        uint64_t mirror;         /* Mirror=, in bytes; 0: not said */
} UnitCopying;

#define UNIT_RECOVER_AFTER_MIN (20 * USEC_PER_SEC)
#define UNIT_MIRROR_MIN ((uint64_t)512 << 20)
#define UNIT_MIRROR_MAX ((uint64_t)4 << 40)
#define UNIT_COPY_KEEP_DEFAULT (7 * 24 * 3600 * USEC_PER_SEC)
#define UNIT_COPY_PAUSE_DEFAULT (10 * USEC_PER_SEC)

/* The [X-Fleet] section, and what [Service] says of resources. Owns its strings. */
typedef struct UnitRequirements {
        bool global;
        bool serves_voters;     /* a global unit of the cluster's own, which also a machine that only votes must run */
        char *machine_id;       /* full or of MACHINE_ID_SHORT characters; NULL: any machine */
        StringList peers;       /* MachineOf=: exact names, all must be on the machine */
        StringList conflicts;   /* globs */
        StringList replaces;    /* globs */
        MetadataRule *metadata; /* all rules must hold */
        size_t n_metadata;

        /* keys of our own (docs/units.md) */
        StringList avoids; /* Avoids=: globs; as conflicts, but only a wish */
        StringList
                image_holders;   /* ImageOn= in [X-Faering]: IDs of machines that it prefers to others with less load */
        char *spread;            /* Spread=: a metadata key whose values share the group; NULL */
        char *spread_group;      /* its second word, or the template, or the unit's name; NULL without spread */
        UnitResources resources; /* Memory=, CPU=; of [Service] MemoryMax=, CPUQuota= */
        uint64_t move_after;     /* MoveAfterFailures=; 0: never */
        Usec failures_within;    /* FailuresWithin= */
        bool stop_on_partition;  /* OnPartition=stop */
        bool no_overlap;         /* Overlap=no: it never runs on two machines, also not while it moves */
        char *health_check;      /* HealthCheck=; see fleet/unit/health-check.h; NULL: none */
        Usec health_interval, health_timeout;
        StringList volumes; /* Volume=: normalized, each once. Invalid names are kept: such a unit must not run */

        /* see application-keys.h; the lists have each value once */
        StringList together;      /* Together=: names of groups */
        StringList machine_names; /* MachineName=: any of these host names will do */
        StringList files;         /* Files=: NAME@VERSION */
        StringList paths;         /* NeedsPath=: normalized */
        StringList empty_paths;   /* those of them that may be empty directories */
        UnitPort *ports;
        size_t n_ports;
        UnitNeed *needs;
        size_t n_needs;
        bool once;
        bool uses_store;
        bool has_same_data;   /* SameData= */
        StringList same_data; /* with that, the pattern of each of `volumes`, in their order; see same-data.h */
        UnitCopying copying;
        UnitNetworking networking;
        char *fault; /* the first invalid value of these keys, and why: such a unit must not run. NULL: none */
} UnitRequirements;

#define UNIT_HEALTH_INTERVAL_DEFAULT (5 * USEC_PER_SEC)
#define UNIT_HEALTH_TIMEOUT_DEFAULT (2 * USEC_PER_SEC)
#define UNIT_HEALTH_TIME_MIN (100 * USEC_PER_MSEC)

#define UNIT_FAILURES_WITHIN_DEFAULT (600 * USEC_PER_SEC)

void unit_requirements_deinit(UnitRequirements *requirements);
#define _cleanup_unit_requirements_ _cleanup_(unit_requirements_deinit)

/* Reads the section; keys it does not know are passed over. With a `name`, %n %N %p %i are replaced; NULL: they stay.
 * -ENOMEM. */
int unit_requirements_read(const UnitFile *file, const char *name, UnitRequirements *ret);

/* Appends the volumes of a unit file's text, as unit_requirements_read() finds them. Cheap for a text without any. A global unit has
 * none, and neither has a text that cannot be parsed. -ENOMEM. */
int unit_text_volumes(Slice text, const char *name, StringList *volumes);

/* Those of a unit without an [X-Fleet] section. */
extern const UnitRequirements unit_requirements_plain;

/* Whether they ask for nothing, but perhaps for resources. */
bool unit_requirements_are_plain(const UnitRequirements *requirements);

/* A copy of its own. -ENOMEM. */
int unit_requirements_copy(const UnitRequirements *requirements, UnitRequirements *ret);

/* What the unit takes of a machine with so much memory. */
uint64_t unit_resources_memory(const UnitResources *resources, uint64_t machine_memory);

/* Whether a key of [X-Fleet] is one of fleet's, or one of our own. */
bool unit_requirement_is_known(const char *key);

/* The key that may have been meant, or NULL. */
const char *unit_requirement_near(const char *key);
