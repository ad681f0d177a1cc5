/* The rule for who may hold a copy, and the names of its outcomes (docs/formats/copies.md). */
#include "fleet/copy/obstacle.h"

#include "base/str.h"

static const struct {
        const char *word, *phrase;
} obstacles[] = {
        [COPY_OBSTACLE_NONE] = {"", NULL},
        [COPY_OBSTACLE_NOT_NAMED] = {"not-named", "is not named for the copies"},
        [COPY_OBSTACLE_HOME] = {"home", "has the data itself"},
        [COPY_OBSTACLE_VOTE_ONLY] = {"vote-only", "only votes"},
        [COPY_OBSTACLE_WORKER] = {"worker", "is a worker"},
        [COPY_OBSTACLE_OLD_RELEASE] = {"old-release", "runs an older release"},
        [COPY_OBSTACLE_CORDONED] = {"cordoned", "is cordoned"},
        [COPY_OBSTACLE_AWAY] = {"away", "is away"},
        [COPY_OBSTACLE_ILL] = {"ill", "has a disk that takes no writes"},
        [COPY_OBSTACLE_OTHER] = {"other", "takes no copies"},
};

CopyObstacle copy_find_obstacle(const CopyCandidate *machine) {
        /* A person may name a worker or a cordoned machine, and a home has the data anyway. */
        const bool is_free_choice = machine->naming == COPY_NAMES_NOBODY && !machine->is_home;

        if (machine->naming == COPY_NAMES_OTHERS)
                return COPY_OBSTACLE_NOT_NAMED;
        if (machine->naming == COPY_NAMES_NOBODY && machine->is_home && !machine->is_alone)
                return COPY_OBSTACLE_HOME;
        if (machine->only_votes)
                return COPY_OBSTACLE_VOTE_ONLY;
        if (is_free_choice && machine->is_worker)
                return COPY_OBSTACLE_WORKER;
        if (machine->has_old_release)
                return COPY_OBSTACLE_OLD_RELEASE;
        if (is_free_choice && machine->is_cordoned)
                return COPY_OBSTACLE_CORDONED;
        if (machine->is_away)
                return COPY_OBSTACLE_AWAY;
        return machine->has_broken_disk ? COPY_OBSTACLE_ILL : COPY_OBSTACLE_NONE;
}

const char *copy_obstacle_word(CopyObstacle obstacle) {
        return obstacles[obstacle].word;
}

CopyObstacle copy_obstacle_from_word(const char *word) {
        for (CopyObstacle obstacle = 0; obstacle < COPY_OBSTACLE_OTHER; obstacle++)
                if (str_equals(word, obstacles[obstacle].word))
                        return obstacle;
        return COPY_OBSTACLE_OTHER;
}

const char *copy_obstacle_phrase(CopyObstacle obstacle) {
        return obstacles[obstacle].phrase;
}
