/*
 * The life of a volume:
 *
 *   OPEN ---- one machine has data ----> ADOPTING --+
 *     |                                             +--> SETTLED --> DISPUTED
 *     +------ none has ----------------> CREATING --+
 *   RELEASED ----------------------------^
 *
 * A person's order leads from any state to RELEASED or ADOPTING. The home marks its disk in CREATING and ADOPTING only,
 * and units run in SETTLED only. So a disk that has lost the mark never gets it back by itself, whatever ID its machine
 * has. Each step to CREATING or ADOPTING takes a generation above all that are known, so no two disks get the same.
 *
 * Commands hold a volume in FILLING or REMOVING while they change its files. REMOVED becomes OPEN when a unit wants the
 * name again. Both keep the generation of the removal, and marks and memories below that count for nothing.
 *
 * A transfer (fleet/copy/steps.c) makes a volume HELD, and then ARRIVING on its new home. That is like ADOPTING, but the
 * home marks only the very data that the transfer has brought.
 *
 * In a new epoch the record proves nothing, as the store may have lost later steps. Then the disks decide.
 */
#include "fleet/volume/judge.h"

#include <assert.h>
#include <errno.h>

#include "base/shell-word.h"

void volume_case_deinit(VolumeCase *volume) {
        free(volume->witnesses);
        *volume = (VolumeCase){0};
}

const VolumeWitness *volume_witness(const VolumeCase *volume, const char *id) {
        for (size_t i = 0; i < volume->n_witnesses; i++)
                if (str_equals(volume->witnesses[i].id, id))
                        return &volume->witnesses[i];
        return NULL;
}

bool volume_witness_is_heard(const VolumeWitness *witness) {
        return witness->status == WITNESS_ANSWERED && !*witness->problem;
}

const char *volume_home(const VolumeRecord *record, const char *epoch) {
        bool has_home = record->state == VOLUME_CREATING || record->state == VOLUME_ADOPTING ||
                        record->state == VOLUME_SETTLED || record->state == VOLUME_FILLING ||
                        record->state == VOLUME_HELD || record->state == VOLUME_ARRIVING;

        return has_home && str_equals(record->epoch, epoch) ? record->machine : NULL;
}

/* ---- the evidence ---- */

typedef struct Tally {
        size_t pending, unheard;
        uint64_t highest;        /* generation that the record, a mark or a machine's memory tells of */
        uint64_t latest;         /* the same, but memories count only after a rewind: they may be of another cluster */
        size_t n_latest, n_data; /* machines whose mark is `latest`, which is not 0; machines with any data */
        const VolumeWitness *with_latest, *with_data; /* one of each */
} Tally;

static Tally tally(const VolumeCase *volume) {
        Tally sum = {.highest = volume->record->generation, .latest = volume->record->generation};

        for (size_t i = 0; i < volume->n_witnesses; i++) {
                const VolumeFinding *found = &volume->witnesses[i].found;

                sum.highest = max_of(sum.highest, found->mark);
                sum.highest = max_of(sum.highest, found->seen);
                sum.latest = max_of(sum.latest, found->mark);
        }
        if (*volume->epoch)
                sum.latest = sum.highest;
        for (size_t i = 0; i < volume->n_witnesses; i++) {
                const VolumeWitness *witness = &volume->witnesses[i];

                sum.pending += witness->status == WITNESS_PENDING;
                sum.unheard += witness->status != WITNESS_PENDING && !volume_witness_is_heard(witness);
                if (volume_finding_has_data(&witness->found)) {
                        sum.n_data++;
                        sum.with_data = witness;
                }
                if (sum.latest > 0 && witness->found.mark == sum.latest) {
                        sum.n_latest++;
                        sum.with_latest = witness;
                }
        }
        return sum;
}

uint64_t volume_next_generation(const VolumeCase *volume) {
        return tally(volume).highest + 1;
}

static VolumeVerdict just(VolumeVerdictKind kind) {
        return (VolumeVerdict){.kind = kind};
}

