/*
 * Finds the problems that follow from a machine's illness. Each keeps its members, names that machine as its "cause", and
 * moves behind the illness. Advice that would lead away from the cause is removed, and the cause takes on the impact.
 */
#include "base/json.h"
#include "monitoring/status/ill-machine.h"
#include "monitoring/status/judge.h"

#define STOPS_DAEMONS (ILL_OF_DISK | ILL_UNSTEADY | ILL_BIT(ILL_OTHER))

typedef struct Cause {
        const Judge *judge;
        const char *name, *id;
        IllMachine ill;
} Cause;

typedef enum Bond {
        BOND_NONE,
        BOND_LOOSE,  /* it may outlast the illness, so it keeps its advice, and its need for a person */
        BOND_CLOSE,  /* it ends with the illness, or when the work has left */
        BOND_SILENT, /* the same, and its advice would mislead */
} Bond;

static bool has(const Cause *cause, IllSet illnesses) {
        return (cause->ill.illnesses & illnesses) != 0;
}

static Bond bond_if(bool follows, Bond bond) {
        return follows ? bond : BOND_NONE;
}

/* The problem's advice is right only for these illnesses. */
static Bond advising_for(const Cause *cause, IllSet illnesses) {
        return ILL_BIT(cause->ill.worst) & illnesses ? BOND_CLOSE : BOND_SILENT;
}

/* ---- the cluster ---- */

/* The daemons of the machine on which the command runs are subjects by their own names. */
static Bond bond_of_daemon(const Cause *cause, const char *subject) {
        const bool is_here = str_equals(json_text(cause->judge->fleet, "machine"), cause->id);
        const bool is_local = json_object_get(json_object_get(cause->judge->facts, "host"), subject);

        if (is_here && is_local && str_equals(subject, "containers"))
                return bond_if(has(cause, STOPS_DAEMONS | ILL_OF_ENGINE), BOND_CLOSE);
        if (str_equals(subject, cause->name) || (is_here && (is_local || str_equals(subject, "fleet"))))
                return bond_if(has(cause, STOPS_DAEMONS), BOND_CLOSE);
        return BOND_NONE;
}

/* Whether this voter's store is missing, and no voter is missing for another reason than an illness. */
static bool explains_missing_votes(const Cause *cause) {
        const Judge *judge = cause->judge;
        const json_t *member;
        bool is_missing = false;
        size_t i;

        json_array_foreach (json_object_get(judge->cluster, "machines"), i, member) {
                const json_t *row = json_find(judge->machines, "address", json_text(member, "address"));

                if (!json_flag(member, "votes") || json_flag(member, "answers"))
                        continue;
                if (!(ill_machine_read(judge->fleet, json_object_get(row, "illness")).illnesses & STOPS_DAEMONS))
                        return false;
                is_missing |= str_equals(json_text(row, "id"), cause->id);
        }
        return is_missing;
}

/* ---- data ---- */

static bool is_home(const Cause *cause, const json_t *volume) {
        return str_equals(json_text(volume, "machine"), cause->id);
}

static Bond bond_of_copy(const Cause *cause, const json_t *volume) {
        const bool has_copy = str_equals(json_text(json_object_get(volume, "copy"), "machine"), cause->id);

        if (!has(cause, STOPS_DAEMONS))
                return bond_if(has(cause, ILL_BIT(ILL_ENGINE_SILENT)) && is_home(cause, volume), BOND_SILENT);
        return bond_if(is_home(cause, volume) || has_copy, BOND_SILENT);
}

static bool is_party(const Cause *cause, const json_t *volume) {
        const json_t *transfers = json_object_get(volume, "transfers");

        return json_find(transfers, "from", cause->id) || json_find(transfers, "to", cause->id);
}

/* Whether it has moved from that machine, and has not been copied since. IDs begin with their time. */
static bool has_just_left(const Cause *cause, const json_t *volume) {
        const json_t *transfer = json_find(json_object_get(volume, "transfers"), "from", cause->id);

        return str_equals(json_text(transfer, "kind"), "move") &&
               strcmp(json_text(json_object_get(volume, "copy"), "id"), json_text(transfer, "id")) < 0;
}

/* ---- units ---- */

static bool is_work(const Cause *cause, const char *unit) {
        return json_find(cause->ill.work, "unit", unit);
}

