#pragma once
/*
 * What the store holds about volumes, as JSON (docs/formats/fleet-volumes.md): a record for each volume, each machine's
 * report on it, and the census of machines that may have data.
 *
 * "Epoch" is the value of the key "rewound", or "" without it. It changes whenever the store may have lost changes.
 */
#include <jansson.h>

#include "base/buffer.h"
#include "base/error.h"

/* Generations of people's orders are milliseconds since 1970. Anything above this is not one of ours. */
#define VOLUME_GENERATION_MAX ((uint64_t)1 << 52)

enum { FENCE_FORMAT = 1 };

typedef enum VolumeState {
        VOLUME_OPEN,       /* no home yet: the machines are asked for data */
        VOLUME_RELEASED,   /* no home, and a person has allowed an empty one */
        VOLUME_CREATING,   /* the home is to make it empty, and to mark it */
        VOLUME_ADOPTING,   /* the home is to mark the data that it has */
        VOLUME_SETTLED,    /* the only state in which units run */
        VOLUME_DISPUTED,   /* a later generation has turned up, so a person must choose */
        VOLUME_FILLING,    /* a command is copying data to the home */
        VOLUME_REMOVING,   /* a command is deleting the data on the home */
        VOLUME_REMOVED,    /* only the generation is left, so that the next volume of this name gets a higher one */
        VOLUME_HELD,       /* a transfer keeps the units away; see fleet/copy/steps.h */
        VOLUME_ARRIVING,   /* the home is to mark the data that a transfer has brought */
        VOLUME_UNREADABLE, /* never written: the record is damaged */
        VOLUME_NEWER,      /* never written: the record has a later format */
} VolumeState;

/* Of a record that is read, the strings are its own. For writing they may be borrowed. */
typedef struct VolumeRecord {
        VolumeState state;
        const char *machine; /* "": no home */
        uint64_t generation;
        const char *epoch; /* in which it was written */
} VolumeRecord;

typedef enum VolumeContent {
        VOLUME_NOTHING,
        VOLUME_EMPTY, /* the volume or path exists */
        VOLUME_DATA,
} VolumeContent;

/* What a machine finds on its disks. */
typedef struct VolumeFinding {
        VolumeContent content;
        uint64_t mark; /* the generation that is kept with the data; 0: none */
        uint64_t seen; /* the highest generation that this machine has marked, or has seen settled anywhere */
        /* Not part of a report: */
        uint64_t incoming; /* the generation of the transfer that has brought the data; 0: none, or it is marked */
        bool whole;        /* that transfer has brought all of it */
} VolumeFinding;

/* The home's declaration that all users of the volume go silent with its registration (docs/formats/recovery.md). */
typedef struct VolumeFence {
        uint64_t ttl_sec; /* of that registration; 0: nothing is declared */
        uint64_t
                copy_rank; /* of the newest whole copy elsewhere, in milliseconds; 0: there is none, or it is overdue */
        uint64_t generation;  /* that it is about, if the report cannot say so by its mark; otherwise 0 */
        bool is_proven;       /* the units have been healthy on this generation */
        bool is_leaving;      /* the machine or its daemon is being shut down */
        StringList addresses; /* of the group's containers, sorted */
} VolumeFence;

bool volume_fence_equals(const VolumeFence *a, const VolumeFence *b);
void volume_fence_deinit(VolumeFence *fence);

/* What an ill disk does to a volume (docs/formats/illness.md). */
typedef enum VolumeHarm {
        VOLUME_UNHARMED,
        VOLUME_HARM_UNWRITABLE,
        VOLUME_HARM_UNREADABLE,
        VOLUME_HARMS,
} VolumeHarm;

extern const char *const volume_harm_names[VOLUME_HARMS];

/* A machine's answer to one version of a record. It also promises that no unit there uses the volume, unless that
 * version makes the machine its settled home, or the fence has silenced the units for a recovery. Strings as in VolumeRecord. */
typedef struct VolumeReport {
        uint64_t asked; /* the store's index of that version */
        const char *epoch;
        VolumeFinding found;
        const char *problem; /* why it could not look, or mark; "": none */
        VolumeFence fence;
        VolumeHarm harm;
        const char *same_data; /* from the home: its pattern of SameData=, for those who do not ask fleet; NULL: none */
} VolumeReport;

typedef struct CensusEntry {
        char *id, *hostname;
        char *epoch; /* the last one in which the cluster had the machine */
} CensusEntry;

/* The machines that may have data. Unlike their own keys, it survives a restore. */
typedef struct Census {
        CensusEntry *entries; /* by ID */
        size_t length, capacity;
        bool incomplete; /* it was begun after a rewind, so machines from before that are not in it */
} Census;

void volume_record_deinit(VolumeRecord *record);
void volume_report_deinit(VolumeReport *report);
void census_deinit(Census *census);
#define _cleanup_census_ _cleanup_(census_deinit)

/* These append, and return 0 or -ENOMEM. */
int volume_record_write(const char *name, const VolumeRecord *record, Buffer *to);
/* In a format that version 0.4.0 leaves alone. It would recover such a volume from an old copy. */
int volume_record_write_mirrored(const char *name, const VolumeRecord *record, Buffer *to);
int volume_report_write(const VolumeReport *report, Buffer *to);
int census_write(const Census *census, Buffer *to);

/* What cannot be understood is VOLUME_UNREADABLE or VOLUME_NEWER: it must not look like a new volume. -ENOMEM. */
int volume_record_read(const char *text, VolumeRecord *ret);

/* The same for an object, which may be NULL. The record borrows from it. */
VolumeRecord volume_record_from_json(const json_t *object);

/* -EBADMSG, -ENOMEM. */
int volume_report_read(const char *text, VolumeReport *ret);
int census_read(const char *text, Census *ret);

/* Adds an entry or replaces it. Copies all. -ENOMEM. */
int census_put(Census *census, const char *id, const char *hostname, const char *epoch);
void census_remove(Census *census, const char *id);
const CensusEntry *census_find(const Census *census, const char *id);

/* A volume's name as one part of a key, and back. Heap strings; NULL without memory. */
char *volume_key_from_name(const char *name);
char *volume_name_from_key(const char *key);

static inline bool volume_finding_has_data(const VolumeFinding *found) {
        return found->content == VOLUME_DATA || found->mark > 0;
}
