#include "host/boot/config/planner.h"

#include <errno.h>
#include <stdarg.h>
#include <stdio.h>

#include "base/array.h"
#include "host/boot/config/unused.h"

void planner_deinit(Planner *planner) {
        late_deinit(&planner->late);
        free(planner->script_unit);
        free(planner->script_record);
        names_deinit(&planner->named);
}

static int add_step(Planner *planner, const Step *step) {
        BootPlan *plan = planner->plan;

        if (plan->length == PLAN_STEPS_MAX)
                return error_set(planner->error, -EMSGSIZE, "line %u: more than %zu steps", step->line, PLAN_STEPS_MAX);
        if (size_add_overflows(plan->content, step->text_length, &plan->content) || plan->content > PLAN_CONTENT_MAX)
                return error_set(planner->error, -EMSGSIZE, "line %u: the files have more than %zu bytes in total",
                                 step->line, PLAN_CONTENT_MAX);
        if (array_reserve(&plan->steps, &plan->capacity, plan->length + 1) < 0)
                return -ENOMEM;
        plan->steps[plan->length++] = *step;
        return 0;
}

int planner_add(Planner *planner, Step step, bool complete) {
        int r = complete ? add_step(planner, &step) : -ENOMEM;

        if (r < 0)
                boot_step_deinit(&step);
        return r;
}

int planner_add_file(Planner *planner, unsigned line, const char *path, char *text) {
        const Step step = {.kind = STEP_FILE,
                           .line = line,
                           .path = strdup(path),
                           .text = text,
                           .text_length = text ? strlen(text) : 0,
                           .mode = 0644};

        return planner_add(planner, step, step.path && text);
}

int planner_warn(Planner *planner, const char *format, ...) {
        va_list args;
        char *text = NULL;
        int r;

        if (planner->plan->warnings.length == PLAN_STEPS_MAX)
                return 0;
        va_start(args, format);
        r = vasprintf(&text, format, args);
        va_end(args);
        return r < 0 ? -ENOMEM : string_list_take(&planner->plan->warnings, text);
}

int planner_tolerate(Planner *planner, int r, const char *absent) {
        BootPlan *plan = planner->plan;
        int added = 0;

        if (r >= 0 || r == -ENOMEM || r == -EMSGSIZE || planner->facts->strict)
                return r;
        if (absent)
                added = string_list_add(&plan->absent, absent);
        if (added >= 0 && !string_list_contains(&plan->problems, planner->error->text))
                added = string_list_add(&plan->problems, planner->error->text);
        *planner->error = ERROR_NONE;
        return added;
}

int planner_tolerate_item(Planner *planner, int r, const ConfigNode *item, const char *absent) {
        if (r < 0)
                config_use_all(item);
        return planner_tolerate(planner, r, absent);
}

int planner_report_unused(Planner *planner, const ConfigNode *root, const char *document) {
        _cleanup_unused_keys_ UnusedKeys unused = {0};
        int r = config_find_unused(root, &unused);

        for (size_t i = 0; i < unused.length && r >= 0; i++)
                r = planner_warn(planner, "%sline %u: \"%s\" is not carried out", document, unused.items[i].entry->line,
                                 unused.items[i].path);
        return r;
}

/* ---- units ---- */

bool unit_is_networks(const char *name) {
        return str_ends_with(name, ".network") || str_ends_with(name, ".netdev") || str_ends_with(name, ".link");
}

char *planner_unit_path(const char *name, bool runtime) {
        return str_printf("%s/systemd/%s/%s", runtime ? "/run" : "/etc", unit_is_networks(name) ? "network" : "system",
                          name);
}

/* Of units that hold until the next boot, /run may have a mask by an earlier run in this boot. */
int planner_add_mask(Planner *planner, unsigned line, const char *name, bool mask, bool runtime) {
        Step step = {.kind = mask ? STEP_MASK : STEP_UNMASK, .line = line};

        if (!mask && !runtime)
                return 0;
        planner->reload = planner->reload || mask;
        step.path = planner_unit_path(name, runtime);
        return planner_add(planner, step, step.path);
}

int planner_add_command(Planner *planner, unsigned line, const char *unit, const char *action, bool wait) {
        Step step = {.kind = STEP_COMMAND, .line = line, .unit = strdup(unit), .action = strdup(action), .wait = wait};

        return planner_add(planner, step, step.unit && step.action);
}
