/*
 * Five strikes in a row, each 10 seconds to 3 minutes after the one before, make a finding. So a burst makes none, and
 * neither does the odd error of a busy site. A change of the route's instances ends its streak. That covers deploys, and
 * leaves services that crash or were stopped to the report about units.
 */
#include "fleet/entrance/rules/faults.h"

#include "base/json.h"

#define STRIKE_PAUSE (10 * USEC_PER_SEC)
#define STREAK_END (180 * USEC_PER_SEC)

enum { STRIKES = 5 };

bool entrance_faults_add(EntranceFaults *faults, const EntranceRecord *record, const json_t *route, Usec now) {
        EntranceStreak *streak = faults->streaks;
        bool is_new;

        if (!entrance_record_is_fault(record) || json_array_size(json_object_get(route, "backends")) == 0)
                return false;
        while (streak < faults->streaks + faults->length && !json_equal(streak->route, route))
                streak++;
        if (streak == faults->streaks + ENTRANCE_STREAKS_MAX)
                return false;
        is_new = streak == faults->streaks + faults->length;
        if (is_new)
                faults->streaks[faults->length++] = (EntranceStreak){.route = json_deep_copy(route), .last = now};
        streak->share += 1.0 / (double)max_of(record->rate, (uint64_t)1);
        if (streak->share < 1 || (streak->strikes > 0 && now < streak->last + STRIKE_PAUSE))
                return is_new;
        streak->share = 0;
        streak->last = now;
        if (streak->strikes == STRIKES) /* the reason stays, so that the store is not written again */
                return false;
        streak->reason = entrance_record_reason(record);
        return ++streak->strikes == STRIKES || is_new;
}

static bool has_route(const json_t *routes, const json_t *route) {
        for (size_t i = 0; i < json_array_size(routes); i++)
                if (json_equal(json_array_get(routes, i), route))
                        return true;
        return false;
}

json_t *entrance_faults_judge(EntranceFaults *faults, const json_t *routes, Usec now, Usec *next) {
        json_t *findings = NULL;
        size_t kept = 0;

        for (size_t i = 0; i < faults->length; i++) {
                const EntranceStreak streak = faults->streaks[i];

                if (now >= streak.last + STREAK_END || !has_route(routes, streak.route)) {
                        json_decref(streak.route);
                        continue;
                }
                faults->streaks[kept++] = streak;
                *next = min_of(*next, streak.last + STREAK_END);
                if (streak.strikes < STRIKES)
                        continue;
                findings = findings ?: json_object();
                (void)json_object_set_new(findings, json_text(streak.route, "host"), json_string(streak.reason));
        }
        faults->length = kept;
        return findings;
}

void entrance_faults_deinit(EntranceFaults *faults) {
        while (faults->length > 0)
                json_decref(faults->streaks[--faults->length].route);
}
