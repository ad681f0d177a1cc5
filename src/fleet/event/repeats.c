/* Counts the failures of each subject. */
#include "fleet/event/repeats.h"

#define MINUTE (60 * USEC_PER_SEC)
#define PAUSE_MAX (60 * MINUTE)
#define FORGET_AFTER (2 * PAUSE_MAX)

enum { IN_FULL = 3 };

typedef struct Repeat {
        uint64_t round, recorded, unrecorded;
        Usec last, pause, not_before;
        char subject[];
} Repeat;

void repeats_deinit(Repeats *repeats) {
        map_foreach (&repeats->subjects, entry)
                free(entry->value);
        map_deinit(&repeats->subjects);
}

static void sweep(Repeats *repeats, Usec now) {
        Map kept = {0};

        map_foreach (&repeats->subjects, entry) {
                Repeat *repeat = entry->value;

                if (now - repeat->last > FORGET_AFTER || map_put(&kept, slice_from(repeat->subject), repeat, NULL) < 0)
                        free(repeat);
        }
        map_deinit(&repeats->subjects);
        *repeats = (Repeats){.subjects = kept, .sweep_at = now + MINUTE};
}

uint64_t repeats_count(Repeats *repeats, const char *subject, uint64_t round, Usec now) {
        Repeat *repeat;
        uint64_t count;

        if (now >= repeats->sweep_at)
                sweep(repeats, now);
        repeat = map_get(&repeats->subjects, slice_from(subject));
        if (!repeat) {
                repeat = calloc(1, sizeof(*repeat) + strlen(subject) + 1);
                if (repeat)
                        memcpy(repeat->subject, subject, strlen(subject) + 1);
                if (!repeat || map_put(&repeats->subjects, slice_from(repeat->subject), repeat, NULL) < 0) {
                        free(repeat);
                        return 1;
                }
        }
        if (repeat->round != round)
                *repeat = (Repeat){.round = round};
        repeat->last = now;
        count = ++repeat->unrecorded;
        if (now < repeat->not_before)
                return 0;
        if (++repeat->recorded >= IN_FULL)
                repeat->pause = min_of(2 * repeat->pause ?: MINUTE, PAUSE_MAX);
        repeat->not_before = now + repeat->pause;
        repeat->unrecorded = 0;
        return count;
}
