/* What the scenes of recovery.c and illness.c have in common: the guarded group, blows to machines, and waiting for it. */
#include "stage.h"

#include "fleet/recovery/choice.h"
#include "network.h"

uint64_t draw(const Stage *stage, uint64_t below) {
        return random_below(&stage->world->people_chance, below);
}

void pass(const Stage *stage, Usec time) {
        world_pass(stage->world, stage->world->now + time);
}

const VolumeRecord *record_of(const Stage *stage) {
        return &registry_volume(stage->world->seen, group_volumes[0])->record;
}

Machine *find_home(const Stage *stage) {
        return &stage->world->machines[world_machine(stage->world, record_of(stage)->machine)];
}

Machine *any_machine(const Stage *stage) {
        return &stage->world->machines[draw(stage, stage->world->plan.machines)];
}

Machine *find_leader(const Stage *stage) {
        const int leader = world_machine(stage->world, stage->world->leader);

        return leader == NOBODY ? any_machine(stage) : &stage->world->machines[leader];
}

void put_unit(const Stage *stage, const char *name, const char *text) {
        Registry *registry = stage->world->seen;
        _cleanup_unitfile_ UnitFile file = {0};
        char hash[UNIT_HASH_HEX_SIZE];
        UnitHash digest;

        if (unitfile_parse(&file, slice_from(text), NULL, NULL) < 0 || unit_hash(&file, &digest) < 0)
                abort();
        unit_hash_to_hex(&digest, hash);
        (void)registry_put_text(registry, hash, text, NULL, NULL);
        if (registry_unit(registry, name))
                (void)registry_replace_unit(registry, name, hash, NULL, NULL);
        else
                (void)registry_create_unit(registry, name, hash, NULL, NULL);
        (void)registry_set_desired(registry, name, UNIT_LAUNCHED, NULL, NULL);
}

void put_units(const Stage *stage, bool is_guarded) {
        world_tell(stage->world, NULL, "the units are to be %s", is_guarded ? "guarded" : "unguarded");
        for (size_t i = 0; i < GUARDED_UNITS; i++) {
                const char *name = guarded_units[i];
                _cleanup_buffer_ Buffer text = BUFFER_INIT;

                (void)buffer_printf(
                        &text, "[Service]\nExecStart=/bin/%s\n[X-Fleet]\nTogether=shop\nNetwork=shop n%zu\n", name, i);
                if (i < GROUP_UNITS)
                        (void)buffer_printf(&text, "Volume=%s %s\nCopyEvery=20s\n", group_volumes[0], group_volumes[1]);
                if (is_guarded)
                        (void)buffer_printf(&text, "RecoverAfter=%us\n", (unsigned)(stage->after / SEC));
                if (is_guarded && i < GROUP_UNITS && stage->mirror_gib > 0)
                        (void)buffer_printf(&text, "Mirror=%uG\n", stage->mirror_gib);
                if (stage->world->bodies)
                        (void)buffer_printf(&text, "[X-Faering]\nApplication=shop\n");
                put_unit(stage, name, buffer_string(&text));
        }
        store_run(stage->world);
}

/* ---- faults ---- */

void hang(Machine *machine, Usec time) {
        machine->stalled_until = machine->world->now + time;
        if (machine->up)
                world_schedule(machine->world, &machine->run, machine->stalled_until);
}

void strike(Machine *machine, Blow blow, Usec time) {
        const Usec end = machine->world->now + time;

        world_tell(machine->world, machine, "gets the blow %d", (int)blow);
        if (blow == BLOW_POWER)
                machine_power_off(machine);
        else if (blow == BLOW_CABLE)
                link_set_cut(&machine->link, true);
        else if (blow == BLOW_HANG)
                hang(machine, time);
        else if (blow == BLOW_CRASH)
                machine_crash(machine);
        else if (blow == BLOW_UNHEARD)
                machine->link.deaf_until = end;
        else if (blow == BLOW_UNANSWERED)
                machine->link.mute_until = end;
        else
                machine->link.blind_until = end;
}

/* Its events may go on being late. */
void bring_back(Machine *machine) {
        world_tell(machine->world, machine, "is brought back");
        machine->link.deaf_until = machine->link.mute_until = 0;
        hang(machine, 0);
        link_set_cut(&machine->link, false);
        machine_power_on(machine);
        machine_start_daemon(machine);
}

