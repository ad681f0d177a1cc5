#pragma once
/* What the files of the pause share. */
#include <jansson.h>

#include "base/buffer.h"
#include "data/copier/pause.h"
#include "os/cgroup.h"

/* ---- pause-engine.c: blocking requests to Docker's API ---- */

/* The socket that takes connections, or NULL. `ret_pid` is the process that listens, or 0. */
const char *pause_engine_find(pid_t *ret_pid);

/* Sends a request without a body, and returns the connection. */
int pause_engine_send(const char *socket, const char *method, const char *target);

typedef struct EngineAnswer {
        unsigned status;
        json_t *body; /* may be NULL */
} EngineAnswer;

void engine_answer_deinit(EngineAnswer *answer);
#define _cleanup_engine_answer_ _cleanup_(engine_answer_deinit)

/* The text of an error, or "". */
const char *engine_answer_message(const EngineAnswer *answer);

/* Reads the answer and closes `*fd`. -ETIMEDOUT: it has not begun by the deadline, and `*fd` stays open. */
int pause_engine_receive(int *fd, Usec deadline, EngineAnswer *ret);

int pause_engine_get(const char *socket, const char *target, Usec deadline, EngineAnswer *ret);

/* Lists the containers that run. The body of the answer is an array. */
int pause_engine_list(const char *socket, Usec deadline, EngineAnswer *ret, Error *error);

/* ---- pause-set.c: what is paused, and the note about it ---- */

typedef enum PauseKind {
        PAUSE_CONTAINER, /* the engine freezes its group */
        PAUSE_UNIT,      /* its own group has a freezer */
        PAUSE_MOVED,     /* a unit under version 1: its processes move from `freezer`'s parent into that new group */
} PauseKind;

typedef struct PauseTarget {
        PauseKind kind;
        char *name;    /* for people */
        char *id;      /* the container's ID, or the folder of the unit's group */
        char *freezer; /* the folder of the group that is frozen */
        bool ours;     /* false: it was paused before, and stays so */

        /* Only for the process that pauses. */
        int request;             /* the connection of a request that the engine has not answered, or -1 */
        bool resuming;           /* that request is an "unpause" */
        PidList pids, signalled; /* of a frozen unit: all processes, and those that had a signal to stop pending */
} PauseTarget;

typedef struct PauseSet {
        char *engine;  /* its socket, or NULL */
        Buffer mounts; /* /proc/self/mountinfo */
        PauseTarget *items;
        size_t length, capacity;
} PauseSet;

void pause_set_deinit(PauseSet *set);
#define _cleanup_pause_set_ _cleanup_(pause_set_deinit)

/* Copies the strings. A freezer that is there already is not added again. -ENOMEM. */
int pause_set_add(PauseSet *set, PauseKind kind, const char *name, const char *id, const char *freezer, bool ours);

/* "container" or "unit". */
const char *pause_target_noun(const PauseTarget *target);

/* Writes the note, and returns a descriptor that holds its lock. */
int pause_set_write(const PauseSet *set, const char *path, Error *error);

/* -EBADMSG: this is no note. */
int pause_set_read(int fd, PauseSet *set);

/* ---- pause-find.c ---- */

#define PAUSE_GROUP_PREFIX "faering-pause-"

/* Fills an empty set, and changes nothing on the machine. `token` makes the names of new groups unique. */
int pause_find_units(const PauseSpec *spec, const char *token, PauseSet *set, Error *error);

/* Adds the containers to that set. */
int pause_find_containers(const PauseSpec *spec, Usec deadline, PauseSet *set, Error *error);

/* The folder of a process's group under version 1's freezer, or under version 2. The caller's. NULL: there is none. */
char *pause_group_of(const PauseSet *set, pid_t pid, bool unified);

/* The processes of a unit's group. */
int pause_list_pids(const char *folder, PidList *list);

/* ---- pause-hold.c: freezing and thawing ---- */

/* pause_release() must follow, also after a failure. */
int pause_freeze(PauseSet *set, Usec deadline, Error *error);

/* -EBUSY: something runs, or is being stopped. */
int pause_check(const PauseSet *set, Error *error);

/* Lets everything run again: through the engine until the deadline, and then without it. */
void pause_release(PauseSet *set, Usec deadline);

/* Follows pause_release(), and tells an engine that was late. False: it has not answered by the deadline. */
bool pause_settle(PauseSet *set, Usec deadline);

/* Whether nothing is left to settle. */
bool pause_is_settled(const PauseSet *set);

/* ---- pause-guard.c ---- */

/* What the guard sends: once when all is frozen, and once when all runs again. */
typedef struct GuardReport {
        bool over;
        bool lingers; /* it stays to wait for the engine */
        int r;
        Usec length;
        Error error;
} GuardReport;

/* Forks the guard, which pauses `set`. It shares the note's `lock`. Any message on `ret_link` asks it to end. */
int pause_guard_start(PauseSet *set, Usec bound, const char *note, int lock, pid_t *ret_pid, int *ret_link);

/* Whether `fd` became readable before the deadline. */
bool pause_await(int fd, Usec deadline);
