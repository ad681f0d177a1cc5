/* The service manager of a host, with the conditions, ordering and restarts of the real units. */
#include "cluster/rules/keeper.h"
#include "world.h"

#define RESTART_PAUSE SECONDS(2)
#define SYSTEMCTL_PATIENCE SECONDS(60)
#define LOOK_PAUSE (TICK / 2)

static const char *const unit_names[UNIT_KINDS] = {
        [UNIT_STORE] = MACHINE_STORE_UNIT, [UNIT_ENGINE] = MACHINE_ENGINE_UNIT, [UNIT_FLEET] = MACHINE_FLEET_UNIT,
        [UNIT_JOIN] = MACHINE_JOIN_UNIT,   [UNIT_KEEPER] = MACHINE_KEEPER_UNIT,
};

/* UNIT_KINDS: one that is not simulated, and never runs. */
static UnitKind kind_of(const char *name) {
        UnitKind kind = 0;

        while (kind < UNIT_KINDS && !str_equals(unit_names[kind], name))
                kind++;
        return kind;
}

/* ExecCondition= */
static bool may_start(Process *process, UnitKind kind) {
        Host *host = process->host;
        Error error = ERROR_NONE;
        bool may;

        if (kind == UNIT_JOIN && !disk_find(host, MACHINE_AUTHORITY_KEY))
                return false;
        may = keeper_check(process, unit_names[kind], &error);
        if (process->is_dead)
                return false;
        if (!may)
                tell("%s: %s is held back: %s", host->name, unit_names[kind], error.text);
        if (disk_find(host, MACHINE_CERTIFICATE))
                unit_start(host, UNIT_KEEPER);
        return may;
}

/* Returns whether it has failed, and is tried again. */
static bool try_start(Process *process, UnitKind kind) {
        Host *host = process->host;
        Unit *unit = &host->units[kind];
        const char *trouble;

        while (kind == UNIT_FLEET && host->units[UNIT_STORE].state == UNIT_STARTING && !process->is_dead) /* After= */
                system_sleep(process, LOOK_PAUSE);
        if (process->is_dead || !may_start(process, kind))
                return false;
        trouble = daemon_begin(host, kind);
        if (trouble) {
                if (!str_equals(trouble, unit->trouble ?: ""))
                        tell("%s: %s fails: %s", host->name, unit_names[kind], trouble);
                unit->trouble = trouble;
                unit->state = UNIT_FAILING;
                return true;
        }
        unit->state = UNIT_STARTING;
        while (kind == UNIT_STORE && !process->is_dead && !store_is_ready(host))
                system_sleep(process, LOOK_PAUSE);
        if (process->is_dead)
                return false;
        tell("%s: %s runs", host->name, unit_names[kind]);
        unit->state = UNIT_ACTIVE;
        return false;
}

static void starter_run(Process *process) {
        Unit *unit = process->argument;

        system_sleep(process, (20 + draw(200)) * USEC_PER_MSEC);
        while (try_start(process, (UnitKind)(unit - process->host->units)))
                system_sleep(process, RESTART_PAUSE);
        if (process->is_dead)
                return;
        unit->process = NULL;
        if (unit->state != UNIT_ACTIVE)
                unit->state = UNIT_INACTIVE;
}

void unit_start(Host *host, UnitKind kind) {
        Unit *unit = &host->units[kind];

        if (unit->state != UNIT_INACTIVE)
                return;
        unit->trouble = NULL;
        unit->state = kind == UNIT_KEEPER ? UNIT_ACTIVE : UNIT_STARTING;
        unit->process = kind == UNIT_KEEPER ? process_start(host, "keeper", keeper_run, NULL)
                                            : process_start(host, "systemd", starter_run, unit);
}

void unit_stop(Host *host, UnitKind kind) {
        Unit *unit = &host->units[kind];

        process_kill(take_ptr(unit->process));
        daemon_end(host, kind);
        unit->state = UNIT_INACTIVE;
}

/* ---- system.h ---- */

static void touch_unit(Process *process, UnitKind kind, const char *what) {
        tell("%s %s: %s %s", process->host->name, process->name, what, unit_names[kind]);
        process_touch(process, (Touch){TOUCH_UNIT, process->host, unit_names[kind], NULL, what});
}

static int restart(Process *process, const char *name, bool enable, Error *error) {
        const Usec end = world.now + SYSTEMCTL_PATIENCE;
        const UnitKind kind = kind_of(name);
        Host *host = process->host;
        Unit *unit;

        if (change_fails(process, error))
                return -EIO;
        assert(kind < UNIT_KEEPER && process != host->answering);
        unit = &host->units[kind];
        touch_unit(process, kind, "restart");
        unit->enabled = unit->enabled || enable;
        unit_stop(host, kind);
        unit_start(host, kind);
        if (kind == UNIT_FLEET) /* Wants= */
                unit_start(host, UNIT_STORE);
        while (unit->state == UNIT_STARTING && world.now < end && !process->is_dead)
                system_sleep(process, LOOK_PAUSE);
        if (call_fails(process, error))
                return -EIO;
        if (unit->state == UNIT_STARTING)
                return error_set(error, -ETIMEDOUT, "systemctl has taken more than 60 seconds");
        return unit->trouble && unit->state != UNIT_ACTIVE
                       ? error_set(error, -EIO, "%s does not start: %s", name, unit->trouble)
                       : 0;
}

int system_start(System *system, const char *unit, Error *error) {
        return restart(system, unit, true, error);
}

int system_restart(System *system, const char *unit, Error *error) {
        return restart(system, unit, false, error);
}

static int stop(Process *process, const char *name, bool disable, Error *error) {
        const UnitKind kind = kind_of(name);
        Unit *unit;

        if (change_fails(process, error))
                return -EIO;
        if (kind == UNIT_KINDS)
                return 0;
        unit = &process->host->units[kind];
        if (unit->state != UNIT_INACTIVE || (disable && unit->enabled))
                touch_unit(process, kind, disable ? "disable" : "stop");
        unit->enabled = unit->enabled && !disable;
        unit_stop(process->host, kind);
        system_sleep(process, draw(500) * USEC_PER_MSEC);
        return call_fails(process, error) ? -EIO : 0;
}

int system_stop(System *system, const char *unit, Error *error) {
        return stop(system, unit, true, error);
}

int system_halt(System *system, const char *unit, Error *error) {
        return stop(system, unit, false, error);
}

bool system_is_active(System *system, const char *unit) {
        const UnitKind kind = kind_of(unit);

        return !call_fails(system, NULL) && kind < UNIT_KINDS && system->host->units[kind].state == UNIT_ACTIVE;
}
