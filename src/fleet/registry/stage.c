/* Reads states as agents write them. */

#include "fleet/registry/stage.h"

static bool is_active(const StateRecord *state) {
        return str_equals(state->active, "active") || str_equals(state->active, "reloading");
}

/* It was started, and its program has exited with status 0. */
static bool has_finished(const StateRecord *state, bool is_oneshot) {
        if (!state->launched || *state->progress || !str_equals(state->load, "loaded"))
                return false;
        if (is_active(state))
                return is_oneshot || str_equals(state->sub, "exited");
        return str_equals(state->active, "inactive") && !*state->ended;
}

bool state_meets_need(const StateRecord *state, NeedKind kind, bool is_oneshot) {
        if (has_finished(state, is_oneshot))
                return true;
        if (kind == NEED_DONE || *state->progress)
                return false;
        if (is_oneshot)
                return kind == NEED_STARTED && str_equals(state->sub, "start");
        return is_active(state) && (kind == NEED_STARTED || !*state->health || str_equals(state->health, "passing"));
}

static TrialStep say(Buffer *why, TrialStep step, const char *what, const char *detail) {
        (void)buffer_printf(why, "%s%s%s", what, *detail ? ": " : "", detail);
        return step;
}

TrialStep state_judge_trial(const StateRecord *state, bool is_oneshot, const char *health_check, Buffer *why) {
        bool failed = str_equals(state->active, "failed");

        if (str_equals(state->load, "error") || str_equals(state->load, "bad-setting") ||
            str_equals(state->load, "masked"))
                return say(why, TRIAL_STEP_FAILS, "its unit file cannot be loaded", state->text);
        if (!state->launched)
                return say(why, TRIAL_STEP_STARTS, "it has not been started", state->text);
        if (failed && str_equals(state->progress, PROGRESS_READING_LOG)) /* the reason comes in a moment */
                return say(why, TRIAL_STEP_STARTS, "it has failed", "");
        if (failed)
                return say(why, TRIAL_STEP_UNIT_FAILED, "it failed",
                           state->retries > 0 || !*state->text ? state->ended : state->text);
        if (*state->ended || str_starts_with(state->sub, "auto-restart"))
                return say(why, TRIAL_STEP_FAILS, "it ended", state->ended);
        if (!str_equals(state->load, "loaded")) /* its files may never come, and the earlier version has stopped */
                return say(why, TRIAL_STEP_STARTS, "it has not been loaded", state->progress);
        if (str_starts_with(state->progress, PROGRESS_WAITING) || str_starts_with(state->progress, PROGRESS_PULLING))
                return say(why, TRIAL_STEP_WAITS, state->progress, "");
        if (has_finished(state, is_oneshot))
                return TRIAL_STEP_PASSES;
        if (*state->progress || !is_active(state))
                return say(why, TRIAL_STEP_STARTS, is_oneshot ? "it has not finished" : "it is still starting",
                           state->progress);
        if (!health_check)
                return TRIAL_STEP_RUNS;
        if (str_equals(state->health, "passing"))
                return TRIAL_STEP_PASSES;
        /* The engine has already allowed for a container's start period and retries. Other checks fail at first. */
        if (str_equals(state->health, "failing") && str_starts_with(health_check, "container:"))
                return say(why, TRIAL_STEP_FAILS, "it is unhealthy", state->health_text);
        return say(why, TRIAL_STEP_STARTS, "it has not become healthy", state->health_text);
}