static bool awaits_its_data(const Cause *cause, const json_t *trouble) {
        const json_t *volume;
        size_t i;

        if (!str_equals(json_text(trouble, "condition"), "waiting"))
                return false;
        json_array_foreach (json_object_get(json_object_get(cause->judge->facts, "volumes"), "volumes"), i, volume)
                if (is_home(cause, volume) &&
                    json_has_text(json_object_get(volume, "users"), json_text(trouble, "unit")))
                        return true;
        return false;
}

static bool has_instance_of(const Cause *cause, const char *unit) {
        const json_t *row;
        size_t i;

        json_array_foreach (cause->ill.work, i, row)
                if (judge_is_same_service(unit, json_text(row, "unit")))
                        return true;
        return false;
}

static bool awaits_its_work(const Cause *cause, const json_t *trouble) {
        const json_t *needs = json_object_get(trouble, "needs");

        if (!str_equals(json_text(trouble, "condition"), "held"))
                return false;
        for (size_t i = 0; i < json_array_size(needs); i++)
                if (has_instance_of(cause, json_item(needs, i)))
                        return true;
        return false;
}

/* A global unit that also fails on other machines has another cause. */
static Bond bond_of_unit(const Cause *cause, const char *unit) {
        const json_t *trouble = json_find(json_object_get(cause->judge->fleet, "troubles"), "unit", unit);

        if (is_work(cause, unit) || awaits_its_data(cause, trouble))
                return BOND_SILENT;
        if (awaits_its_work(cause, trouble))
                return BOND_CLOSE;
        return bond_if(str_equals(json_text(trouble, "machine"), cause->id) && json_int(trouble, "machines") <= 1,
                       BOND_LOOSE);
}

/* Whether this machine alone misses the holder of the role. */
static bool misses_holder_alone(const Cause *cause, const char *role) {
        const json_t *tunnel;
        bool misses = false;
        const char *id;

        json_object_foreach (json_object_get(cause->judge->facts, "tunnels"), id, tunnel) {
                const json_t *seen = json_object_get(json_object_get(tunnel, "roles"), role);

                if (json_array_size(json_object_get(seen, "vacantIn")) == 0)
                        continue;
                if (!str_equals(id, cause->id))
                        return false;
                misses = true;
        }
        return misses;
}

/* A role that stays vacant needs a person, even if the illness does not. */
static Bond bond_of_role(const Cause *cause, const char *name) {
        const json_t *role = json_object_get(json_object_get(cause->judge->fleet, "roles"), name);

        if (has_instance_of(cause, json_text(role, "unit")))
                return BOND_LOOSE;
        if (json_array_size(json_object_get(role, "vacantIn")) > 0)
                return BOND_NONE;
        return bond_if(misses_holder_alone(cause, name), BOND_CLOSE);
}

/* The subject is a machine or a published name. */
static Bond bond_of_entrance(const Cause *cause, const char *subject) {
        const json_t *entrance = json_object_get(cause->judge->facts, "entrance"), *route;
        const json_t *machine = json_find(json_object_get(entrance, "machines"), "name", cause->name);
        size_t i;

        if (str_equals(subject, cause->name))
                return bond_if(str_equals(json_text(machine, "state"), "failed"), BOND_LOOSE);
        json_array_foreach (json_object_get(entrance, "routes"), i, route)
                if (str_equals(json_text(route, "host"), subject) && *json_text(route, "owner") &&
                    json_find(cause->ill.work, "application", json_text(route, "owner")))
                        return BOND_LOOSE;
        return BOND_NONE;
}

/* ---- all ---- */

