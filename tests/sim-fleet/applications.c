/*
 * Three applications, each of a database, a migration and a web server that needs both. The first has data, and the
 * last also needs the database of the first. All web servers want one port. An operator puts new texts on trial, drains
 * machines and cuts the power of all of them, while the usual faults go on.
 */

#include "applications.h"

#include <stdio.h>

#include "fleet/registry/runs.h"
#include "fleet/schedule/move.h"

enum { DB, MIGRATE, WEB, ROLES };
enum { GOOD_VERSIONS = 3 }; /* later ones fail */

static const char *const names[APPLICATION_UNITS] = {
        "a-db.service",  "a-migrate.service", "a-web.service",     "b-db.service",  "b-migrate.service",
        "b-web.service", "c-db.service",      "c-migrate.service", "c-web.service",
};

static int index_of(const World *world, const char *name) {
        for (int i = 0; world->plan.applications && i < APPLICATION_UNITS; i++)
                if (str_equals(names[i], name))
                        return i;
        return NOBODY;
}

/* ---- the operator, who has the store at hand ---- */

static void put_text(World *world, int index, unsigned version, char hash[UNIT_HASH_HEX_SIZE]) {
        _cleanup_buffer_ Buffer text = BUFFER_INIT;
        _cleanup_unitfile_ UnitFile file = {0};
        int first = index - index % ROLES;
        UnitHash digest;

        (void)buffer_printf(&text, "[Service]\nExecStart=/bin/%s %u\n%s[X-Fleet]\nTogether=%c\n",
                            version < GOOD_VERSIONS ? "true" : "false", version,
                            index % ROLES == MIGRATE ? "Type=oneshot\n" : "", names[index][0]);
        if (index == DB)
                (void)buffer_append_string(&text, "Volume=application\n");
        if (index % ROLES != DB)
                (void)buffer_printf(&text, "Needs=%s\n", names[first + DB]);
        if (index % ROLES == MIGRATE)
                (void)buffer_append_string(&text, "Once=true\n");
        if (index % ROLES == WEB)
                (void)buffer_printf(&text, "Needs=%s done\nPort=80\n", names[first + MIGRATE]);
        if (index == APPLICATION_UNITS - 1)
                (void)buffer_printf(&text, "Needs=%s\n", names[DB]);
        if (unitfile_parse(&file, buffer_slice(&text), NULL, NULL) < 0 || unit_hash(&file, &digest) < 0)
                abort();
        unit_hash_to_hex(&digest, hash);
        (void)registry_put_text(world->seen, hash, buffer_string(&text), NULL, NULL);
}

/* Sometimes the API ends before it has replaced the text. */
static void begin_trial(World *world, int index) {
        const RegistryUnit *unit = registry_unit(world->seen, names[index]);
        const TrialRecord *before = registry_trial(world->seen, names[index]);
        TrialRecord trial = {.terms = {.steady = VERDICT_STEADY, .timeout = 60 * USEC_PER_SEC}};

        /* While the store is away, writes only queue up, and a trial that has begun is not seen. */
        if ((before && trial_is_under_way(before)) || unit->desired != UNIT_LAUNCHED ||
            world->store_state != STORE_WELL)
                return;
        put_text(world, index, (unsigned)random_below(&world->people_chance, GOOD_VERSIONS + 2), trial.to);
        (void)snprintf(trial.from, sizeof(trial.from), "%s", unit->hash);
        world_tell(world, NULL, "somebody puts %s (%.6s) on trial", names[index], trial.to);
        world_count(world, COUNT_TRIALS);
        (void)registry_put_trial(world->seen, names[index], &trial, NULL, NULL);
        if (random_chance(&world->people_chance, 3, 4) && !str_equals(trial.from, trial.to))
                (void)registry_swap_text(world->seen, names[index], unit->revised, trial.to, NULL, NULL);
}

static void rebalance(World *world) {
        _cleanup_picture_ Picture copy = {0};
        _cleanup_moves_ Moves moves = {0};

        if (picture_copy(cluster_picture(&world->cluster), &copy) < 0 || schedule_rebalance(&copy, &moves) < 0)
                abort();
        for (size_t i = 0; i < moves.length; i++)
                (void)registry_put_move(world->seen, moves.items[i].unit,
                                        &(MoveRecord){moves.items[i].from, moves.items[i].to, moves.items[i].reason},
                                        NULL, NULL);
}

/* The machines return one by one, and sooner than their registrations run out. */
static void cut_power(World *world) {
        world_tell(world, NULL, "all machines lose their power");
        for (size_t i = 0; i < world->plan.machines; i++)
                machine_power_off(&world->machines[i]);
        memset(world->applications.has_run, 0, sizeof(world->applications.has_run));
        for (size_t i = 0; i < world->plan.machines; i++) {
                Machine *machine = &world->machines[i];

                if (machine->lost)
                        continue;
                machine_power_on_slowly(machine, random_below(&world->people_chance, world->plan.ttl));
        }
}