static VolumeVerdict step(const VolumeCase *volume, VolumeState state, const char *machine, uint64_t generation) {
        return (VolumeVerdict){state == VOLUME_CREATING ? VERDICT_CREATE : VERDICT_WRITE,
                               {state, machine, generation, volume->epoch}};
}

/* ---- verdicts ---- */

/* For a volume that is new, or whose record is of an earlier epoch, once every machine that counts has answered. */
static VolumeVerdict judge_by_disks(const VolumeCase *volume, const Tally *sum) {
        const uint64_t removed = volume->record->state == VOLUME_OPEN ? volume->record->generation : 0;

        if (*volume->epoch && sum->latest > removed) {
                if (sum->n_latest != 1)
                        return just(sum->n_latest == 0 ? VERDICT_LOST : VERDICT_SEVERAL);
                return step(volume, VOLUME_SETTLED, sum->with_latest->id, sum->latest);
        }
        if (sum->n_data > 1)
                return just(VERDICT_SEVERAL);
        if (sum->n_data == 1)
                return step(volume, VOLUME_ADOPTING, sum->with_data->id, sum->highest + 1);
        if (volume->record->generation > removed)
                return just(VERDICT_LOST);
        return step(volume, VOLUME_CREATING, "", sum->highest + 1);
}

/* For a volume that has a home in this epoch. */
static VolumeVerdict judge_home(const VolumeCase *volume, const Tally *sum) {
        const VolumeRecord *record = volume->record;
        const VolumeWitness *home = volume_witness(volume, record->machine);
        bool settled = record->state == VOLUME_SETTLED;

        if (sum->latest > record->generation)
                return step(volume, VOLUME_DISPUTED, record->machine, record->generation);
        if (!home || home->status == WITNESS_AWAY)
                return just(VERDICT_HOME_AWAY);
        if (home->status == WITNESS_OLD)
                return just(VERDICT_HOME_OLD);
        if (home->status == WITNESS_PENDING)
                return just(VERDICT_ASKING);
        if (home->found.mark != record->generation) {
                if (*home->problem)
                        return just(VERDICT_PROBLEM);
                return just(record->state == VOLUME_CREATING && home->found.content == VOLUME_DATA ? VERDICT_IN_THE_WAY
                                                                                                   : VERDICT_MISSING);
        }
        if (settled)
                return just(VERDICT_READY);
        /* An earlier home answers only when its units have stopped. */
        if (sum->pending > 0)
                return just(VERDICT_ASKING);
        return step(volume, VOLUME_SETTLED, record->machine, record->generation);
}

VolumeVerdict volume_judge(const VolumeCase *volume) {
        const VolumeRecord *record = volume->record;
        Tally sum = tally(volume);

        if (record->state == VOLUME_UNREADABLE || record->state == VOLUME_NEWER)
                return just(VERDICT_UNREADABLE);
        if (record->state == VOLUME_DISPUTED)
                return just(VERDICT_DISPUTED);
        if (record->state == VOLUME_REMOVED) /* the engine asks only if a unit wants it */
                return step(volume, VOLUME_OPEN, "", record->generation);
        if ((record->state == VOLUME_FILLING || record->state == VOLUME_REMOVING) &&
            str_equals(record->epoch, volume->epoch))
                return just(record->state == VOLUME_FILLING ? VERDICT_FILLING : VERDICT_REMOVING);
        if (record->state == VOLUME_HELD && str_equals(record->epoch, volume->epoch))
                return just(VERDICT_HELD);
        if (volume_home(record, volume->epoch))
                return judge_home(volume, &sum);
        if (sum.pending > 0)
                return just(VERDICT_ASKING);
        if (record->state == VOLUME_RELEASED && str_equals(record->epoch, volume->epoch))
                return step(volume, VOLUME_CREATING, "", sum.highest + 1);
        if (sum.unheard > 0 || volume->incomplete)
                return just(VERDICT_UNASKED);
        return judge_by_disks(volume, &sum);
}

/* ---- people's orders ---- */

