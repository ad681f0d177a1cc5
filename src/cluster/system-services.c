/* Units of this machine, through systemctl, and errands for all machines, through fleet. */
#include <errno.h>

#include "base/own-units.h"
#include "cluster/rules/paths.h"
#include "cluster/system-internal.h"
#include "os/file.h"
#include "os/run-program.h"

enum { LOG_MAX = 4096, LAST_WORDS_MAX = 700, STOP_TRIES = 2 };

static int run(const char *const *argv, Error *error) {
        return run_program(argv, (Slice){"", 0}, error);
}

/* ---- units ---- */

/* The last thing that the unit's own processes said, which mostly is why it ended. */
static void add_last_words(const char *unit, int r, Error *error) {
        _cleanup_free_ char *match = str_printf("_SYSTEMD_UNIT=%s", unit);
        const char *const sync[] = {"journalctl", "--sync", NULL};
        const char *const show[] = {"journalctl", "--no-pager", "-q", "-o", "cat", "-n", "1", match, NULL};
        _cleanup_buffer_ Buffer log = BUFFER_INIT;
        Slice last;

        if (!match || run(sync, NULL) < 0 || run_program_output(show, (Slice){"", 0}, LOG_MAX, &log, NULL) < 0)
                return;
        last = slice_trim(buffer_slice(&log));
        if (last.length > 0)
                (void)error_set(error, r, "%s %s: %.*s", unit,
                                r == -ETIMEDOUT ? "has not started in time, and last said" : "does not start",
                                (int)min_of(last.length, (size_t)LAST_WORDS_MAX), last.data);
}

static bool has_property(const char *unit, const char *name, const char *value) {
        const char *const show[] = {"systemctl", "show", "--value", "--property", name, unit, NULL};
        _cleanup_buffer_ Buffer text = BUFFER_INIT;

        return run_program_output(show, (Slice){"", 0}, LOG_MAX, &text, NULL) >= 0 &&
               slice_equals(slice_trim(buffer_slice(&text)), slice_from(value));
}

int system_restart(System *system, const char *unit, Error *error) {
        const char *const restart[] = {"systemctl", "restart", unit, NULL};
        int r = run(restart, error);

        (void)system;
        if (r < 0)
                add_last_words(unit, r, error);
        return r;
}

/* add-wants, as enabling would also make the aliases, among them docker.service: Docker's own unit would be hidden by it. */
int system_start(System *system, const char *unit, Error *error) {
        const char *const enable[] = {"systemctl", "--quiet", "add-wants", "multi-user.target", unit, NULL};
        int r = run(enable, error);

        return r < 0 ? r : system_restart(system, unit, error);
}

int system_halt(System *system, const char *unit, Error *error) {
        const char *const stop[] = {"systemctl", "stop", unit, NULL};
        const char *const forget[] = {"systemctl", "reset-failed", unit, NULL};
        int r = -ETIMEDOUT;

        (void)system;
        /* fleet may need longer for its units than a program here may run; the second call waits for the same end */
        for (int i = 0; r == -ETIMEDOUT && i < STOP_TRIES; i++)
                r = run(stop, error);
        if (r < 0)
                return has_property(unit, "LoadState", "not-found") ? 0 : r;
        /* a member that was removed ends by itself, and may be stopped while the manager starts it again: that counts as a failure */
        (void)run(forget, NULL);
        return 0;
}

int system_stop(System *system, const char *unit, Error *error) {
        const char *const disable[] = {"systemctl", "--quiet", "disable", unit, NULL};
        int r = system_halt(system, unit, error);

        if (r < 0)
                return r;
        r = run(disable, error);
        return r < 0 && has_property(unit, "LoadState", "not-found") ? 0 : r;
}

bool system_is_active(System *system, const char *unit) {
        const char *const argv[] = {"systemctl", "--quiet", "is-active", unit, NULL};

        (void)system;
        return run(argv, NULL) >= 0;
}

/* Several callers may try at once. systemd lets one of them make the unit, and the others find it there. */
int system_start_keeper(Error *error) {
        _cleanup_free_ char *program = file_own_program();
        const char *const start[] = {"systemd-run",
                                     "--quiet",
                                     "--no-block",
                                     "--collect",
                                     "--unit",
                                     MACHINE_KEEPER_UNIT,
                                     "--description=Keeps this machine in its cluster",
                                     "--property=Restart=on-failure",
                                     "--property=RestartPreventExitStatus=2",
                                     "--property=RestartSec=1s",
                                     "--property=StartLimitIntervalSec=0",
                                     "--property=OOMScoreAdjust=-900",
                                     program,
                                     "cluster",
                                     "keep",
                                     NULL};
        int r;

        if (!program)
                return error_set(error, -ENOENT, "cannot start the keeper: the path of this program is not known");
        if (has_property(MACHINE_KEEPER_UNIT, "LoadState", "loaded"))
                return 0;
        r = run(start, error);
        return r < 0 && has_property(MACHINE_KEEPER_UNIT, "LoadState", "loaded") ? 0 : r;
}

/* ---- errands ---- */

#define THIS_MACHINE "--context=default" /* whatever context the user has selected */

/*
 * After a long outage of the store, fleet refuses all requests until it has registered again. The old registration can
 * also run out just after the store is back, between two requests. So each request waits for that by itself.
 */
#define PATIENTLY "--outage=30s"

static const OwnUnit errands[] = {[ERRAND_RENEW] = OWN_UNIT_RENEW, [ERRAND_SECURE] = OWN_UNIT_SECURE};

void system_end_errand(System *system, Errand errand) {
        _cleanup_free_ char *program = file_own_program();
        const char *const destroy[] = {
                program, THIS_MACHINE, "fleet", PATIENTLY, "destroy", own_unit_info(errands[errand])->name, NULL};

        (void)system;
        if (program)
                (void)run(destroy, NULL);
}

int system_begin_errand(System *system, Errand errand, Error *error) {
        _cleanup_free_ char *program = file_own_program(),
                            *path = str_printf(SYSTEM_RUN_FOLDER "/%s", own_unit_info(errands[errand])->name);
        _cleanup_free_ char *text = program ? own_unit_text(errands[errand], program) : NULL;
        const char *const start[] = {program, THIS_MACHINE, "fleet", PATIENTLY, "start", "--no-block", path, NULL};
        int r;

        if (!path || !text)
                return error_set_errno(error, -ENOMEM, "cannot start %s", own_unit_info(errands[errand])->name);
        system_end_errand(system, errand);
        r = file_replace(path, 0644, slice_from(text), false, error);
        if (r < 0)
                return r;
        r = run(start, error);
        (void)unlink(path);
        return r;
}
