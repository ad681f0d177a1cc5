/*
 * cloud-init writes files before it makes users. Here they come afterwards, so that a new user can own a file. For two
 * kinds of files the order changes the result, and these get cloud-init's.
 */
#include "host/boot/config/user-list.h"

static void move_step(BootPlan *plan, size_t from, size_t to) {
        const Step step = plan->steps[from];

        if (from < to)
                memmove(&plan->steps[from], &plan->steps[from + 1], (to - from) * sizeof(step));
        else
                memmove(&plan->steps[to + 1], &plan->steps[to], (from - to) * sizeof(step));
        plan->steps[to] = step;
}

static bool is_read_by_useradd(const Step *step) {
        if (step->kind != STEP_FILE && step->kind != STEP_APPEND)
                return false;
        if (step->owner && !str_equals(step->owner, "root") && !str_equals(step->owner, "root:root"))
                return false;
        return str_starts_with(step->path, "/etc/skel/") || str_equals(step->path, "/etc/default/useradd") ||
               str_equals(step->path, "/etc/login.defs");
}

int plan_order_files(Planner *planner) {
        BootPlan *plan = planner->plan;
        size_t first = 0, last = 0;

        if (planner->coreos)
                return 0;
        while (first < plan->length && plan->steps[first].kind != STEP_USER && plan->steps[first].kind != STEP_GROUP)
                first++;
        for (size_t i = first; i < plan->length; i++)
                if (is_read_by_useradd(&plan->steps[i]))
                        move_step(plan, i, first++);

        /* Keys are added to an authorized_keys of write_files, and not replaced by it. */
        for (size_t i = 0; i < plan->length; i++)
                if (plan->steps[i].kind == STEP_FILE && str_ends_with(plan->steps[i].path, KEYS_FILE))
                        last = i;
        for (size_t i = last; i-- > 0;)
                if (plan->steps[i].kind == STEP_KEYS)
                        move_step(plan, i, last--);
        return 0;
}
