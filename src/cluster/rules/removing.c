/* "faering machine remove": takes another machine out. A voter has the CA's key, so its removal ends with a renewal. */
#include <errno.h>
#include <strings.h>

#include "cluster/rules/admit.h"
#include "cluster/rules/departure.h"
#include "cluster/rules/keys.h"
#include "cluster/rules/renewal-lead.h"

typedef struct Removal {
        System *system;
        Self self;
        Census census;
        Machine machine;
        const Machine *listed; /* in the census. NULL: it has left, or an earlier attempt has taken it off the lists */
} Removal;

static void removal_deinit(Removal *removal) {
        self_deinit(&removal->self);
        cluster_census_deinit(&removal->census);
}

static Key unfinished_key(const Machine *machine) {
        _cleanup_free_ char *name =
                str_printf("remove-%s-%s", machine_role_name(machine->role), machine_label(machine));

        return key_in(UNFINISHED_KEY, name ?: "remove");
}

/* 1: an attempt with the same words was cut short. */
static int find_unfinished(Removal *removal, const char *words, Error *error) {
        _cleanup_keys_ Keys keys = {0};
        int r = system_get(removal->system, STORE_HERE, UNFINISHED_KEY, READ_QUORUM, &keys, error);

        if (r < 0)
                return r;
        r = renewal_check_certificates(&keys, error);
        if (r < 0)
                return r;
        for (size_t i = 0; i < keys.values.length; i++) {
                const char *name = keys_name(&keys, i);
                const bool is_worker = str_starts_with(name, "remove-worker-");

                if ((!is_worker && !str_starts_with(name, "remove-voter-")) ||
                    strcasecmp(keys.values.items[i], words) != 0)
                        continue;
                removal->machine = (Machine){.role = is_worker ? MACHINE_WORKER : MACHINE_VOTER};
                TEXT_COPY(removal->machine.name, strchr(name + strlen("remove-"), '-') + 1);
                return 1;
        }
        return 0;
}

/* A machine can move to the address of one that is gone. */
static int check_address_is_unique(const Roster *roster, const char *address, Error *error) {
        _cleanup_buffer_ Buffer names = BUFFER_INIT;
        size_t count = 0;

        roster_foreach (machine, roster)
                if (str_equals(machine->address, address)) {
                        text_list(&names, machine_label(machine));
                        count++;
                }
        if (count < 2)
                return 0;
        return error_set(error, -ENOTUNIQ,
                         "several machines are listed at %s (%s): give the name of the one that is gone", address,
                         text_of(&names));
}

static int find_machine(Removal *removal, const char *given, const char *words, Error *error) {
        const Roster *roster = &removal->census.roster;
        char address[MACHINE_ADDRESS_MAX] = "";
        int is_unfinished = find_unfinished(removal, words, error), r;

        if (is_unfinished < 0)
                return is_unfinished;
        (void)machine_address_check(given, address, NULL);
        r = *address ? check_address_is_unique(roster, address, error) : 0;
        if (r < 0)
                return r;
        removal->listed = roster_find(roster, given) ?: roster_find_address(roster, *address ? address : given);
        if (removal->listed) {
                removal->machine = *removal->listed;
                return 0;
        }
        r = roster_read_record(removal->system, is_unfinished ? removal->machine.name : given, &removal->machine,
                               error);
        if (r < 0 || r > 0 || is_unfinished)
                return r < 0 ? r : 0;
        return error_set(error, -ENOENT,
                         "no machine of the cluster has the name or address %s; \"faering cluster status\" lists them",
                         given);
}

static int confirm_removal(Removal *removal, Error *error) {
        const Machine *listed = removal->listed;
        const char *label = machine_label(listed);
        _cleanup_departure_ Departure departure = {0};
        int r;

        departure_add_line(&departure.facts, "This removes %s from the cluster.", label);
        if (census_of(&removal->census, listed)->answers)
                departure_add_line(
                        &departure.risk,
                        "%s is running. This command is for a machine that is gone. One that runs should leave "
                        "with \"faering cluster leave\".",
                        label);
        r = departure_describe(removal->system, &removal->census, listed, &departure, error);
        if (r < 0)
                return r;
        if (listed->role == MACHINE_VOTER)
                departure_add_line(
                        &departure.facts,
                        "All certificates are renewed, because %s has the key of the cluster's CA. Earlier ones "
                        "are refused, also those of clients.",
                        label);
        return departure_confirm(removal->system, &departure, false, error);
}

static int check(Removal *removal, Error *error) {
        System *system = removal->system;
        const Machine *listed = removal->listed;
        int r;

        if (listed && listed == census_find_self(&removal->census, &removal->self))
                return error_set(error, -EINVAL, "that is this machine: use \"faering cluster leave\"");
        if (removal->machine.role == MACHINE_VOTER) {
                r = listed ? census_check_removal(&removal->census, listed, error) : 0;
                if (r < 0)
                        return r;
                r = renewal_confirm(system, &removal->census, listed, error);
                if (r < 0)
                        return r;
        }
        return listed ? confirm_removal(removal, error) : 0;
}

/* A machine that has left may have joined again under another name. */
static bool has_successor(const Removal *removal) {
        roster_foreach (machine, &removal->census.roster)
                if (machine != removal->listed && str_equals(machine->id, removal->machine.id))
                        return true;
        return false;
}

static int take_off_lists(Removal *removal, const char *words, Error *error) {
        System *system = removal->system;
        const Machine *machine = &removal->machine;
        int r = system_set(system, STORE_HERE, unfinished_key(machine).text, words, 0, error);

        if (r < 0)
                return r;
        r = removal->listed ? admission_undo(system, STORE_HERE, machine, error) : 0;
        if (r < 0)
                return r;
        r = has_successor(removal) ? 0 : departure_forget(system, STORE_HERE, machine->id, error);
        if (r < 0 || !*machine->name)
                return r;
        return system_clear(system, STORE_HERE, key_in(RECORDS_KEY, machine->name).text, error);
}

static int remove_in_turn(Removal *removal, const char *given, Error *error) {
        _cleanup_free_ char *words = str_printf("remove %s", given);
        System *system = removal->system;
        const Machine *machine = &removal->machine;
        int r;

        if (!words || census_take(system, &removal->self, &removal->census, error) < 0 ||
            find_machine(removal, given, words, error) < 0 || check(removal, error) < 0 ||
            turn_take(system, removal->self.own.name, error) < 0) /* a question may have taken long */
                return COMMAND_REFUSED;
        r = take_off_lists(removal, words, error);
        if (r < 0)
                return error_prefix(error, r, "it is not finished, so run it again");
        if (machine->role == MACHINE_WORKER) {
                system_say(system, "%s is removed, and the cluster refuses it.", machine->name);
                return system_clear(system, STORE_HERE, unfinished_key(machine).text, error);
        }
        system_say(system,
                   "%s is removed. As it has the key of the cluster's CA, all machines get new certificates now.",
                   machine_label(machine));
        r = renewal_lead(system, &removal->self, error);
        return r < 0 ? error_prefix(error, r, "the certificates of %s are still valid", machine_label(machine)) : 0;
}

int command_remove(System *system, const char *machine, Error *error) {
        _cleanup_(removal_deinit) Removal removal = {.system = system};
        int r;

        if (self_read_voter(system, &removal.self, error) < 0 || unfinished_check_other(system, "remove", error) < 0 ||
            census_take_turn(system, &removal.self, error) < 0)
                return COMMAND_REFUSED;
        r = remove_in_turn(&removal, machine, error);
        turn_release(system, STORE_HERE);
        return r;
}
