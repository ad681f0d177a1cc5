/*
 * Freezes and thaws a set. Containers are paused by their engine, so that it knows: it then starts no health check,
 * and wakes a container that is to stop. Thawing must not depend on the engine, so it is bypassed when it is late, and
 * told afterwards.
 */
#include <errno.h>
#include <signal.h>
#include <stdio.h>
#include <sys/stat.h>

#include "data/copier/pause-internal.h"
#include "os/file.h"
#include "os/freezer.h"

#define FREEZE_STEP USEC_PER_MSEC
#define RETRY_STEP (50 * USEC_PER_MSEC)
#define REFREEZE_TIME (200 * USEC_PER_MSEC)

enum {
        EMPTY_ROUNDS_MAX = 100,
        SETTLE_ROUNDS_MAX = 10, /* long enough for a runtime that outlives its engine to finish a pause */
};

static bool is_our_container(const PauseTarget *target) {
        return target->ours && target->kind == PAUSE_CONTAINER;
}

static void send_request(const PauseSet *set, PauseTarget *target, bool resuming) {
        char path[160];

        (void)snprintf(path, sizeof(path), "/containers/%s/%s", target->id, resuming ? "unpause" : "pause?brief=1");
        target->request = pause_engine_send(set->engine, "POST", path);
        target->resuming = resuming;
}

/* A process that has ended is no error. */
static int move_process(pid_t pid, const char *folder) {
        _cleanup_free_ char *path = str_printf("%s/cgroup.procs", folder), *text = str_printf("%d", (int)pid);
        int r = path && text ? file_write(path, text) : -ENOMEM;

        return r == -ESRCH ? 0 : r;
}

static char *parent_of(const char *folder) {
        return strndup(folder, (size_t)(strrchr(folder, '/') ?: folder) - (size_t)folder);
}

/* ---- freezing ---- */

/* Returns how many processes were still outside. */
static int move_in(const PauseSet *set, const PauseTarget *target) {
        _cleanup_free_ char *parent = parent_of(target->freezer);
        _cleanup_pid_list_ PidList pids = {0};
        int r = parent ? pause_list_pids(target->id, &pids) : -ENOMEM, moved = 0;

        if (r < 0)
                return r;
        for (size_t i = 0; i < pids.length; i++) {
                _cleanup_free_ char *group = pause_group_of(set, pids.items[i], false);

                if (!group || !str_equals(group, parent))
                        continue;
                r = move_process(pids.items[i], target->freezer);
                if (r < 0)
                        return r;
                moved++;
        }
        return moved;
}

/* One step towards a frozen target. Returns its FreezerState. */
static int freeze_further(const PauseSet *set, const PauseTarget *target) {
        int r, state;

        if (!target->ours || target->kind != PAUSE_MOVED)
                return freezer_state(target->freezer);
        /* Writing again makes version 1 try again. Only a group that was frozen before the look for processes
         * outside of it can have no child that the look has missed. */
        r = freezer_set(target->freezer, true);
        if (r < 0)
                return r;
        state = freezer_state(target->freezer);
        r = move_in(set, target);
        return r < 0 ? r : r > 0 ? FREEZER_FREEZING : state;
}

static int await_frozen(const PauseSet *set, const PauseTarget *target, Usec deadline, Error *error) {
        int r;

        while ((r = freeze_further(set, target)) == FREEZER_FREEZING) {
                if (clock_monotonic() >= deadline)
                        return error_set(error, -ETIMEDOUT,
                                         "the %s %s could not be paused in time: a process is waiting for the disk",
                                         pause_target_noun(target), target->name);
                (void)usleep(FREEZE_STEP);
        }
        if (r == FREEZER_THAWED || r == -ENOENT)
                return error_set(error, -EBUSY, "the %s %s was stopped or resumed while it was being paused",
                                 pause_target_noun(target), target->name);
        if (r < 0)
                return error_set_errno(error, r, "cannot pause the %s %s", pause_target_noun(target), target->name);
        return 0;
}

