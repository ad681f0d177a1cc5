/*
 * Decides for each problem whether visitors are affected and whether a person must act. A problem begins with what the
 * row of its kind says, and this file corrects that where the facts say more. A receiver may sleep through all that has
 * neither mark, so a doubt counts as a yes.
 */
#include "base/json.h"
#include "base/service-names.h"
#include "client/fleet/volumes.h"
#include "monitoring/status/ill-machine.h"
#include "monitoring/status/judge.h"

static const json_t *troubles_of(const Judge *judge) {
        return json_object_get(judge->fleet, "troubles");
}

static const json_t *volumes_of(const Judge *judge) {
        return json_object_get(json_object_get(judge->facts, "volumes"), "volumes");
}

/* ---- units ---- */

bool judge_is_same_service(const char *unit, const char *other) {
        return *unit && strncmp(unit, other, strcspn(unit, "@") + 1) == 0;
}

/* Returns the unit's row among the troubles, or else among the work that an illness harms; or NULL. */
static const json_t *find_harmed(const Judge *judge, const char *unit) {
        const json_t *found = json_find(troubles_of(judge), "unit", unit), *machine;
        size_t i;

        json_array_foreach (judge->machines, i, machine)
                if (!found)
                        found = json_find(ill_machine_read(judge->fleet, json_object_get(machine, "illness")).work,
                                          "unit", unit);
        return found;
}

static bool is_sound_sibling(const Judge *judge, const char *unit, const char *other) {
        return !str_equals(unit, other) && judge_is_same_service(unit, other) && !find_harmed(judge, other);
}

/* Whether another instance of the service gets its visitors, holds its role, or works with the same data. */
static bool has_stand_in(const Judge *judge, const char *unit) {
        const json_t *route, *backend, *role;
        const char *name;
        size_t i, k;

        json_array_foreach (json_object_get(json_object_get(judge->facts, "entrance"), "routes"), i, route)
                json_array_foreach (json_object_get(route, "backends"), k, backend)
                        if (is_sound_sibling(judge, unit, json_text(backend, "unit")))
                                return true;
        json_object_foreach (json_object_get(judge->fleet, "roles"), name, role)
                for (i = 0; i < json_array_size(json_object_get(role, "holders")); i++)
                        if (is_sound_sibling(judge, unit, json_item(json_object_get(role, "holders"), i)))
                                return true;
        return judge_find_spare_volume(judge, unit);
}

static bool publishes(const Judge *judge, const char *unit) {
        const json_t *route;
        size_t i;

        json_array_foreach (json_object_get(json_object_get(judge->facts, "entrance"), "routes"), i, route)
                if (judge_is_same_service(unit, json_text(route, "owner")))
                        return true;
        return false;
}

/* Each service of an application counts, since it may have a fixed port, or a published service may need it. */
bool judge_is_missed(const Judge *judge, const json_t *row) {
        const char *unit = json_text(row, "unit");

        if (*json_text(row, "trigger") || str_ends_with(unit, ".timer")) /* nobody visits a scheduled run */
                return false;
        if (!*json_text(row, "application") && !publishes(judge, unit))
                return false;
        return !has_stand_in(judge, unit);
}

static Impact visitors_if(bool are_affected) {
        return are_affected ? IMPACT_VISITORS : IMPACT_NONE;
}

static Impact person_if(bool must_act) {
        return must_act ? IMPACT_PERSON : IMPACT_NONE;
}

/* ---- data ---- */

static bool has_missed_user(const Judge *judge, const json_t *volume) {
        const json_t *users = json_object_get(volume, "users");

        for (size_t i = 0; i < json_array_size(users); i++) {
                const json_t *row = find_harmed(judge, json_item(users, i));

                if (row && judge_is_missed(judge, row))
                        return true;
        }
        return false;
}

/* A transfer that is stuck is a problem of its own. */
static bool returns_by_itself(const Judge *judge, const json_t *volume) {
        const char *state = json_text(json_object_get(volume, "recovery"), "state");

        if (!judge->has_majority)
                return false;
        return str_equals(state, "waiting") || fleet_transfer_of(volume, "recover") ||
               fleet_transfer_of(volume, "move") || fleet_transfer_of(volume, "rewind");
}

/* Whether the unit waits only for data that is on its way. */
static bool awaits_returning_data(const Judge *judge, const json_t *trouble) {
        const json_t *volume;
        bool is_returning = false;
        size_t i;

        if (*json_text(trouble, "machine")) /* it waits for something else */
                return false;
        json_array_foreach (volumes_of(judge), i, volume) {
                if (!json_has_text(json_object_get(volume, "users"), json_text(trouble, "unit")))
                        continue;
                if (returns_by_itself(judge, volume))
                        is_returning = true;
                else if (judge_is_data_lost(volume))
                        return false;
        }
        return is_returning;
}

