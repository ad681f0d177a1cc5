#pragma once
/*
 * Whether the store would keep its majority without some machines. The scheduler's forecast takes that for granted,
 * because fleet does not know the voters. The command asks for them as "faering status" does.
 */
#include "cli/fleet-group.h"

/* The machines, each with "id", "role" and "state". NULL: they are not known, and `error` says why. */
json_t *majority_list_machines(FleetGroup *group, Error *error);

typedef struct Majority {
        size_t voters;
        size_t down;      /* voters that do not answer now */
        size_t left;      /* voters that would answer */
        size_t standbys;  /* members that do not vote */
        size_t survivors; /* machines of any role that would run */
} Majority;

/* `lost` is an array of IDs. Pure. */
Majority majority_without(const json_t *machines, const json_t *lost);

static inline size_t majority_needed(const Majority *majority) {
        return majority->voters / 2 + 1;
}

/* Whether machines would be left without a majority. If no machine is left, there is nothing that it could move. */
static inline bool majority_is_missed(const Majority *majority) {
        return majority->left < majority_needed(majority) && majority->survivors > 0;
}

/* Appends a line about the loss, unless the majority would hold. Pure. */
void majority_describe(const Majority *majority, Buffer *to);

/* Appends a line about the machines that would have to join, if the cluster has fewer than three voters. Pure. */
void majority_advise(const Majority *majority, Buffer *to);
