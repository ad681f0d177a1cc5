#pragma once
/*
 * Tells whether this machine can start containers at all (docs/formats/illness.md). The error of a start does not say
 * whose fault it is, so after one the engine starts a container of its own, in which no user can have made a mistake.
 */
#include "base/clock.h"
#include "base/error.h"

typedef struct Engine Engine;

/* The beginning of such a container's ID. No other ID has these letters. */
#define START_TRIAL_PREFIX "trial"

/* A part of the engine. It begins zeroed. */
typedef struct StartTrial {
        struct Container *container; /* of the trial under way, or NULL */
        bool is_busy;                /* from the beginning of a trial until its files are gone */
        bool is_wanted;              /* a start has failed since the last trial began */
        bool is_overtaken;           /* a start has succeeded since then */
        Usec begun;                  /* of the last trial; 0: there was none */
        Error problem;
} StartTrial;

/* A container could not be created or started. A trial begins now, or else with a later call when it is allowed. */
void start_trial_note_failure(Engine *engine);

/* A container has started, which ends the problem. */
void start_trial_note_success(Engine *engine);

/* What keeps containers from starting as far as it is known, or "". It may begin the next trial. */
const char *start_trial_problem(Engine *engine);

/* Clears what a trial of an earlier engine has left under that ID. */
void start_trial_clear(Engine *engine, const char *id);

/* The engine stops. Its next start clears the files of a trial that is under way. */
void start_trial_close(Engine *engine);
