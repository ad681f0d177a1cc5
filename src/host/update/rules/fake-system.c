#include "host/update/rules/fake-system.h"

#include <assert.h>
#include <errno.h>
#include <stdio.h>

static FakeMachine *machine_of(System *system) {
        return container_of(system, FakeMachine, system);
}

/* After a power cut every call fails without effect, which is as if the program had ended. */
static bool fails(FakeMachine *machine, Error *error) {
        FakeCluster *cluster = machine->cluster;

        if (random_chance(&cluster->random, cluster->power_cuts, 1000))
                machine->on = false;
        return (!machine->on || random_chance(&cluster->random, cluster->failures, 1000)) &&
               error_set(error, true, "a fault");
}

static Voters voters_of(const FakeMachine *machine) {
        Voters voters = {.votes = machine->votes};

        for (size_t i = 0; i < machine->cluster->n_machines; i++) {
                const FakeMachine *other = &machine->cluster->machines[i];

                voters.count += other->votes;
                voters.others_healthy += other->votes && other->on && other != machine;
        }
        return voters;
}

static bool store_fails(FakeMachine *machine, Error *error) {
        Voters voters;

        if (machine->cluster->interleave)
                machine->cluster->interleave(machine->cluster);
        voters = voters_of(machine);
        if (voters.others_healthy + voters.votes <= voters.count / 2)
                return error_set(error, true, "the store has no majority");
        return fails(machine, error);
}

static int read_entries(System *system, Entries *ret, Error *error) {
        *ret = machine_of(system)->entries;
        return fails(machine_of(system), error) ? -EIO : 0;
}

static int rename_entry(System *system, const Entry *from, const Entry *to, Error *error) {
        FakeMachine *machine = machine_of(system);
        Entry *entry = entries_find(&machine->entries, from->version);

        if (fails(machine, error))
                return -EIO;
        assert(entry && str_equals(entry->name, from->name));
        return entry_parse(slice_from(to->name), entry) < 0 || fails(machine, error) ? -EIO : 0;
}

static int read_history(System *system, UpdateHistory *ret, Error *error) {
        *ret = machine_of(system)->history;
        return fails(machine_of(system), error) ? -EIO : 0;
}

static int write_history(System *system, const UpdateHistory *history, Error *error) {
        FakeMachine *machine = machine_of(system);

        if (fails(machine, error))
                return -EIO;
        machine->history = *history;
        return fails(machine, error) ? -EIO : 0;
}

static Phase read_phase(System *system) {
        return machine_of(system)->phase;
}

static int write_phase(System *system, Phase phase, Error *error) {
        FakeMachine *machine = machine_of(system);

        if (fails(machine, error))
                return -EIO;
        machine->phase = phase;
        return fails(machine, error) ? -EIO : 0;
}

static int get_key(System *system, const char *name, Buffer *value, uint64_t *ret_index, Error *error) {
        FakeMachine *machine = machine_of(system);
        const FakeKey *key = fake_cluster_key(machine->cluster, name);

        if (store_fails(machine, error))
                return -EIO;
        *ret_index = key->index;
        return buffer_append_string(value, key->value);
}

static int swap_key(System *system, const char *name, const char *value, uint64_t index, Error *error) {
        FakeMachine *machine = machine_of(system);

        if (store_fails(machine, error))
                return -EIO;
        if (fake_cluster_key(machine->cluster, name)->index != index)
                return SYSTEM_KEY_CHANGED;
        fake_cluster_set(machine->cluster, name, value);
        return fails(machine, error) ? -EIO : 0;
}

static int count_voters(System *system, Voters *ret, Error *error) {
        *ret = voters_of(machine_of(system));
        return fails(machine_of(system), error) ? -EIO : 0;
}

static void survey(System *system, Baseline *baseline) {
        baseline->votes = machine_of(system)->votes;
        baseline->daemons[DAEMON_STORE] = system->has_cluster ? DAEMON_UP : DAEMON_OFF;
        baseline->daemons[DAEMON_FLEET] = machine_of(system)->fleet_runs ? DAEMON_UP : DAEMON_OFF;
}

