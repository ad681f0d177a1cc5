#pragma once
/*
 * Instances that hold the same data (SameData=), as the mirror shows them: which of them work, which one is copied, and
 * which copies they have in common. Faering replicates nothing. It takes a healthy instance to have all the data.
 */
#include "fleet/registry/copies.h"
#include "fleet/schedule/same-data.h"

/* One instance. Borrows all. */
typedef struct Replica {
        const PictureUnit *unit;
        const char *volume; /* its own of the pattern */
        const char *home;   /* the machine on which that is ready and can be read; NULL: there is none */
        bool works;         /* it runs there, and passes its health check */
        size_t roles;       /* that it holds */
} Replica;

typedef struct Replicas {
        const char *pattern; /* NULL: the volume is an ordinary one, and there are no items */
        Replica *items;      /* by the names of their units */
        size_t length;
} Replicas;

void replicas_deinit(Replicas *replicas);
#define _cleanup_replicas_ _cleanup_(replicas_deinit)
#define replicas_foreach(replicas, replica)                                                                            \
        for (const Replica *replica = (replicas)->items; (size_t)(replica - (replicas)->items) < (replicas)->length;   \
             replica++)

/* Finds the instances that hold the volume's data, including its own. Fills a zeroed list. -ENOMEM. */
int replicas_find(const Registry *registry, const Picture *picture, const char *volume, Replicas *replicas);

/* NULL: the volume is none of theirs. */
const Replica *replicas_of_volume(const Replicas *replicas, const char *volume);

/* Whether an instance works whose volume is another than this one. */
bool replicas_can_spare(const Replicas *replicas, const char *volume);

/* The name that the copy has for the data of the pattern. Borrowed. NULL: it lacks that data. */
const char *replicas_name_in(const CopyManifest *copy, const char *pattern);

/* The newest regular copy of that data. One on a machine that runs comes before others. NULL: there is none. */
const RegistryNote *replicas_best_copy(const Registry *registry, const char *pattern);

/*
 * The instance that is to be copied: one that works, with as few roles as possible. Among equals it is the one that was
 * copied last, so that only changes are sent. NULL: no volume can be read.
 */
const Replica *replicas_choose(const Registry *registry, const Replicas *replicas);

/* Adds to a volume's case what only the picture can tell. -ENOMEM. */
int replicas_amend_case(const Registry *registry, const Picture *picture, VolumeCase *volume);
