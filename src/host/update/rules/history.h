#pragma once
/* What a machine remembers of its updates across reboots: docs/formats/update-records.md. Owns no memory. */
#include <jansson.h>

#include "base/str.h"
#include "host/update/rules/verdict.h"

enum { UPDATE_HISTORY_ROLLBACKS_MAX = 32, UPDATE_HISTORY_PEERS_MAX = 16, UPDATE_HISTORY_TEXT_MAX = 280 };

typedef enum Outcome { OUTCOME_BAD, OUTCOME_UNTRIED, OUTCOME_ROLLED_BACK, OUTCOMES } Outcome;

extern const char *const outcome_names[OUTCOMES];

/* A version that the machine has left again. */
typedef struct Rollback {
        uint64_t version;
        Outcome outcome;
        WallUsec time;
        bool reported; /* the cluster was told that it is bad */
        char reason[UPDATE_HISTORY_TEXT_MAX];
} Rollback;

/* The machine before its reboot, for the verdict after it. */
typedef struct Baseline {
        DaemonState daemons[DAEMONS];
        char peers[UPDATE_HISTORY_PEERS_MAX][UPDATE_HISTORY_TEXT_MAX]; /* URLs of the other voters */
        size_t n_peers;
        bool votes;
} Baseline;

typedef struct UpdateHistory {
        Rollback rollbacks[UPDATE_HISTORY_ROLLBACKS_MAX];
        size_t n_rollbacks;
        Baseline baseline;
        uint64_t rebooted_for; /* the version that the last reboot was meant to start; 0 once that was looked at */
} UpdateHistory;

/* -EBADMSG, or -EPROTONOSUPPORT for a later format, with `error`. */
int update_history_parse(Slice text, UpdateHistory *ret, Error *error);

/* A new reference; NULL without memory. */
json_t *update_history_to_json(const UpdateHistory *history);

/* NULL: none. */
Rollback *update_history_find(UpdateHistory *history, uint64_t version);

/* Replaces what is known of that version. When the list is full, the lowest version makes room. */
void update_history_add(UpdateHistory *history, uint64_t version, Outcome outcome, const char *reason, WallUsec now);
void update_history_forget(UpdateHistory *history, uint64_t version);
