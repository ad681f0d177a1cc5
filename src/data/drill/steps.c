/* Decides which member of a drill starts next, and when the drill has passed or failed. */
#include "data/drill/drill.h"

DrillState drill_judge(const DrillMember *member, const json_t *state, Usec now) {
        const char *health = json_text(json_object_get(state, "Health"), "Status");

        if (!json_flag(state, "Running") || str_equals(health, "unhealthy"))
                return DRILL_FAILED;
        if (member->service->health_msec > 0)
                return str_equals(health, "healthy") ? DRILL_WELL : DRILL_STARTING;
        return now - member->started >= DRILL_STEADY_SEC * USEC_PER_SEC ? DRILL_WELL : DRILL_STARTING;
}

/* A dependency outside of the group is not there, and so is not waited for. */
static bool has_its_needs(const DrillGroup *group, const Service *service) {
        for (size_t i = 0; i < service->n_needs; i++)
                for (const DrillMember *other = group->members; other < group->members + group->n_members; other++)
                        if (str_equals(other->service->name, service->needs[i].service) && other->state != DRILL_WELL &&
                            (other->state != DRILL_STARTING || service->needs[i].kind != NEED_STARTED))
                                return false;
        return true;
}

static DrillMember *find_first(const DrillGroup *group, DrillState state) {
        for (size_t i = 0; i < group->n_members; i++)
                if (group->members[i].state == state)
                        return &group->members[i];
        return NULL;
}

/* Many services end until their database is up, and rely on a restart. They get one whenever more members are well. */
DrillStep drill_next_step(DrillGroup *group, Usec now, DrillMember **ret_member) {
        size_t well = 0;

        for (size_t i = 0; i < group->n_members; i++)
                well += group->members[i].state == DRILL_WELL;
        for (DrillMember *member = group->members; member < group->members + group->n_members; member++) {
                const bool restarts = member->state == DRILL_FAILED && member->company < well &&
                                      strstr(member->service->unit, "\nRestart=");

                if ((member->state == DRILL_WAITS || restarts) && has_its_needs(group, member->service)) {
                        *member = (DrillMember){member->service, member->number, DRILL_STARTING, now, well};
                        *ret_member = member;
                        return DRILL_STEP_START;
                }
        }
        *ret_member = find_first(group, DRILL_STARTING);
        if (*ret_member)
                return DRILL_STEP_WAIT;
        *ret_member = find_first(group, DRILL_FAILED);
        return *ret_member ? DRILL_STEP_FAIL : DRILL_STEP_PASS;
}

/* The tidying up after a transfer may wait for ever, for a lost home or a broken disk. */
bool drill_must_yield(const json_t *all, const char *machine) {
        const json_t *volume, *transfer;
        size_t i, k;

        json_array_foreach (json_object_get(all, "volumes"), i, volume)
                json_array_foreach (json_object_get(volume, "transfers"), k, transfer)
                        if (str_equals(json_text(transfer, "to"), machine) &&
                            !str_equals(json_text(transfer, "kind"), "copy") &&
                            !str_equals(json_text(transfer, "step"), "setting-aside") &&
                            !json_flag(transfer, "waitsForDisk"))
                                return true;
        return false;
}