static int drain(System *system, bool on, Error *error) {
        FakeMachine *machine = machine_of(system);

        if (!machine->fleet_runs)
                return UNITS_NO_FLEET;
        if (store_fails(machine, error))
                return -EIO;
        machine->cordoned = on;
        if (on && machine->movable > 0)
                machine->movable--;
        return fails(machine, error) ? -EIO : on && machine->movable > 0 ? UNITS_BUSY : UNITS_DONE;
}

static int stop_units(System *system, bool kill, Error *error) {
        FakeMachine *machine = machine_of(system);

        if (fails(machine, error))
                return -EIO;
        machine->fleet_runs = false;
        machine->movable = 0;
        if (kill)
                machine->stubborn = 0;
        return machine->stubborn > 0 ? UNITS_BUSY : UNITS_DONE;
}

static int start_units(System *system, Error *error) {
        if (fails(machine_of(system), error))
                return -EIO;
        machine_of(system)->fleet_runs = true;
        return 0;
}

static int reboot(System *system, Error *error) {
        if (fails(machine_of(system), error))
                return -EIO;
        machine_of(system)->reboot_ordered = true;
        return 0;
}

static const SystemOps fake_ops = {
        .read_entries = read_entries,
        .rename_entry = rename_entry,
        .read_history = read_history,
        .write_history = write_history,
        .read_phase = read_phase,
        .write_phase = write_phase,
        .get_key = get_key,
        .swap_key = swap_key,
        .count_voters = count_voters,
        .survey = survey,
        .drain = drain,
        .stop_units = stop_units,
        .start_units = start_units,
        .reboot = reboot,
};

FakeMachine *fake_cluster_add(FakeCluster *cluster, bool votes) {
        FakeMachine *machine = &cluster->machines[cluster->n_machines++];

        assert(cluster->n_machines <= FAKE_MACHINES_MAX);
        if (cluster->n_machines == 1)
                random_seed(&cluster->random, 1);
        *machine = (FakeMachine){.system = {.ops = &fake_ops, .has_cluster = true},
                                 .cluster = cluster,
                                 .votes = votes,
                                 .entries = {{entry_good(1)}, 1}};
        (void)snprintf(machine->system.id, sizeof(machine->system.id), "id%zu", cluster->n_machines);
        (void)snprintf(machine->system.name, sizeof(machine->system.name), "m%zu", cluster->n_machines);
        fake_machine_boot(machine);
        return machine;
}

FakeKey *fake_cluster_key(FakeCluster *cluster, const char *name) {
        FakeKey *key = cluster->keys;

        while (key->name[0] && !str_equals(key->name, name)) {
                key++;
                assert(key < cluster->keys + FAKE_KEYS_MAX);
        }
        assert(strlen(name) < sizeof(key->name));
        memcpy(key->name, name, strlen(name) + 1);
        return key;
}

void fake_cluster_set(FakeCluster *cluster, const char *name, const char *value) {
        FakeKey *key = fake_cluster_key(cluster, name);

        (void)snprintf(key->value, sizeof(key->value), "%s", value ?: "");
        key->index = value ? ++cluster->index : 0;
}

static Entry *running_entry(FakeMachine *machine) {
        Entry *entry = entries_find(&machine->entries, machine->system.version);

        assert(entry); /* otherwise nothing was left that boots */
        return entry;
}

void fake_machine_install(FakeMachine *machine, uint64_t version) {
        Entry running = *running_entry(machine);

        machine->entries = (Entries){{running, entry_counted(version, ENTRY_TRIES, 0)}, 2};
}

void fake_machine_boot(FakeMachine *machine) {
        Entry *entry;

        machine->system.version = entries_next(&machine->entries, 0);
        entry = running_entry(machine);
        if (entry->counted)
                *entry = entry_counted(entry->version, entry->left - 1, entry->done + 1);
        machine->phase = PHASE_WAIT;
        machine->on = machine->fleet_runs = true;
        machine->reboot_ordered = false;
}

void fake_machine_bless(FakeMachine *machine) {
        *running_entry(machine) = entry_good(machine->system.version);
}
