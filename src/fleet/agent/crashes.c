/* The rules of crashes.h. docs/decisions/fleet-healing.md has the reasons for their figures. */
#include "fleet/agent/crashes.h"

#include "base/unit-clients.h"
#include "base/util.h"

#define BRIEF (10 * USEC_PER_SEC)
#define PAUSE_FIRST (100 * USEC_PER_MSEC)
#define STEADY_MIN (60 * USEC_PER_SEC)
#define STEADY_MAX (1800 * USEC_PER_SEC)

enum { SERIES_MIN = 3, COUNT_MAX = 32 };

/* A program may end with status 0 so that it is started afresh. That is a crash only if it spins, and is no worker. */
static bool is_crash(const RunEnd *end) {
        return end->has_failed || (!end->may_cycle && end->length < BRIEF && end->delay < BRIEF);
}

void crashes_add(Crashes *crashes, const RunEnd *end) {
        crashes->restarts++;
        crashes->brief = end->length < BRIEF ? min_of(crashes->brief + 1, (unsigned)COUNT_MAX) : 0;
        if (end->length >= STEADY_MAX || !is_crash(end))
                crashes->series = 0;
        if (!is_crash(end))
                return;
        crashes->longest = crashes->series > 0 ? max_of(crashes->longest, end->length) : 0;
        crashes->series = min_of(crashes->series + 1, (unsigned)COUNT_MAX);
}

bool crashes_go_on(const Crashes *crashes, Usec length) {
        return crashes->series >= SERIES_MIN && length < min_of(max_of(2 * crashes->longest, STEADY_MIN), STEADY_MAX);
}

Usec crashes_pause(const Crashes *crashes) {
        if (crashes->brief == 0)
                return PAUSE_FIRST;
        return min_of(PAUSE_FIRST << (crashes->brief - 1), UNIT_CLIENT_PAUSE_MAX);
}

Crashes crashes_resume(uint64_t restarts, bool is_crashing) {
        return (Crashes){.restarts = restarts, .series = is_crashing ? SERIES_MIN : 0};
}