/* The problem of that other unit says whether a person must act. */
static bool awaits_troubled_unit(const Judge *judge, const json_t *trouble) {
        const json_t *needs = json_object_get(trouble, "needs"), *other;
        size_t i;

        json_array_foreach (troubles_of(judge), i, other)
                for (size_t k = 0; k < json_array_size(needs); k++)
                        if (!str_equals(json_text(other, "condition"), "held") &&
                            judge_is_same_service(json_item(needs, k), json_text(other, "unit")))
                                return true;
        return false;
}

/* ---- machines ---- */

/* Its other units move. One that finds no place has a problem of its own. */
static bool has_missed_data(const Judge *judge, const char *name) {
        const json_t *machine = json_find(judge->machines, "name", name), *volume;
        size_t i;

        json_array_foreach (volumes_of(judge), i, volume)
                if (machine && str_equals(json_text(volume, "machine"), json_text(machine, "id")) &&
                    judge_is_data_lost(volume) && has_missed_user(judge, volume))
                        return true;
        return false;
}

/* Without a majority, guarded services are silent, and the units of a machine that is down do not move. */
static bool is_majority_missed(const Judge *judge) {
        const json_t *registrations = json_object_get(judge->fleet, "machines"), *machine;
        size_t i;

        if (!registrations || json_int(judge->fleet, "guarded") > 0)
                return true;
        json_array_foreach (judge->machines, i, machine)
                if (str_equals(json_text(machine, "state"), "down") &&
                    json_int(json_find(registrations, "id", json_text(machine, "id")), "units") > 0)
                        return true;
        return false;
}

/* ---- problems ---- */

/* Until a certificate has expired, visitors do not notice that its renewal fails. */
static bool do_browsers_warn(const Judge *judge, const char *host) {
        const json_t *all = json_object_get(json_object_get(judge->facts, "entrance"), "certificates");
        const json_t *certificate = json_object_get(all, host);
        const char *source = json_text(certificate, "source");

        if (!str_equals(source, "acme") && !str_equals(source, "own"))
                return true;
        return json_int(certificate, "begins") > 0 || json_int(certificate, "expires") <= json_int(judge->facts, "now");
}

/* A pause is known only by its unit's name. */
static bool is_paused_unit_missed(const Judge *judge, const char *unit) {
        _cleanup_free_ char *service = service_names_apply(&judge->services, unit);

        return (!str_equals(service ?: "", unit) || publishes(judge, unit)) && !has_stand_in(judge, unit);
}

static Impact find_impact(const Judge *judge, const json_t *problem) {
        const char *subject = json_text(problem, "subject");
        const json_t *trouble = json_find(troubles_of(judge), "unit", subject);
        const json_t *volume = judge_find_volume(judge, subject);
        const Impact usual = impact_read(problem);

        switch (problem_kind(problem)) {
        case PROBLEM_NO_MAJORITY:
                return usual | visitors_if(is_majority_missed(judge));
        case PROBLEM_MACHINE_DOWN:
        case PROBLEM_DAEMON:
                return usual | visitors_if(has_missed_data(judge, subject));
        case PROBLEM_HOME_AWAY:
                return visitors_if(has_missed_user(judge, volume)) | person_if(!returns_by_itself(judge, volume));
        case PROBLEM_RECOVERY:
                return usual | visitors_if(judge_is_data_lost(volume) && has_missed_user(judge, volume));
        case PROBLEM_TRANSFER:
                return usual | visitors_if(has_missed_user(judge, volume));
        case PROBLEM_FAILED:
        case PROBLEM_ENDED:
        case PROBLEM_UNHEALTHY:
        case PROBLEM_UNPLACED:
                return usual | visitors_if(judge_is_missed(judge, trouble));
        case PROBLEM_PAUSED:
                return usual | visitors_if(is_paused_unit_missed(judge, subject));
        case PROBLEM_WAITING:
                return visitors_if(judge_is_missed(judge, trouble)) | person_if(!awaits_returning_data(judge, trouble));
        case PROBLEM_HELD:
                return visitors_if(judge_is_missed(judge, trouble)) | person_if(!awaits_troubled_unit(judge, trouble));
        case PROBLEM_CERTIFICATE:
                return usual | visitors_if(do_browsers_warn(judge, subject));
        default:
                return usual;
        }
}

void judge_impacts(Judge *judge) {
        json_t *problem;
        size_t i;

        json_array_foreach (judge->problems, i, problem)
                judge->lacks_memory |= impact_write(problem, find_impact(judge, problem)) < 0;
}