static Bond find_bond(const Cause *cause, const json_t *problem) {
        const char *subject = json_text(problem, "subject");
        const json_t *volume = judge_find_volume(cause->judge, subject);
        const bool has_name = str_equals(subject, cause->name), has_id = str_equals(subject, cause->id);

        switch (problem_kind(problem)) {
        case PROBLEM_NO_MAJORITY:
                return bond_if(explains_missing_votes(cause), BOND_LOOSE);
        case PROBLEM_NO_MARGIN:
                return bond_if(explains_missing_votes(cause), BOND_CLOSE);
        case PROBLEM_DAEMON:
                return bond_of_daemon(cause, subject);
        case PROBLEM_DISK_FULL:
                return bond_if(has_name && has(cause, ILL_OF_DISK), advising_for(cause, ILL_BIT(ILL_DISK_FULL)));
        case PROBLEM_DEPLOY_KEYS:
        case PROBLEM_BACKUP:
        case PROBLEM_OFFSITE:
                return bond_if(has_name && has(cause, ILL_OF_DISK), BOND_SILENT);
        case PROBLEM_NETWORK:
                return bond_if(has_id, BOND_LOOSE);
        case PROBLEM_TUNNEL:
                return bond_if(has_id, advising_for(cause, ILL_BIT(ILL_TUNNEL)));
        case PROBLEM_LINKS:
                return bond_if(has_id, advising_for(cause, ILL_OF_ENGINE | ILL_BIT(ILL_TUNNEL)));
        case PROBLEM_COPY:
                return bond_of_copy(cause, volume);
        case PROBLEM_RECOVERY:
                return bond_if(is_home(cause, volume) || has_just_left(cause, volume), BOND_LOOSE);
        case PROBLEM_TRANSFER:
                return bond_if(is_party(cause, volume), BOND_LOOSE);
        case PROBLEM_ROLE:
                return bond_of_role(cause, subject);
        case PROBLEM_FAILED:
        case PROBLEM_ENDED:
        case PROBLEM_UNHEALTHY:
        case PROBLEM_UNPLACED:
        case PROBLEM_WAITING:
        case PROBLEM_INSTANCE:
        case PROBLEM_HELD:
        case PROBLEM_STARTING:
                return bond_of_unit(cause, subject);
        case PROBLEM_ENTRANCE:
                return bond_of_entrance(cause, subject);
        default:
                return BOND_NONE;
        }
}

/* The cluster's own words would advise starting the voters, which run. */
static int reword_majority(const Judge *judge, json_t *problem) {
        json_t *text = json_sprintf("The cluster has no majority: %zu of its %zu voters answer, and it needs %zu.",
                                    judge->answering, judge->voters, judge->voters / 2 + 1);
        json_t *next = json_string("It returns when the stores of the ill voters run again. If these are lost for "
                                   "good, \"faering cluster recover\" on a member explains how to go on.");

        return json_object_update_new(problem, json_pack("{s:o, s:o}", "text", text, "next", next));
}

static void attach(Judge *judge, json_t *illness, json_t *problem, Bond bond) {
        Impact impact = impact_read(problem);

        if (bond != BOND_LOOSE && !(impact_read(illness) & IMPACT_PERSON))
                impact &= ~IMPACT_PERSON;
        judge->lacks_memory |= impact_write(problem, impact) < 0;
        judge->lacks_memory |= impact_write(illness, impact_read(illness) | impact) < 0;
        judge->lacks_memory |= json_object_set(problem, "cause", json_object_get(illness, "subject")) < 0;
        if (bond == BOND_SILENT)
                judge->lacks_memory |= json_object_set_new(problem, "next", json_string("")) < 0;
        if (problem_is(problem, PROBLEM_NO_MAJORITY) && judge->answering <= judge->voters / 2)
                judge->lacks_memory |= reword_majority(judge, problem) < 0;
}

/* Appends the illness and its consequences to `ordered`. A problem belongs to the first illness that explains it. */
static void gather_below(Judge *judge, json_t *illness, json_t *ordered) {
        const json_t *machine = json_find(judge->machines, "name", json_text(illness, "subject"));
        const Cause cause = {judge, json_text(machine, "name"), json_text(machine, "id"),
                             ill_machine_read(judge->fleet, json_object_get(machine, "illness"))};
        json_t *problem;
        size_t i;

        judge->lacks_memory |= json_array_append(ordered, illness) < 0;
        json_array_foreach (judge->problems, i, problem) {
                const Bond bond = json_object_get(problem, "cause") ? BOND_NONE : find_bond(&cause, problem);

                if (bond == BOND_NONE)
                        continue;
                attach(judge, illness, problem, bond);
                judge->lacks_memory |= json_array_append(ordered, problem) < 0;
        }
}

void judge_consequences(Judge *judge) {
        json_auto_t *ordered = json_array();
        json_t *problem;
        size_t i;

        json_array_foreach (judge->problems, i, problem)
                if (problem_is(problem, PROBLEM_ILL))
                        gather_below(judge, problem, ordered);
        json_array_foreach (judge->problems, i, problem)
                if (!problem_is(problem, PROBLEM_ILL) && !json_object_get(problem, "cause"))
                        judge->lacks_memory |= json_array_append(ordered, problem) < 0;
        judge->lacks_memory |= json_array_clear(judge->problems) < 0;
        judge->lacks_memory |= json_array_extend(judge->problems, ordered) < 0;
}
