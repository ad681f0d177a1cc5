/* Reads an entry of fleet's list of instances. */
#include "app/instance.h"

#include "base/json.h"
#include "fleet/unit/state.h"

enum {
        STEADY_MSEC = 500,
        STEADY_AFTER_CRASH_SEC = 5,
        CRASHING_SEC = 30,
        LONG_AGO_SEC = 10,
};

static const char *first_text(const json_t *entry, const char *first, const char *second) {
        return *json_text(entry, first) ? json_text(entry, first) : json_text(entry, second);
}

static Instance judge_active(const json_t *entry, const char *kind) {
        const char *health = json_text(entry, "health");

        if (str_equals(json_text(entry, "sub"), "exited")) /* a job is done when the cluster has recorded that */
                return (Instance){INSTANCE_STARTING, ""};
        if (str_equals(health, "failing"))
                return (Instance){INSTANCE_UNHEALTHY, json_text(entry, "healthText")};
        if (str_equals(health, "pending"))
                return (Instance){INSTANCE_STARTING, "its health check has not passed yet"};
        return (Instance){str_equals(kind, "job") ? INSTANCE_STARTING : INSTANCE_RUNNING, ""};
}

Instance instance_judge(const json_t *entry, const char *kind) {
        const char *active = json_text(entry, "active"), *desired = json_text(entry, "desired");
        const bool is_scheduled = str_equals(kind, "scheduled");

        if (json_flag(entry, "done"))
                return (Instance){INSTANCE_DONE, ""};
        if (!str_equals(desired, "launched") && !(is_scheduled && str_equals(desired, "loaded")))
                return (Instance){INSTANCE_STOPPED, ""};
        if (*json_text(entry, "waiting"))
                return (Instance){INSTANCE_WAITING, json_text(entry, "waiting")};
        if (!str_equals(json_text(entry, "stateHash"), json_text(entry, "hash")))
                return (Instance){INSTANCE_WAITING, json_text(entry, "progress")};
        if (json_int(entry, "retries") > 0 && !*json_text(entry, "progress"))
                return (Instance){INSTANCE_FAILED, first_text(entry, "why", "ended")};
        if (str_starts_with(json_text(entry, "sub"), "auto-restart"))
                return (Instance){INSTANCE_RESTARTING, first_text(entry, "ended", "why")};
        if (*json_text(entry, "progress") || (!is_scheduled && !json_flag(entry, "launched")))
                return (Instance){INSTANCE_WAITING, json_text(entry, "progress")};
        if (str_equals(active, "failed"))
                return (Instance){INSTANCE_FAILED, first_text(entry, "why", "ended")};
        if (str_equals(active, "active") || (str_equals(active, "activating") && !str_equals(kind, "service")))
                return judge_active(entry, kind);
        if (is_scheduled)
                return (Instance){INSTANCE_WAITING, "for its schedule"};
        if (str_equals(active, "inactive") &&
            str_equals(kind, "service")) /* fleet reports nothing before it has begun */
                return (Instance){INSTANCE_DONE, "it has ended by itself"};
        return (Instance){INSTANCE_WAITING, ""};
}

/* While a new text waits, the container that runs is that of the earlier text. */
static bool is_held_back(const json_t *entry) {
        const char *progress = json_text(entry, "progress");

        if (*json_text(entry, "waiting") || !str_equals(json_text(entry, "stateHash"), json_text(entry, "hash")))
                return true;
        return str_starts_with(progress, PROGRESS_WAITING) && !str_starts_with(progress, PROGRESS_NETWORK);
}

Instance instance_judge_running(const json_t *entry, const char *kind) {
        const Instance told = instance_judge(entry, kind);

        if ((told.state != INSTANCE_WAITING && told.state != INSTANCE_RESTARTING) || is_held_back(entry))
                return told;
        return (Instance){INSTANCE_STARTING, ""};
}

bool instance_has_stopped(const json_t *entry) {
        const char *active = json_text(entry, "active");

        return !json_flag(entry, "launched") &&
               (!*active || str_equals(active, "inactive") || str_equals(active, "failed"));
}

const char *instance_state_name(InstanceState state) {
        static const char *const names[] = {
                [INSTANCE_STOPPED] = "stopped", [INSTANCE_WAITING] = "waiting",   [INSTANCE_STARTING] = "running",
                [INSTANCE_RUNNING] = "running", [INSTANCE_UNHEALTHY] = "running", [INSTANCE_RESTARTING] = "failed",
                [INSTANCE_DONE] = "done",       [INSTANCE_FAILED] = "failed",
        };

        return names[state];
}

Verdict instance_watch(InstanceWatch *watch, const json_t *entry, const char *kind, Usec now, WallUsec wall) {
        const InstanceState state = instance_judge(entry, kind).state;
        const json_int_t start = json_int(entry, "since");
        const bool has_crashed = state == INSTANCE_RESTARTING || *json_text(entry, "ended");
        const Usec steady = has_crashed ? STEADY_AFTER_CRASH_SEC * USEC_PER_SEC : STEADY_MSEC * USEC_PER_MSEC;

        watch->look_again = 0;
        if (state == INSTANCE_DONE || (state == INSTANCE_RUNNING && *json_text(entry, "health")))
                return VERDICT_GOOD;
        if (state == INSTANCE_FAILED || state == INSTANCE_UNHEALTHY || json_flag(entry, "unplaceable"))
                return VERDICT_BAD;
        if (has_crashed && watch->troubled_since == 0)
                watch->troubled_since = now;
        if (state == INSTANCE_RESTARTING && now - watch->troubled_since >= CRASHING_SEC * USEC_PER_SEC)
                return VERDICT_BAD;
        if (state != INSTANCE_RUNNING) {
                watch->running_since = 0;
                return VERDICT_OPEN;
        }
        if (watch->running_since == 0 || watch->start != start)
                watch->running_since = now;
        watch->start = start;
        watch->look_again = watch->running_since + steady;
        if (now >= watch->look_again || (start > 0 && (json_int_t)(wall / USEC_PER_SEC) - start >= LONG_AGO_SEC))
                return VERDICT_GOOD;
        return VERDICT_OPEN;
}
