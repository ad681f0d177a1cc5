#pragma once
/* Decides for which routes visitors keep getting the entrance's errors. Pure. Zeroed is empty. */
#include "fleet/entrance/rules/log.h"

enum { ENTRANCE_STREAKS_MAX = 50 }; /* further routes are judged when one of these has recovered */

/* A strike is an error, or on a busy route as many errors as it has requests in a second. */
typedef struct EntranceStreak {
        json_t *route; /* a copy */
        const char *reason;
        Usec last;    /* its last strike, or else its first error */
        double share; /* of the next strike */
        unsigned strikes;
} EntranceStreak;

typedef struct EntranceFaults {
        EntranceStreak streaks[ENTRANCE_STREAKS_MAX];
        size_t length;
} EntranceFaults;

/* `route` is the record's, and may be NULL. True: the next entrance_faults_judge() may have another result. */
bool entrance_faults_add(EntranceFaults *faults, const EntranceRecord *record, const json_t *route, Usec now);

/* Ends the streaks that are over, and those whose route is no longer in `routes` as it was. Returns an object with the
 * reason for each host that is to be reported, or NULL if there is none. *next is lowered to when a streak may end. */
json_t *entrance_faults_judge(EntranceFaults *faults, const json_t *routes, Usec now, Usec *next);

void entrance_faults_deinit(EntranceFaults *faults);