/* What is empty is marked as a new volume would be: ADOPTING insists on data. */
static int order_adopt(const VolumeCase *volume, const char *machine, VolumeRecord *next, Error *error) {
        const VolumeWitness *witness = volume_witness(volume, machine);

        if (!witness || witness->status == WITNESS_AWAY)
                return error_set(error, -EINVAL, "machine %s is away, and must run to adopt the volume", machine);
        if (witness->status == WITNESS_OLD)
                return error_set(error, -EINVAL, "machine %s runs a release that does not know volumes", machine);
        if (!volume_finding_has_data(&witness->found) && *witness->problem)
                return error_set(error, -EINVAL, "machine %s: %s", machine, witness->problem);
        if (witness->found.content == VOLUME_NOTHING) /* it may not have looked since the files were copied */
                return error_set(error, -EAGAIN, "machine %s does not have %s. Put the data there first", machine,
                                 volume->name);
        next->state = volume_finding_has_data(&witness->found) ? VOLUME_ADOPTING : VOLUME_CREATING;
        next->machine = witness->id;
        return 0;
}

static int order_confirm(const VolumeCase *volume, const Tally *sum, VolumeRecord *next, Error *error) {
        VolumeVerdict verdict = volume_judge(volume);

        if (verdict.kind == VERDICT_ASKING)
                return error_set(error, -EAGAIN, "not all machines have answered about %s yet", volume->name);
        if (verdict.kind != VERDICT_UNASKED)
                return error_set(error, -EINVAL, "volume %s does not wait for a confirmation", volume->name);
        verdict = judge_by_disks(volume, sum);
        if (verdict.kind == VERDICT_SEVERAL)
                return error_set(
                        error, -EINVAL,
                        "several machines have data of %s. Choose one with \"faering volume adopt %s MACHINE\"",
                        volume->name, shell_word(volume->name).text);
        if (verdict.kind == VERDICT_LOST)
                return error_set(error, -EINVAL,
                                 "none of the machines that run has the latest data of %s. Wait for the others, or use "
                                 "\"faering volume adopt\" or \"faering volume abandon\"",
                                 volume->name);
        if (verdict.kind == VERDICT_WRITE) {
                next->state = VOLUME_ADOPTING;
                next->machine = verdict.next.machine;
        }
        return 0;
}

static int order_fill(const VolumeCase *volume, const char *machine, VolumeRecord *next, Error *error) {
        const VolumeWitness *witness = volume_witness(volume, machine);
        const VolumeRecord *record = volume->record;

        if (!volume_is_absent(record) && (record->state != VOLUME_FILLING || !str_equals(record->machine, machine)))
                return error_set(error, -EINVAL, "the cluster has a volume %s already", volume->name);
        if (!witness || witness->status == WITNESS_AWAY || witness->status == WITNESS_OLD)
                return error_set(error, -EINVAL, "machine %s is away, or runs an older release", machine);
        next->state = VOLUME_FILLING;
        next->machine = witness->id;
        return 0;
}

/* It must be clear which machine's data is meant, and that machine must be there. */
static int order_remove(const VolumeCase *volume, VolumeRecord *next, Error *error) {
        const VolumeWitness *home = volume_witness(volume, volume->record->machine);
        const VolumeVerdictKind kind = volume_judge(volume).kind;

        if (kind == VERDICT_HELD)
                return error_set(error, -EINVAL, "volume %s is being transferred; see \"faering volume list\"",
                                 volume->name);
        if (!*volume->record->machine) {
                next->state = VOLUME_REMOVED;
                return 0;
        }
        if (!home || home->status == WITNESS_AWAY || home->status == WITNESS_OLD)
                return error_set(error, -EINVAL,
                                 "the home of volume %s is away. If it is gone for good, run \"faering volume abandon "
                                 "%s\" first",
                                 volume->name, shell_word(volume->name).text);
        if (kind == VERDICT_ASKING || kind == VERDICT_WRITE)
                return error_set(error, -EAGAIN, "not all machines have answered about %s yet", volume->name);
        if (kind == VERDICT_UNASKED || kind == VERDICT_SEVERAL || kind == VERDICT_DISPUTED)
                return error_set(error, -EINVAL,
                                 "it is not clear which machine has the data of %s; \"faering volume list\" says how "
                                 "to settle that",
                                 volume->name);
        next->state = VOLUME_REMOVING;
        next->machine = home->id;
        return 0;
}

