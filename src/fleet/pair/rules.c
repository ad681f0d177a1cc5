/*
 * Three rules carry the protocol.
 *
 *  1. A machine becomes the only one that counts by writing "alone" with itself as the home. It may do that only if its
 *     disk is known to have all confirmed writes. "paired" by itself does not prove that, because DRBD goes on without any
 *     handler when a disk fails.
 *  2. Only the home writes "paired", and only when both machines have seen the partner's disk up to date.
 *  3. Each connect and each promotion follows a swap of this daemon, even one that changes nothing. That proves the record
 *     current, and defeats every earlier swap that may still be on its way to the store.
 */
#include "fleet/pair/rules.h"

#include "base/text.h"

static PairStep stay(void) {
        return (PairStep){0};
}

static PairStep run(PairJob job, const char *news) {
        return (PairStep){.job = job, .news = news};
}

static PairStep swap(PairRecord next, PairJob job, const char *news) {
        return (PairStep){.swaps = true, .next = next, .job = job, .news = news};
}

static PairStep run_if_current(const PairCase *pair, PairJob job) {
        return swap(*pair->record, job, NULL);
}

bool pair_member_is_intact(const PairMember *member, const PairDevice *device) {
        return *member->attachment && str_equals(member->attachment, device->attachment) &&
               device->drbd.disk == PAIR_DISK_UP_TO_DATE;
}

PairRecord pair_record_alone(const PairRecord *record, const PairDevice *device) {
        PairRecord next = *record;

        next.state = PAIR_ALONE;
        TEXT_COPY(next.home.attachment, device->attachment);
        next.partner.attachment[0] = '\0';
        next.handover = PAIR_HANDOVER_NONE;
        return next;
}

static bool has_lost_attachment(const PairReport *report, const PairMember *member) {
        return report &&
               (!*report->standing.attachment || !str_equals(report->standing.attachment, member->attachment));
}

/* DRBD has compared both disks, and this one lacks nothing. A peer without a disk tells nothing, and a Primary writes on. */
static bool has_met(const DrbdState *drbd) {
        return drbd_state_is_connected(drbd) && drbd->disk == PAIR_DISK_UP_TO_DATE &&
               drbd->peer_disk != PAIR_DISK_NONE && drbd->peer_role == PAIR_ROLE_SECONDARY;
}

/* ---- the home ---- */

/*
 * A home that is alone may have lost its disk after the partner had caught up, and gone on with the partner's. So it needs
 * a meeting, too, unless its metadata says that the partner was behind. Then it must have none: a partner that has seen
 * this disk fail takes itself for the newer one, however much it lacks.
 */
static bool may_go_on(const PairCase *pair) {
        const DrbdState *drbd = &pair->device.drbd;

        if (pair_member_is_intact(&pair->record->home, &pair->device) || has_met(drbd))
                return true;
        return pair->record->state != PAIR_PAIRED && drbd->disk == PAIR_DISK_UP_TO_DATE &&
               drbd->peer_disk == PAIR_DISK_OUTDATED;
}

static PairStep decide_for_idle_home(const PairCase *pair) {
        const PairRecord *record = pair->record;

        if (record->handover != PAIR_HANDOVER_NONE) /* the engine takes that back unless the partner is quick */
                return stay();
        if (may_go_on(pair) && pair->device.drbd.peer_role != PAIR_ROLE_PRIMARY)
                return swap(pair_record_alone(record, &pair->device), PAIR_JOB_PROMOTE, NULL);
        if (pair->device.drbd.link != PAIR_LINK_STANDALONE)
                return stay();
        /* A partner that is intact takes over instead. A meeting would make it inconsistent for a while. */
        if (record->state == PAIR_PAIRED && !has_lost_attachment(pair->peer_report, &record->partner))
                return stay();
        return run_if_current(pair, PAIR_JOB_CONNECT);
}

static PairStep pair_up(const PairCase *pair) {
        const PairStanding *peer = pair->peer_report ? &pair->peer_report->standing : NULL;
        const PairReport *own = pair->own_report;
        const PairReport current = pair_describe(pair);
        PairRecord next = *pair->record;

        if (!peer || !peer->is_in_step || peer->since < next.partner.since)
                return stay();
        if (next.state == PAIR_PAIRED && str_equals(next.partner.attachment, peer->attachment))
                return stay();
        if (!own ||
            !pair_standing_equals(&own->standing, &current.standing)) /* the partner would act on the older one */
                return stay();
        next.state = PAIR_PAIRED;
        TEXT_COPY(next.partner.attachment, peer->attachment);
        return swap(next, PAIR_JOB_NONE, "the partner has all writes");
}

