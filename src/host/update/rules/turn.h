#pragma once
/*
 * A machine's turn to reboot: window, lock, drain, stop, reboot; and afterwards, when the version has passed its trial
 * or its failure is reported, the removal of cordon and lock. Every step checks again that the reboot is still wanted
 * and safe, and undoes everything if it is not.
 */
#include "host/update/rules/system.h"
#include "host/update/rules/window.h"

typedef enum Strategy { STRATEGY_BEST_EFFORT, STRATEGY_ETCD_LOCK, STRATEGY_REBOOT, STRATEGY_OFF, STRATEGIES } Strategy;

typedef struct TurnPolicy {
        Strategy strategy;
        Window window;
        const char *group;
        Usec drain_timeout, stop_timeout, retry_time;
} TurnPolicy;

typedef struct TurnTime {
        Usec monotonic, in_week;
        WallUsec wall;
} TurnTime;

/* Zeroed when the agent starts: it then assumes that lock and cordon are left from before. */
typedef struct Turn {
        bool unlocked, uncordoned;
        Usec since; /* of the phase; 0: not known */
} Turn;

enum { TURN_IDLE, TURN_BUSY };

/* -EINVAL with `error`. */
int strategy_parse(const char *text, Strategy *ret, Error *error);

/* To be called regularly, and soon unless TURN_IDLE. `status` always says what the machine does or waits for. */
int turn_step(Turn *turn, System *system, const TurnPolicy *policy, const TurnTime *now, Error *status);

/* Starts the units again and removes cordon and lock: for an agent that is told to end during a drain. */
int turn_stand_down(Turn *turn, System *system, const TurnPolicy *policy, Error *error);