static int await_engine(const PauseSet *set, PauseTarget *target, Usec deadline, Error *error) {
        _cleanup_engine_answer_ EngineAnswer answer = {0};
        int r = target->request < 0 ? target->request : pause_engine_receive(&target->request, deadline, &answer);

        if (r < 0)
                return error_set_errno(error, r, "cannot pause the container %s: the engine at %s does not answer",
                                       target->name, set->engine);
        if (answer.status == 204)
                return 0;
        if (answer.status == 404 || answer.status == 409)
                target->ours = false;
        if (strstr(engine_answer_message(&answer),
                   "already paused")) /* Docker has no code for it: 409 is also "not running" */
                return 0;
        return error_set(error, -EBUSY, "cannot pause the container %s: %s", target->name,
                         engine_answer_message(&answer));
}

/* Whether a signal waits that asks the process to end. */
static bool is_signalled(pid_t pid) {
        const unsigned long long stopping =
                1U << (SIGTERM - 1) | 1U << (SIGINT - 1) | 1U << (SIGQUIT - 1) | 1U << (SIGKILL - 1);
        _cleanup_buffer_ Buffer text = BUFFER_INIT;
        const char *line;
        char path[64];

        (void)snprintf(path, sizeof(path), "/proc/%d/status", (int)pid);
        if (file_read(path, FILE_SMALL_MAX, &text, NULL) < 0)
                return false;
        line = strstr(buffer_string(&text) ?: "", "\nShdPnd:");
        return line && (strtoull(line + strlen("\nShdPnd:"), NULL, 16) & stopping) != 0;
}

static int note_processes(PauseTarget *target) {
        int r = pause_list_pids(target->id, &target->pids);

        if (r < 0)
                return r;
        for (size_t i = 0; i < target->pids.length; i++)
                if (is_signalled(target->pids.items[i]) && pid_list_add(&target->signalled, target->pids.items[i]) < 0)
                        return -ENOMEM;
        return 0;
}

int pause_freeze(PauseSet *set, Usec deadline, Error *error) {
        int r;

        for (size_t i = 0; i < set->length; i++)
                if (is_our_container(&set->items[i]))
                        send_request(set, &set->items[i], false);
        for (size_t i = 0; i < set->length; i++) {
                const PauseTarget *target = &set->items[i];

                if (!target->ours || target->kind == PAUSE_CONTAINER)
                        continue;
                if (target->kind == PAUSE_UNIT)
                        r = freezer_set(target->freezer, true);
                else
                        r = mkdir(target->freezer, 0755) < 0 ? -errno : freeze_further(set, target);
                if (r < 0)
                        return error_set_errno(error, r, "cannot pause the unit %s: %s", target->name, target->freezer);
        }
        for (size_t i = 0; i < set->length; i++) {
                PauseTarget *target = &set->items[i];

                r = is_our_container(target) ? await_engine(set, target, deadline, error) : 0;
                if (r < 0)
                        return r;
                r = await_frozen(set, target, deadline, error);
                if (r < 0)
                        return r;
                r = target->kind == PAUSE_CONTAINER ? 0 : note_processes(target);
                if (r < 0)
                        return error_set_errno(error, r, "cannot list the processes of %s", target->name);
        }
        return 0;
}

/* ---- while it lasts ---- */

/* A supervisor that stops a unit starts its ExecStop= or sends a signal. Neither gets on while the unit is frozen. */
static bool unit_is_disturbed(const PauseTarget *target) {
        _cleanup_pid_list_ PidList pids = {0};

        if (pause_list_pids(target->id, &pids) < 0 || pids.length == 0)
                return true;
        for (size_t i = 0; i < pids.length; i++)
                if (!pid_list_contains(&target->pids, pids.items[i]) ||
                    (is_signalled(pids.items[i]) && !pid_list_contains(&target->signalled, pids.items[i])))
                        return true;
        return false;
}

