/*
 * A change can outlive the machine that has its data. That data then comes back from a copy, by itself or on request, and all
 * services work. But the copy is usually the one from just before the change, and a job does not run again by itself.
 */
#include "app/rollout/internal.h"
#include "base/text.h"

static bool has_run(const Part *part) {
        for (size_t i = 0; part->service->kind == SERVICE_JOB && i < part->n_units; i++)
                if (unit_counts(&part->units[i]) && part->units[i].has_passed && !part->units[i].is_spared)
                        return true;
        return false;
}

static void note_loss(Rollout *run, const Instance *instance) {
        run->lacks_memory |= pairs_set(&run->lost_homes, instance->unit, instance->machine) < 0;
        for (size_t i = 0; i < run->n_parts; i++)
                if (has_run(&run->parts[i]))
                        run->lacks_memory |= list_add_once(&run->early_jobs, run->parts[i].service->name) < 0;
}

/* The data is whole if its own machine has returned. */
static void note_return(Rollout *run, const Instance *instance) {
        if (!str_equals(instance->machine, pairs_get(&run->lost_homes, instance->unit)))
                run->lacks_memory |= list_add_once(&run->recovered, instance->service.text) < 0;
        pairs_remove(&run->lost_homes, instance->unit);
}

void recoveries_follow(Rollout *run) {
        instances_foreach (&run->app->instances, instance) {
                const Service *service = version_service(run->version, instance->service.text);
                const bool was_away = pairs_has(&run->lost_homes, instance->unit);

                if (!service || service->volumes.length == 0 || instance->is_global)
                        continue;
                if (!was_away && instance_is_away(instance))
                        note_loss(run, instance);
                else if (was_away && instance->is_present)
                        note_return(run, instance);
        }
}

bool recoveries_tell_lost_jobs(Rollout *run) {
        _cleanup_buffer_ Buffer services = BUFFER_INIT, jobs = BUFFER_INIT, words = BUFFER_INIT;

        if (run->recovered.length == 0 || run->early_jobs.length == 0)
                return false;
        for (size_t i = 0; i < run->recovered.length; i++)
                text_list(&services, run->recovered.items[i]);
        for (size_t i = 0; i < run->early_jobs.length; i++) {
                text_list(&jobs, run->early_jobs.items[i]);
                (void)buffer_printf(&words, " %s", run->early_jobs.items[i]);
        }
        rollout_tell(run, ROLLOUT_COMPLAIN,
                     "the change is complete, but a migration may be missing: the machine with the data of %s was lost "
                     "after %s had run. \"faering app restart %s%s\" repeats that run",
                     text_of(&services), text_of(&jobs), run->app->name, text_of(&words));
        return true;
}