static int order_drop(const VolumeCase *volume, VolumeRecord *next, Error *error) {
        if (volume->record->state != VOLUME_REMOVING && volume->record->state != VOLUME_REMOVED)
                return error_set(error, -EINVAL, "volume %s is not being removed", volume->name);
        next->state = VOLUME_REMOVED;
        return 0;
}

int volume_order(const VolumeCase *volume, VolumeOrder order, const char *machine, uint64_t now_msec, VolumeRecord *ret,
                 Error *error) {
        Tally sum = tally(volume);
        VolumeRecord next = {VOLUME_RELEASED, "", max_of(sum.highest + 1, now_msec), volume->epoch};
        int r = 0;

        if (volume->record->state == VOLUME_NEWER)
                return error_set(error, -EINVAL, "a later release wrote the record of %s; use that release",
                                 volume->name);
        if (order == VOLUME_ORDER_ADOPT)
                r = order_adopt(volume, machine, &next, error);
        else if (order == VOLUME_ORDER_CONFIRM)
                r = order_confirm(volume, &sum, &next, error);
        else if (order == VOLUME_ORDER_FILL)
                r = order_fill(volume, machine, &next, error);
        else if (order == VOLUME_ORDER_REMOVE)
                r = order_remove(volume, &next, error);
        else if (order == VOLUME_ORDER_DROP)
                r = order_drop(volume, &next, error);
        if (r < 0)
                return r;
        assert(next.generation > volume->record->generation);
        *ret = next;
        return 0;
}

/* ---- a machine's part ---- */

VolumeDuty volume_duty(const VolumeRecord *record, const char *epoch, const char *machine, const VolumeFinding *found) {
        bool home = str_equals(record->machine, machine);

        if (!str_equals(record->epoch, epoch) || found->mark >= record->generation)
                return VOLUME_DUTY_NONE;
        if (home && found->seen >= record->generation) /* it has marked a disk, which is not mounted now */
                return VOLUME_DUTY_NONE;
        if (found->incoming > 0 && !found->whole) /* a part of some data */
                return VOLUME_DUTY_NONE;
        if (home && record->state == VOLUME_ARRIVING && found->incoming == record->generation)
                return VOLUME_DUTY_MARK;
        if (home && record->state == VOLUME_CREATING && found->content != VOLUME_DATA)
                return VOLUME_DUTY_MARK;
        if (home && record->state == VOLUME_ADOPTING && volume_finding_has_data(found))
                return VOLUME_DUTY_MARK;
        if (!home && found->mark > 0 &&
            (record->state == VOLUME_RELEASED || record->state == VOLUME_SETTLED || record->state == VOLUME_REMOVED))
                return VOLUME_DUTY_UNMARK;
        return VOLUME_DUTY_NONE;
}

bool volume_must_remember(const VolumeRecord *record, const char *epoch, const VolumeFinding *found) {
        return str_equals(record->epoch, epoch) && found->seen < record->generation &&
               (record->state == VOLUME_SETTLED || found->mark == record->generation);
}

bool volume_is_settled_on(const VolumeRecord *record, const char *epoch, const char *machine) {
        return record->state == VOLUME_SETTLED && str_equals(record->epoch, epoch) &&
               str_equals(record->machine, machine);
}

bool volume_needs_report(const VolumeRecord *record, const char *epoch, const char *machine,
                         const VolumeFinding *found) {
        if (record->state == VOLUME_REMOVED)
                return false;
        return record->state != VOLUME_SETTLED || !str_equals(record->epoch, epoch) ||
               str_equals(record->machine, machine) || found->content != VOLUME_NOTHING ||
               found->seen > record->generation;
}