/* Only an intact home may do this. Any other would later take the blank successor for a meeting. */
static PairStep change_partner(const PairCase *pair) {
        PairRecord next = pair_record_alone(pair->record, &pair->device);

        if (pair->device.drbd.link != PAIR_LINK_STANDALONE)
                return swap(next, PAIR_JOB_DISCONNECT, NULL);
        next.partner = (PairMember){.since = pair_next_membership(pair->record, pair->wall_msec)};
        TEXT_COPY(next.partner.machine, next.successor);
        next.successor[0] = '\0';
        return swap(next, PAIR_JOB_NONE, "it gets a new partner");
}

static bool has_successor(const PairRecord *record) {
        return *record->successor && !str_equals(record->successor, record->home.machine);
}

static PairStep decide_for_working_home(const PairCase *pair) {
        const DrbdState *drbd = &pair->device.drbd;
        const bool is_replicated = drbd->link == PAIR_LINK_CONNECTED && drbd->peer_disk == PAIR_DISK_UP_TO_DATE;
        const bool is_intact = pair_member_is_intact(&pair->record->home, &pair->device);

        if (pair->device.mounted != pair->record->generation)
                return run(PAIR_JOB_ABORT, "its volumes are not mounted as they should be");
        /* It works with the partner's disk until that takes over. It never pairs: DRBD lets a node without a disk connect
         * to a peer that has missed the last writes, and calls that up to date. */
        if (!is_intact && is_replicated && pair->record->state == PAIR_PAIRED)
                return stay();
        if (!is_intact)
                return run(PAIR_JOB_ABORT, "its disk on this machine has failed");
        if (has_successor(pair->record) && !drbd->is_frozen)
                return change_partner(pair);
        if (is_replicated)
                return pair_up(pair);
        if (drbd->is_frozen) /* the handler decides */
                return stay();
        if (pair->record->state == PAIR_PAIRED)
                return swap(pair_record_alone(pair->record, &pair->device), PAIR_JOB_NONE,
                            "the partner has fallen behind, so this machine goes on alone");
        return drbd->link == PAIR_LINK_STANDALONE ? run_if_current(pair, PAIR_JOB_CONNECT) : stay();
}

/* ---- the partner ---- */

static PairStep take_over(const PairCase *pair) {
        PairRecord next = *pair->record;
        PairStep step;

        /* While it is connected, the home may confirm writes that this machine's disk fails to take. */
        if (pair->device.drbd.link != PAIR_LINK_STANDALONE)
                return run(PAIR_JOB_DISCONNECT, NULL);
        next.home = pair->record->partner;
        next.partner = pair->record->home;
        next.successor[0] = '\0';
        next.generation = pair_next_generation(pair->record);
        step = swap(pair_record_alone(&next, &pair->device), PAIR_JOB_PROMOTE, "this machine takes over");
        step.takes_over = true;
        step.was_handed_over = pair->record->handover != PAIR_HANDOVER_NONE;
        return step;
}

/*
 * A home that is frozen, or has lost its disk, can take a partner for up to date that has rebooted and lost the writes in
 * its disk's cache. One that has gone on alone cannot, and neither can one that has attached its disk again.
 */
static bool will_compare_disks(const PairReport *report, const PairMember *home) {
        return report && *report->standing.attachment &&
               (report->standing.is_ahead || has_lost_attachment(report, home));
}

static bool is_handed_over(const PairCase *pair) {
        if (pair->record->handover == PAIR_HANDOVER_GENTLE)
                return pair->device.drbd.peer_role != PAIR_ROLE_PRIMARY;
        return pair->record->handover == PAIR_HANDOVER_NOW;
}

static PairStep decide_for_partner(const PairCase *pair) {
        const PairRecord *record = pair->record;
        const bool is_intact = record->state == PAIR_PAIRED && pair_member_is_intact(&record->partner, &pair->device);

        if (is_intact &&
            (pair->home_is_lost || is_handed_over(pair) || has_lost_attachment(pair->peer_report, &record->home)))
                return take_over(pair);
        if (pair->device.drbd.link != PAIR_LINK_STANDALONE)
                return stay();
        if (!is_intact && !will_compare_disks(pair->peer_report, &record->home))
                return stay();
        return run_if_current(pair, record->state == PAIR_ALONE ? PAIR_JOB_CONNECT_DISCARDING : PAIR_JOB_CONNECT);
}

/* ---- both ---- */

/* The store was restored, so the record may be older than a takeover. Only the disks know, and only together. */
static PairStep decide_in_new_epoch(const PairCase *pair, bool is_home) {
        PairRecord next = pair_record_alone(pair->record, &pair->device);

        if (pair->device.drbd.link == PAIR_LINK_STANDALONE)
                return run_if_current(pair, PAIR_JOB_CONNECT);
        if (!is_home || !pair->is_undisputed || !has_met(&pair->device.drbd))
                return stay();
        TEXT_COPY(next.epoch, pair->epoch);
        next.generation =
                max_of(pair_next_generation(&next), pair->wall_msec); /* above those that the store has forgotten */
        return swap(next, PAIR_JOB_PROMOTE, "both machines have met since the store was restored");
}

