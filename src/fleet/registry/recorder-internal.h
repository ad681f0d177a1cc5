#pragma once
/* What the recorder's files share with the mirror. */
#include "fleet/event/repeats.h"
#include "fleet/registry/recorder.h"

/* Requests of one kind, one at a time. The next waits until the mirror shows the last, or for a pause after its failure. */
typedef struct RecorderLane {
        Registry *registry;
        StoreCall *call;
        uint64_t index;
        Usec not_before;
} RecorderLane;

typedef struct Recorder {
        RecorderConfig config;
        Chronicle chronicle;
        json_t *inboxes; /* a worker's ID → name → value; may be NULL */
        RecorderLane writing, tidying, presence;

        json_t *queue;     /* drafts, each [class, row]; may be NULL */
        size_t ripe;       /* so many at its front wait no longer */
        Usec due;          /* when the others are ripe; 0: there are none */
        Usec written;      /* when the last batch was made */
        char *key, *value; /* of the batch that is sent until the store has it */
        uint64_t batches;  /* that this daemon has made */
        uint64_t skipped;  /* events that found no room */
        bool complained;
        Repeats repeats;

        bool untidy;     /* the chronicle or an inbox has changed since nothing was to be done */
        bool has_waited; /* for the leader to tidy up */
} Recorder;

void recorder_init(Registry *registry);
void recorder_deinit(Registry *registry);

bool recorder_lane_is_free(RecorderLane *lane);

/* Creates the key, which is given without the prefix, or deletes it if `value` is NULL. `key` is NULL for want of memory. */
void recorder_lane_send(RecorderLane *lane, const char *key, const char *value);

/* recorder-tidy.c: takes the next step, if there is one. */
void recorder_tidy(Registry *registry, bool leads);

/* A key, as its parts below the prefix. `value` NULL: it is gone. 1: it concerns nobody else. -ENOMEM. */
int mirror_event_key(Registry *registry, char *const *parts, size_t length, const char *value, uint64_t index,
                     bool quiet);
void mirror_clear_events(Registry *registry);
