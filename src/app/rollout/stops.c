/*
 * Lets the time limits of a rollout allow for a long stop_grace_period. The limit of a start includes the stop of the
 * earlier container. It is raised only until that container has ended, so a new one that hangs fails as soon as ever.
 */
#include "app/rollout/internal.h"

#define USUAL_STOP (40 * USEC_PER_SEC) /* the limits have this much in any case. It is that of the default */

/* `version` may be NULL, or lack the service. */
static Usec stop_time_in(const Version *version, const char *name) {
        const Service *service = version_service(version, name);

        return service ? service_stop_time(service) : 0;
}

Usec rollout_extra_stop_time(const Rollout *run, const char *service) {
        const Application *app = run->app;
        Usec longest = max_of(stop_time_in(app->current, service), stop_time_in(app->pending, service));

        for (size_t i = 0; i < app->n_superseded; i++)
                longest = max_of(longest, stop_time_in(app->superseded[i], service));
        return longest > USUAL_STOP ? longest - USUAL_STOP : 0;
}

bool instance_is_still_stopping(const Instance *instance) {
        const StateRecord *state = &instance->state;

        if (!*state->hash)
                return false;
        return !str_equals(state->hash, instance->hash) || instance->is_restarting ||
               str_equals(state->active, "deactivating");
}