static void on_order(World *world, Timer *timer) {
        Random *random = &world->people_chance;
        int index = (int)random_below(random, APPLICATION_UNITS);
        const char *machine = world->machines[random_below(random, world->plan.machines)].id;
        uint64_t kind = random_below(random, 12);

        store_run(world);
        if (world->healed) {
                for (size_t i = 0; i < world->plan.machines; i++)
                        (void)registry_set_cordon(world->seen, world->machines[i].id, CORDON_NONE, NULL, NULL);
                for (int i = 0; i < APPLICATION_UNITS; i++)
                        (void)registry_set_desired(world->seen, names[i], UNIT_LAUNCHED, NULL, NULL);
                world->applications.rests = true;
                return;
        }
        if (kind < 3)
                begin_trial(world, index);
        else if (kind < 7)
                (void)registry_set_cordon(world->seen, machine, kind == 3 ? CORDON_DRAINING : CORDON_NONE, NULL, NULL);
        else if (kind < 10)
                (void)registry_set_desired(world->seen, names[index],
                                           random_chance(random, 1, 6) ? UNIT_INACTIVE : UNIT_LAUNCHED, NULL, NULL);
        else if (kind == 10)
                rebalance(world);
        else if (random_chance(random, 1, 2))
                cut_power(world);
        world_schedule(world, timer, world->now + world_draw_time(random, 3 * USEC_PER_SEC));
}

void applications_begin(World *world) {
        for (int i = 0; i < APPLICATION_UNITS; i++) {
                char hash[UNIT_HASH_HEX_SIZE];

                put_text(world, i, 0, hash);
                (void)registry_create_unit(world->seen, names[i], hash, NULL, NULL);
                (void)registry_set_desired(world->seen, names[i], UNIT_LAUNCHED, NULL, NULL);
        }
        world->applications.order = TIMER_INIT(on_order);
        world_schedule(world, &world->applications.order, world->now + 5 * USEC_PER_SEC);
}

/* ---- at every moment ---- */

static const char *machine_of(const World *world, int index) {
        const RegistryUnit *unit = registry_unit(world->seen, names[index]);

        return unit && unit->desired != UNIT_INACTIVE ? unit->machine : NULL;
}

void applications_watch_store(World *world) {
        for (int i = 0; world->plan.applications && i < APPLICATION_UNITS; i++) {
                const RegistryUnit *unit = registry_unit(world->seen, names[i]);
                const TrialRecord *trial = registry_trial(world->seen, names[i]);
                const char *text = trial && trial->state == TRIAL_PASSED ? registry_text(world->seen, trial->to) : NULL;

                if (text && strstr(text, "/bin/false"))
                        world_violate(world, "a text of %s that fails has passed its trial", unit->name);
                for (int k = 0; k < i && machine_of(world, i); k++) {
                        bool together = str_equals(machine_of(world, i), machine_of(world, k) ?: "");

                        if (machine_of(world, k) && i / ROLES == k / ROLES && !together)
                                world_violate(world, "%s and %s are of one group, and on two machines", names[i],
                                              names[k]);
                        if (i % ROLES == WEB && k % ROLES == WEB && together)
                                world_violate(world, "%s and %s have one port on one machine", names[i], names[k]);
                }
        }
}

void applications_watch_load(Machine *machine, const char *name, Slice text) {
        int index = index_of(machine->world, name);
        bool fails = memmem(text.data, text.length, "/bin/false", strlen("/bin/false"));

        if (index != NOBODY)
                (void)fake_supervisor_script(machine->fake, name,
                                             fails                      ? FAKE_FAILS
                                             : index % ROLES == MIGRATE ? FAKE_COMPLETES
                                                                        : FAKE_RUNS,
                                             0);
}

void applications_watch_unit(Machine *machine, const char *name, const SupervisorState *state) {
        int index = index_of(machine->world, name);

        if (index != NOBODY && str_equals(state->active, "active"))
                machine->world->applications.has_run[index] = true;
}

void applications_watch_start(Machine *machine, const char *name) {
        World *world = machine->world;
        int index = index_of(world, name), first = index - index % ROLES;

        if (index == NOBODY || index % ROLES == DB)
                return;
        if (!world->applications.has_run[first + DB] ||
            (index == APPLICATION_UNITS - 1 && !world->applications.has_run[DB]))
                world_violate(world, "%s starts, and a database that it needs has not run since the power was cut",
                              name);
        if (index % ROLES == MIGRATE && registry_is_done(machine->registry, registry_unit(machine->registry, name)))
                world_violate(world, "%s runs again, although it is recorded as done", name);
        if (index % ROLES == WEB && registry_done(world->seen, names[first + MIGRATE])->hashes.length == 0)
                world_violate(world, "%s starts before any migration has finished", name);
}

/* ---- at last ---- */

static const char *why_unsettled(World *world, int index) {
        const RegistryUnit *unit = registry_unit(world->seen, names[index]);
        const TrialRecord *trial = registry_trial(world->seen, names[index]);
        const Picture *picture = cluster_picture(&world->cluster);
        const PictureUnit *pictured = picture_unit(picture, names[index]);
        const RegistryState *state = registry_live_state(world->seen, unit->machine, unit);

        if (!unit->machine) /* its port may be taken everywhere, also where its group's data is */
                return schedule_decide(picture, pictured).machine || schedule_team_will_move(picture, pictured)
                               ? "could be placed"
                       : index % ROLES != WEB ? "is not placed"
                                              : NULL;
        if (trial && trial_is_under_way(trial))
                return "is still on trial";
        if (strstr(unit->text, "/bin/false"))
                return "has kept a text that fails";
        if (!state || !str_equals(state->record.hash, unit->hash) || *state->record.awaits)
                return "has not been started";
        if (index % ROLES == MIGRATE)
                return registry_is_done(world->seen, unit) ? NULL : "is not recorded as done";
        return str_equals(state->record.active, "active") ? NULL : "does not run";
}

bool applications_are_settled(World *world, char *ret, size_t size) {
        for (int i = 0; i < APPLICATION_UNITS; i++) {
                const char *why = world->applications.rests ? why_unsettled(world, i) : "may still get orders";

                if (why) {
                        (void)snprintf(ret, size, "%s %s", names[i], why);
                        return false;
                }
        }
        return true;
}
