#pragma once
/*
 * What the cluster remembers of a unit's runs: docs/formats/fleet-applications.md. Both keys go with their unit.
 *
 *     done/NAME                    finished texts with Once=, and requests to restart   by the engine, and by the API
 *     trial/NAME                   a new text on trial, or the verdict                  by the API, and by the engine
 */

#include "fleet/registry/registry.h"
#include "fleet/unit/verdict.h"

#define DONE_HASHES_MAX 16

typedef struct DoneRecord {
        StringList hashes; /* the oldest first */
        uint64_t round;    /* how often people have asked for another run */
        json_t *ends;      /* hash → when it finished, in seconds since 1970, as far as that is known. May be NULL */
        bool unreadable;   /* a later release wrote it: the unit must not run */
} DoneRecord;

typedef enum TrialState {
        TRIAL_RUNNING,
        TRIAL_UNDOING, /* it has failed, and the earlier text is being put back */
        TRIAL_PASSED,
        TRIAL_UNDONE,
        TRIAL_UNREADABLE, /* a later release wrote it */
} TrialState;

typedef struct TrialRecord {
        TrialState state;
        char from[UNIT_HASH_HEX_SIZE], to[UNIT_HASH_HEX_SIZE];
        WatchTerms terms;    /* what the unit's text says is not stored, and neither is `crashing` */
        char *why, *machine; /* of the verdict; NULL is written as "" */
        bool unit_failed;    /* `why` only says so, and has the unit's own reason after its first colon */
        bool is_too_slow;    /* it was undone because its time was over */
} TrialRecord;

/* How far a trial has come by the clock of the engine that leads. Another leader begins again. */
typedef struct TrialClock {
        uint64_t lease; /* that it was counted under */
        Usec seen;      /* when the engine first saw the trial */
        Watch watch;
} TrialClock;

typedef struct RegistryRuns {
        char *unit;
        DoneRecord done;
        TrialRecord trial;
        uint64_t done_index, trial_index; /* of their last writes; 0: there is no such key */
        TrialClock clock;
} RegistryRuns;

void done_record_deinit(DoneRecord *record);
void trial_record_deinit(TrialRecord *record);
/* What cannot be understood is read as unreadable. -ENOMEM. */
int done_record_read(const char *json, DoneRecord *ret);
/* When that text finished, and when the last of all did. 0: not known. */
uint64_t done_record_end(const DoneRecord *record, const char *hash);
uint64_t done_record_last_end(const DoneRecord *record);
int trial_record_read(const char *json, TrialRecord *ret);
int trial_record_write(const TrialRecord *record, Buffer *to);

static inline bool trial_is_under_way(const TrialRecord *record) {
        return record->state == TRIAL_RUNNING || record->state == TRIAL_UNDOING;
}

/* ---- the mirror, borrowed until the next event ---- */

const Map *registry_all_runs(const Registry *registry); /* name → RegistryRuns */
/* Counts how often the mirror was emptied to be read again. */
uint64_t registry_loads(const Registry *registry);
/* Never NULL: a unit without a record has an empty one. */
const DoneRecord *registry_done(const Registry *registry, const char *unit);
/* Whether the unit's present text has finished. */
bool registry_is_done(const Registry *registry, const RegistryUnit *unit);
/* NULL: it has had none. */
const TrialRecord *registry_trial(const Registry *registry, const char *unit);
/* Whether the unit's text has a key of application-keys.h. */
bool registry_text_has_keys(const RegistryUnit *unit);
/* Whether the unit's agent writes its state again after each registration and each change of its text, so that a state
 * from before a boot can be recognized. */
bool registry_state_is_dated(const Registry *registry, const RegistryUnit *unit);
/* The unit's state on the machine, unless that is away or has booted since. `machine` may be NULL. */
const RegistryState *registry_live_state(const Registry *registry, const char *machine, const RegistryUnit *unit);
/* unit_verdict() of one of the unit's states. */
UnitVerdict registry_verdict(const RegistryUnit *unit, const StateRecord *state);

/* ---- writes, as in registry.h. Each succeeds only if its key still is as the mirror has it ---- */

/* `finished` is the state of a run that has finished. */
int registry_add_done(Registry *registry, const char *unit, const StateRecord *finished, RegistryDone done,
                      void *userdata);
/* Counts a text as finished without a run, at the time of the text `like`. The last run stays the last. The record must have
 * a hash. */
int registry_excuse_run(Registry *registry, const char *unit, const char *hash, const char *like, RegistryDone done,
                        void *userdata);
/* Takes the hash out, and begins the next round. */
int registry_undo_done(Registry *registry, const char *unit, const char *hash, RegistryDone done, void *userdata);
int registry_put_trial(Registry *registry, const char *unit, const TrialRecord *record, RegistryDone done,
                       void *userdata);
/* Gives the unit another text, if it has had its own since the index `revised`. */
int registry_swap_text(Registry *registry, const char *unit, uint64_t revised, const char *hash, RegistryDone done,
                       void *userdata);
/* Removes both keys, as far as they exist. Returns the number of writes that were sent. */
size_t registry_drop_runs(Registry *registry, const char *unit, RegistryDone done, void *userdata);
/* Removes those of units that are gone, of at most `most` units. */
void registry_sweep_runs(Registry *registry, size_t most);