int pause_check(const PauseSet *set, Error *error) {
        for (size_t i = 0; i < set->length; i++) {
                const PauseTarget *target = &set->items[i];

                if (freezer_state(target->freezer) <= FREEZER_THAWED ||
                    (target->kind != PAUSE_CONTAINER && unit_is_disturbed(target)))
                        return error_set(error, -EBUSY, "the %s %s was stopped, restarted or resumed during the pause",
                                         pause_target_noun(target), target->name);
        }
        return 0;
}

/* ---- thawing ---- */

static void remove_group(const PauseTarget *target) {
        _cleanup_free_ char *parent = parent_of(target->freezer);

        for (int round = 0; parent && round < EMPTY_ROUNDS_MAX; round++) {
                _cleanup_pid_list_ PidList pids = {0};

                (void)pause_list_pids(target->freezer, &pids);
                for (size_t i = 0; i < pids.length; i++)
                        (void)move_process(pids.items[i], parent);
                if (rmdir(target->freezer) == 0 || errno != EBUSY)
                        return;
                (void)usleep(FREEZE_STEP); /* a process has forked, or is ending */
        }
}

/* Waits for the request under way, and has the engine resume the container. It is no longer ours once the engine
 * knows that it runs. Returns the status of the answer, or -errno. */
static int resume(const PauseSet *set, PauseTarget *target, Usec deadline) {
        _cleanup_engine_answer_ EngineAnswer answer = {0};
        int r;

        if (target->request >= 0 && !target->resuming) {
                if (pause_engine_receive(&target->request, deadline, &answer) == -ETIMEDOUT)
                        return -ETIMEDOUT;
                engine_answer_deinit(&answer);
        }
        if (target->request < 0)
                send_request(set, target, true);
        r = target->request < 0 ? target->request : pause_engine_receive(&target->request, deadline, &answer);
        if (r < 0)
                return r;
        if (answer.status == 204)
                target->ours = false;
        else if (answer.status == 404 || strstr(engine_answer_message(&answer), "is not paused")) {
                /* Docker has no code for the second. */
                (void)freezer_set(target->freezer, false); /* an engine that was killed may have forgotten it */
                target->ours = false;
        }
        return (int)answer.status;
}

void pause_release(PauseSet *set, Usec deadline) {
        for (size_t i = 0; i < set->length; i++) {
                PauseTarget *target = &set->items[i];

                if (is_our_container(target) && target->request < 0)
                        send_request(set, target, true);
                else if (target->ours && target->kind != PAUSE_CONTAINER)
                        (void)freezer_set(target->freezer, false);
        }
        for (size_t i = 0; i < set->length; i++) {
                PauseTarget *target = &set->items[i];

                if (is_our_container(target))
                        (void)resume(set, target, deadline);
                if (is_our_container(target))
                        (void)freezer_set(target->freezer, false);
        }
        for (size_t i = 0; i < set->length; i++)
                if (set->items[i].ours && set->items[i].kind == PAUSE_MOVED)
                        remove_group(&set->items[i]);
}

bool pause_is_settled(const PauseSet *set) {
        for (size_t i = 0; i < set->length; i++)
                if (is_our_container(&set->items[i]))
                        return false;
        return true;
}

bool pause_settle(PauseSet *set, Usec deadline) {
        for (int failures = 0; !pause_is_settled(set) && failures < SETTLE_ROUNDS_MAX;) {
                bool waiting = false;

                for (size_t i = 0; i < set->length; i++) {
                        PauseTarget *target = &set->items[i];
                        int r;

                        if (!is_our_container(target))
                                continue;
                        r = resume(set, target, clock_monotonic());
                        waiting |= r == -ETIMEDOUT || r == -EAGAIN;
                        /* runc refuses to resume what runs, and Docker would call the container paused for good. */
                        if (r == 500 && freezer_set(target->freezer, true) >= 0)
                                (void)resume(set, target, clock_monotonic() + REFREEZE_TIME);
                        if (target->ours)
                                (void)freezer_set(target->freezer, false);
                }
                if (pause_is_settled(set))
                        break;
                if (clock_monotonic() >= deadline)
                        return false;
                failures += !waiting;
                (void)usleep(RETRY_STEP);
        }
        return true; /* an engine that is down looks at the freezer when it starts */
}
