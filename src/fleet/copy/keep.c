/*
 * Thins copies out: the newest three, the last of each hour for a day, and the last of each day for CopyKeep=. Copies
 * that somebody asked for have a list of their own, so that a schedule does not push them out. Nor does it push out
 * the last copy before a volume got other data, which may be all that is left of a lost home.
 */
#include "fleet/copy/keep.h"

#include <assert.h>

#define HOUR ((WallUsec)(3600 * USEC_PER_SEC))
#define DAY (24 * HOUR)

enum { NEWEST_KEPT = 3, ASKED_KEPT = 10 };

bool copy_covers(const CopyManifest *a, const CopyManifest *b) {
        const char *name;
        json_t *value;

        json_object_foreach (b->volumes, name, value)
                if (!json_object_get(a->volumes, name))
                        return false;
        return true;
}

static bool is_later(const CopyManifest *a, const CopyManifest *b) {
        return copy_rank(a) != copy_rank(b) ? copy_rank(a) > copy_rank(b) : strcmp(a->id, b->id) > 0;
}

/* Whether no abandon, rewind or other new beginning lies between them. */
static bool continues(const CopyManifest *later, const CopyManifest *copy) {
        const char *name;
        json_t *generation;

        json_object_foreach (copy->volumes, name, generation)
                if (!json_equal(generation, json_object_get(later->volumes, name)))
                        return false;
        return true;
}

/* A clock that jumps ahead leaves a gap between two copies, and so does a long outage. The gap in which the copy would
 * expire does not count if it is longer than `keep`, since it would take all history at once. */
static Usec find_age(const CopyManifest *copies, size_t count, const CopyManifest *copy, WallUsec now, Usec keep) {
        WallUsec before = copy->at, after = INT64_MAX;

        for (const CopyManifest *other = copies; other < copies + count; other++) {
                if (!copy_is_regular(other) || other->at > now || !copy_covers(other, copy))
                        continue;
                if (copy_age(copy, other->at) <= keep)
                        before = max_of(before, other->at);
                else
                        after = min_of(after, other->at);
        }
        if (after <= now && (Usec)(after - before) > keep)
                return copy_age(copy, now) - (Usec)(after - before);
        return copy_age(copy, now);
}

bool copy_is_kept(const CopyManifest *copies, size_t count, size_t index, WallUsec now, bool replaced_elsewhere) {
        const CopyManifest *copy = &copies[index], *newest = copy, *scheduled = copy;
        bool last_of_hour = true, last_of_day = true, last_of_generation = true;
        size_t later = 0, later_asked = 0;
        Usec age, keep;

        assert(index < count);
        if (copy->reason == COPY_EXPORT || copy->reason == COPY_IMPORT) /* their command was interrupted */
                return copy_age(copy, now) < (Usec)DAY;
        if (!copy_is_regular(copy))
                return true;
        for (size_t i = 0; i < count; i++) {
                const CopyManifest *other = &copies[i];

                if (!copy_is_regular(other) || !is_later(other, copy) || !copy_covers(other, copy))
                        continue;
                later++;
                later_asked += other->reason != COPY_SCHEDULE;
                last_of_hour = last_of_hour && other->at / HOUR != copy->at / HOUR;
                last_of_day = last_of_day && other->at / DAY != copy->at / DAY;
                last_of_generation = last_of_generation && !continues(other, copy);
                newest = is_later(other, newest) ? other : newest;
                scheduled = other->reason == COPY_SCHEDULE && is_later(other, scheduled) ? other : scheduled;
        }
        /* A copy on request has the default if the units with CopyKeep= are gone. */
        keep = max_of(newest->keep, scheduled->keep);
        age = find_age(copies, count, copy, replaced_elsewhere ? now : min_of(now, newest->at), keep);
        if (age > keep)
                return later < NEWEST_KEPT && !replaced_elsewhere;
        if (last_of_generation)
                return true;
        if (copy->reason != COPY_SCHEDULE && later_asked < ASKED_KEPT)
                return true;
        return later < NEWEST_KEPT || last_of_day || (last_of_hour && age <= (Usec)DAY);
}