void lose_majority(const Stage *stage, Usec time) {
        faults_set_store(stage->world, draw(stage, 2) ? STORE_IS_SILENT : STORE_REFUSES);
        pass(stage, time);
        faults_set_store(stage->world, STORE_WELL);
}

void order(const Stage *stage, TransferKind kind, const char *machine) {
        World *world = stage->world;
        const RegistryNote *best = registry_best_copy(world->seen, group_volumes[0], false);
        const TransferOrder wish = {.kind = kind,
                                    .name = group_volumes[0],
                                    .machine = machine,
                                    .copy = kind == TRANSFER_REWIND && best ? best->name : "",
                                    .reason = COPY_REQUEST,
                                    .now = world_wall(world),
                                    .random = draw(stage, UINT32_MAX)};
        _cleanup_(transfer_deinit) Transfer transfer = {0};

        if (registry_plan_transfer(world->seen, cluster_picture(&world->cluster), &wish, &transfer, NULL) != 0)
                return;
        world_tell(world, NULL, "somebody orders a %s", transfer_kind_names[kind]);
        (void)registry_put_transfer(world->seen, &transfer, NULL, NULL);
        store_run(world);
}

/* ---- what must come of it ---- */

static bool could_recover(World *world, Error *why) {
        const Picture *picture = cluster_picture(&world->cluster);
        _cleanup_copy_group_ CopyGroup group = {0};
        const RegistryNote *copy;

        return copy_group_of(picture, group_volumes[0], &group) >= 0 &&
               recovery_choose(world->seen, picture, &group, &copy, why) >= 0;
}

static bool is_settled(const Stage *stage, Error *why) {
        if (!transfers_are_settled(stage->world, why->text, sizeof(why->text)) || !could_recover(stage->world, why))
                return false;
        (void)error_set(why, 0, "the units do not answer");
        return guards_count_answering(find_home(stage)) == GUARDED_UNITS;
}

void settle(Stage *stage) {
        World *world = stage->world;
        Error why = ERROR_NONE;

        for (size_t i = 0; i < world->plan.machines; i++)
                bring_back(&world->machines[i]);
        pass(stage, draw(stage, 20 * SEC));
        for (size_t i = 0; i < world->plan.machines; i++)
                world->machines[i].link.blind_until = 0;
        pass(stage, 45 * SEC); /* by then every daemon has seen the home outlive the last outage */
        for (const Usec end = world->now + TIME_TO_SETTLE; !world->failed && !is_settled(stage, &why); pass(stage, SEC))
                if (world->now > end)
                        world_violate(world, "after the faults: %s", why.text);
        if (world->failed)
                return;
        stage->home = find_home(stage);
        stage->generation = record_of(stage)->generation;
}

void expect_elsewhere(const Stage *stage, Usec time) {
        World *world = stage->world;

        for (const Usec end = world->now + time; !world->failed; pass(stage, SEC / 4)) {
                if (find_home(stage) != stage->home && guards_count_answering(find_home(stage)) == GUARDED_UNITS)
                        return;
                if (world->now > end)
                        world_violate(world, "the group does not answer elsewhere after %.0f s", (double)time / 1e6);
        }
}

void expect_no_recovery(const Stage *stage, Usec time) {
        pass(stage, time);
        if (record_of(stage)->generation != stage->generation)
                world_violate(stage->world, "the group was recovered, and should have waited");
}

/* ---- beginning and end ---- */

void stage_begin(Stage *stage, World *world, uint64_t seed, bool verbose, bool is_quick) {
        const FleetPlan plan = {.machines = 3 + seed % 2,
                                .ttl = 30 * SEC,
                                .margin = USEC_INFINITY,
                                .quick = is_quick ? UINT32_MAX : 0,
                                .delay = (seed % 3 == 0 ? 20 : 2) * USEC_PER_MSEC,
                                .start = SEC,
                                .stop = 3 * SEC};

        *stage = (Stage){.world = world, .after = (seed % 7 == 0 ? 60 : 20) * SEC};
        stage->due = max_of(stage->after, is_quick ? 0 : plan.ttl + SEC) + SEC;
        world_init(world, seed, verbose, &plan);
        network_make_sites(world);
        transfers_watch_begin(world);
        guards_begin(world, stage->after);
        for (size_t i = 0; i < plan.machines; i++)
                world->machines[i].shelf = shelf_new(&world->machines[i]);
}

void stage_end(const Stage *stage) {
        if (stage->world->truth)
                transfers_watch_end(stage->world);
        world_deinit(stage->world);
        guards_end(stage->world);
        network_end(stage->world);
}
