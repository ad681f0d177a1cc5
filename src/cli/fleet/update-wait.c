/* Waiting for one step of an update. */
#include <errno.h>
#include <signal.h>
#include <unistd.h>

#include "base/json.h"
#include "cli/fleet/update.h"
#include "cli/fleet/volumes.h"
#include "fleet/unit/verdict.h"

enum { LOOK_MSEC = 100 };

static volatile sig_atomic_t interrupted;

static void on_signal(int number) {
        (void)number;
        interrupted = 1;
}

bool update_is_interrupted(void) {
        return interrupted;
}

void update_catch_signals(void) {
        const struct sigaction action = {.sa_handler = on_signal};

        (void)sigaction(SIGINT, &action, NULL);
        (void)sigaction(SIGTERM, &action, NULL);
}

/* What the target's machine has told last of it, with this text; NULL: nothing yet. */
static json_t *find_state(json_t *answer, const UpdateTarget *target, const char *hash) {
        json_t *state;
        size_t i;

        json_array_foreach (json_object_get(answer, "states"), i, state)
                if (str_equals(json_text(state, "hash"), hash) && json_is_true(json_object_get(state, "present")) &&
                    (!target->machine || str_equals(json_text(state, "machine"), target->machine)))
                        return state;
        return NULL;
}

static bool is_well(const UnitVerdict *verdict) {
        return verdict->kind == VERDICT_WORKS || verdict->reason == REASON_FINISHED;
}

/* What will not become better by waiting. A unit that is unhealthy, or is restarted, has time until the timeout. */
static bool has_failed(const UnitVerdict *verdict) {
        return verdict->reason == REASON_FAILED || verdict->reason == REASON_RETRYING ||
               verdict->reason == REASON_UNLOADABLE;
}

static void describe(json_t *state, Buffer *why) {
        const char *text = json_text(state, "text"), *health = json_text(state, "health");

        if (!state) {
                (void)buffer_append_string(why, "no machine has reported its state");
                return;
        }
        (void)buffer_printf(why, "it is %s (%s)", json_text(state, "active"), json_text(state, "sub"));
        if (*json_text(state, "progress"))
                (void)buffer_printf(why, ", %s", json_text(state, "progress"));
        if (*text)
                (void)buffer_printf(why, ": %s", text);
        if (*health)
                (void)buffer_printf(why, ", its health check is %s", health);
        if (*json_text(state, "healthText"))
                (void)buffer_printf(why, ": %s", json_text(state, "healthText"));
        if (json_int(state, "closedPort") > 0)
                (void)buffer_printf(why, ", and nothing accepts connections at its port %lld", (long long)json_int(state, "closedPort"));
}

static Usec steady_time(const Update *update, const UnitVerdict *verdict) {
        if (update->healthy_for != USEC_INFINITY)
                return update->healthy_for;
        return verdict->reason == REASON_HEALTHY || !verdict->is_up ? 0 : VERDICT_STEADY;
}

/* A unit has no state while it waits for a volume. True: it does, and `why` says for what. */
static bool describe_wait(Update *update, const UpdateTarget *target, Buffer *why) {
        json_auto_t *waiting = NULL;
        const json_t *wait;

        if (!unitfile_next(&update->file, "X-Fleet", "Volume", NULL) || fleet_get_waiting(update->group, &waiting) != 0)
                return false;
        wait = json_find(waiting, "unit", target->unit);
        return wait && buffer_append_string(why, json_text(wait, "why")) >= 0;
}

/* One look. 1: well for long enough, 0: not yet, -EREMOTEIO: it has failed, -EIO: nobody answers. */
static int look(Update *update, const UpdateTarget *target, const char *hash, Usec now, Usec *well_since, Buffer *why) {
        _cleanup_json_answer_ JsonAnswer answer = {0};
        UnitVerdict verdict;
        StateRecord record;
        json_t *state;

        if (fleet_ask_of(update->group, "/faering/v1/states", target->unit, &answer) != 0) {
                (void)buffer_append_string(why, "faering-fleet does not respond");
                return -EIO;
        }
        state = find_state(answer.json, target, hash);
        record = state_record_borrow(state);
        verdict = unit_verdict(&record, update->oneshot);
        if (has_failed(&verdict)) {
                describe(state, why);
                return -EREMOTEIO;
        }
        if (!is_well(&verdict)) {
                *well_since = USEC_INFINITY;
                if (state || !describe_wait(update, target, why))
                        describe(state, why);
                return 0;
        }
        *well_since = min_of(*well_since, now);
        describe(state, why);
        return now - *well_since >= steady_time(update, &verdict) && !(verdict.is_young && verdict.reason == REASON_RUNS);
}

/* On a terminal: how far it is, in a line that the next one takes the place of. */
static void show_waiting(const UpdateTarget *target, Usec waited, const char *why) {
        _cleanup_buffer_ Buffer name = BUFFER_INIT;

        if (!isatty(STDOUT_FILENO))
                return;
        update_target_name(target, &name);
        printf("\r%s: %s (%llu s)\033[K\r", buffer_string(&name) ?: "", why,
               (unsigned long long)(waited / USEC_PER_SEC));
        (void)fflush(stdout);
}

static void clear_waiting(void) {
        if (isatty(STDOUT_FILENO))
                printf("\r\033[K");
        (void)fflush(stdout);
}

static UpdateOutcome wait_well(Update *update, const UpdateTarget *target, const char *hash, Buffer *why) {
        Usec begun = clock_monotonic(), well_since = USEC_INFINITY;

        for (;;) {
                Usec now = clock_monotonic();
                int r;

                buffer_clear(why);
                r = look(update, target, hash, now, &well_since, why);
                if (r > 0)
                        return UPDATE_HEALTHY;
                if (r == -EREMOTEIO)
                        return UPDATE_FAILED;
                if (r < 0 || update_is_interrupted()) /* a daemon that is away says nothing of the unit */
                        return UPDATE_INTERRUPTED;
                /* what is well just now is given the time that it needs */
                if (well_since == USEC_INFINITY && now - begun >= update->timeout) {
                        (void)buffer_printf(why, ", after %llu s",
                                            (unsigned long long)(update->timeout / USEC_PER_SEC));
                        return UPDATE_FAILED;
                }
                if (now - begun >=
                    2 * update->timeout + (update->healthy_for == USEC_INFINITY ? 0 : update->healthy_for)) {
                        (void)buffer_append_string(why, ", but it never stayed healthy long enough");
                        return UPDATE_FAILED;
                }
                show_waiting(target, now - begun, buffer_string(why) ?: "");
                (void)usleep(LOOK_MSEC * 1000);
        }
}

UpdateOutcome update_wait(Update *update, const UpdateTarget *target, const char *hash, Buffer *why) {
        UpdateOutcome outcome = wait_well(update, target, hash, why);

        clear_waiting();
        return outcome;
}
