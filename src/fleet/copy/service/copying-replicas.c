/* Says whose turn it is to be copied, and when. */
#include "fleet/copy/service/copying-replicas.h"

#include "fleet/copy/keep.h"

static bool is_launched(const Replica *replica) {
        return replica->unit->desired == UNIT_LAUNCHED;
}

/* An instance that is not healthy may be empty or far behind, and its copy would pass for the newest data. */
ReplicaTurn replica_turn(const JobView *view, const Replicas *replicas, const char *volume) {
        const Replica *chosen = replicas_choose(view->registry, replicas);
        ReplicaTurn turn = TURN_OF_THIS;

        if (!chosen || !str_equals(chosen->volume, volume))
                return TURN_OF_OTHER;
        replicas_foreach (replicas, replica) {
                if (is_launched(replica) && !chosen->works)
                        return TURN_OF_OTHER;
                if (is_launched(replica) && replica->roles < chosen->roles)
                        turn = TURN_RELUCTANT;
        }
        return turn;
}

Usec replica_time_to_copy(const JobView *view, const Replicas *replicas, Usec every) {
        Usec age = every;

        map_foreach (registry_copies(view->registry), entry) {
                const RegistryNote *copy = entry->value;
                const char *name = replicas_name_in(&copy->manifest, replicas->pattern);
                const RegistryVolume *volume = name ? registry_volume(view->registry, name) : NULL;

                if (volume && job_may_count(view, copy) &&
                    json_amount(copy->manifest.volumes, name) == volume->record.generation)
                        age = min_of(age, copy_age(&copy->manifest, view->now));
        }
        return every - age;
}