/*
 * A blank partner would pass for a meeting, so it is made only while the home alone counts. New files get a new
 * membership, because the old ones may only be hidden, as by a mount that is missing.
 */
static PairStep bring_up(const PairCase *pair, bool is_home) {
        PairRecord next = *pair->record;
        PairMember *self = is_home ? &next.home : &next.partner;

        if (pair->device.has_files)
                return run(PAIR_JOB_ATTACH, NULL);
        if (!str_equals(pair->record->epoch, pair->epoch))
                return stay();
        if (pair->record->state != (is_home ? PAIR_FILLING : PAIR_ALONE))
                return stay();
        if (self->since != pair->unused)
                self->since = pair_next_membership(pair->record, pair->wall_msec);
        self->chosen = 0;
        if (!is_home)
                return swap(next, PAIR_JOB_CREATE_BLANK, NULL);
        TEXT_COPY(next.secret, pair->secret);
        return swap(next, PAIR_JOB_CREATE_FIRST, NULL);
}

/*
 * The files are of an earlier membership. The home uses them only if a person has chosen them. A partner gives them up
 * only while its home is there, since they may be the best that is left.
 */
static PairStep decide_for_earlier_files(const PairCase *pair, bool is_home) {
        const PairReport *home = pair->peer_report;

        if (pair->device.drbd.role != PAIR_ROLE_NONE)
                return run(PAIR_JOB_DETACH, NULL);
        if (pair->device.since == 0 || pair->record->state != PAIR_ALONE ||
            !str_equals(pair->record->epoch, pair->epoch))
                return stay();
        if (is_home && !pair_member_has_chosen_files(&pair->record->home, pair->device.since))
                return stay();
        if (is_home)
                return swap(*pair->record, PAIR_JOB_SEIZE, "a person has chosen the data on this machine");
        if (pair->home_is_lost || !home || !home->is_whole || home->standing.since < pair->record->home.since)
                return stay();
        return run_if_current(pair, PAIR_JOB_GIVE_UP);
}

/* A former partner keeps its files until its successor has all writes. */
static PairStep decide_for_outsider(const PairCase *pair) {
        const PairRecord *record = pair->record;

        if (pair->device.drbd.role != PAIR_ROLE_NONE)
                return run(PAIR_JOB_DETACH, NULL);
        if (pair->is_leaving)
                return stay();
        if (record->state == PAIR_ENDED)
                return run(pair->device.has_files || pair->device.has_arrivals ? PAIR_JOB_GIVE_UP : PAIR_JOB_NONE,
                           NULL);
        if (record->state == PAIR_PAIRED && str_equals(record->epoch, pair->epoch) && pair->device.since > 0)
                return run_if_current(pair, PAIR_JOB_GIVE_UP);
        return stay();
}

static PairStep decide_for_primary(const PairCase *pair, bool is_home) {
        const bool is_free = !pair->is_in_use && !pair->device.drbd.is_frozen;

        if (pair->frozen_for >= PAIR_FROZEN_MAX_FOR_FLEET)
                return run(PAIR_JOB_ABORT, "it has been frozen for too long");
        if (pair->record->state == PAIR_ENDED)
                return run(PAIR_JOB_ABORT, NULL);
        if (!is_home)
                return run(PAIR_JOB_ABORT, "another machine has taken over");
        if (pair->record->handover == PAIR_HANDOVER_GENTLE && is_free && pair->device.mounted > 0)
                return run(PAIR_JOB_RELEASE, "this machine hands over");
        if (!pair->is_leaving && str_equals(pair->record->epoch, pair->epoch))
                return decide_for_working_home(pair);
        if (!is_free)
                return stay();
        return run(pair->device.mounted > 0 ? PAIR_JOB_RELEASE : PAIR_JOB_ABORT, NULL);
}

PairStep pair_decide(const PairCase *pair) {
        const DrbdState *drbd = &pair->device.drbd;
        const PairMember *self = pair_record_member(pair->record, pair->machine);
        const bool is_home = self == &pair->record->home;

        if (pair->device.is_aborting || !pair_record_is_readable(pair->record))
                return stay();
        if (drbd->role == PAIR_ROLE_PRIMARY)
                return decide_for_primary(pair, is_home);
        if (!self || pair->is_leaving)
                return decide_for_outsider(pair);
        if (pair->device.has_files && pair->device.since < self->since)
                return decide_for_earlier_files(pair, is_home);
        if (drbd->role == PAIR_ROLE_NONE)
                return bring_up(pair, is_home);
        if (drbd->disk == PAIR_DISK_NONE || !*pair->device.attachment)
                return run(PAIR_JOB_DETACH, "its disk on this machine has failed");
        if (!str_equals(pair->record->epoch, pair->epoch))
                return decide_in_new_epoch(pair, is_home);
        return is_home ? decide_for_idle_home(pair) : decide_for_partner(pair);
}
