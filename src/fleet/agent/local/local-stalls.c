/*
 * A thread does nothing but sleep for a tick, again and again. Whatever it has slept beyond that, the machine has not woken
 * it. The daemon's own loop could not tell, since a stall in the midst of its work looks like work.
 */
#include "fleet/agent/local/local-stalls.h"

#include <stdlib.h>
#include <unistd.h>

#include "fleet/disk/disk-probe.h"

struct StallWatch {
        ProbeJob job;
        _Atomic Usec last_beat;
        _Atomic Usec stalled; /* since the last stall_watch_take() */
};

/* Both threads beat, so the first that runs after a stall counts it, and it counts once. */
static void beat(StallWatch *watch) {
        const Usec now = clock_monotonic();
        const Usec before = atomic_exchange(&watch->last_beat, now);

        if (now > before + PROBE_TICK)
                atomic_fetch_add(&watch->stalled, now - before - PROBE_TICK);
}

static void run(ProbeJob *job) {
        while (atomic_load(&job->references) > 1) {
                (void)usleep(PROBE_TICK);
                beat(container_of(job, StallWatch, job));
        }
}

static void release(ProbeJob *job) {
        free(container_of(job, StallWatch, job));
}

StallWatch *stall_watch_new(void) {
        StallWatch *watch = calloc(1, sizeof(*watch));

        if (!watch)
                return NULL;
        watch->job.run = run;
        watch->job.free = release;
        atomic_init(&watch->last_beat, clock_monotonic());
        return probe_job_start(&watch->job) < 0 ? NULL : watch;
}

StallWatch *stall_watch_free(StallWatch *watch) {
        return probe_job_release(watch ? &watch->job : NULL);
}

Usec stall_watch_take(StallWatch *watch) {
        beat(watch);
        return atomic_exchange(&watch->stalled, 0);
}
