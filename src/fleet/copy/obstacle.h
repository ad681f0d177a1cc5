#pragma once
/*
 * Who may hold the copies of a group. fleet offers a copy to the machines without an obstacle, its API reports the
 * obstacle of each, and "faering status" explains them. Whether a machine has room is found by asking it. Pure.
 */
#include <stdbool.h>

/* Of several obstacles the first counts, so one that will pass never hides one that lasts. */
typedef enum CopyObstacle {
        COPY_OBSTACLE_NONE,
        COPY_OBSTACLE_NOT_NAMED,
        COPY_OBSTACLE_HOME,
        COPY_OBSTACLE_VOTE_ONLY,
        COPY_OBSTACLE_WORKER,
        COPY_OBSTACLE_OLD_RELEASE,
        COPY_OBSTACLE_CORDONED,
        COPY_OBSTACLE_AWAY,
        COPY_OBSTACLE_ILL,
        COPY_OBSTACLE_OTHER, /* a later release has reported one that this release does not know */
} CopyObstacle;

/* What CopyTo=, or the order of a person, says of a machine. */
typedef enum CopyNaming {
        COPY_NAMES_NOBODY,
        COPY_NAMES_IT,
        COPY_NAMES_OTHERS,
} CopyNaming;

typedef struct CopyCandidate {
        CopyNaming naming;
        bool is_home;
        bool is_alone; /* all other machines of the cluster only vote. It counts only for the home */
        bool only_votes, is_worker, has_old_release, is_cordoned, is_away, has_broken_disk;
} CopyCandidate;

CopyObstacle copy_find_obstacle(const CopyCandidate *machine);

/* The word in fleet's API, which is "" for no obstacle. */
const char *copy_obstacle_word(CopyObstacle obstacle);
CopyObstacle copy_obstacle_from_word(const char *word);

/* Completes a sentence that begins with the machine's name. NULL for no obstacle. */
const char *copy_obstacle_phrase(CopyObstacle obstacle);
