/*
 * Every change of a node goes through change(), which adds what DRBD derives from it: the freeze, new generations of the
 * data, and the metadata on the disk. A disk that is broken fails at its next use.
 */
#include "drbd.h"

#include <assert.h>

/* What two nodes find when they meet. */
typedef enum Meeting {
        MEETING_SAME,
        MEETING_FIRST_IS_SOURCE,
        MEETING_SECOND_IS_SOURCE,
        MEETING_SPLIT,
        MEETING_UNRELATED,
} Meeting;

static DrbdNode *peer_of(Drbd *drbd, const DrbdNode *node) {
        return &drbd->nodes[node == drbd->nodes];
}

static bool is_primary(const DrbdNode *node) {
        return node->state.role == PAIR_ROLE_PRIMARY;
}

static bool has_disk(const DrbdNode *node) {
        return node->state.disk != PAIR_DISK_NONE;
}

/* Whether what it sends arrives. */
static bool is_linked(const DrbdNode *node) {
        return drbd_state_is_connected(&node->state) && !node->is_stale;
}

/* ---- generations ---- */

static void remember_bitmap(DrbdMeta *meta) {
        if (meta->bitmap == 0)
                return;
        meta->history[1] = meta->history[0];
        meta->history[0] = meta->bitmap;
        meta->bitmap = 0;
}

static void begin_generation(Drbd *drbd, DrbdNode *node) {
        DrbdNode *peer = peer_of(drbd, node);

        node->owes_uuid = false;
        node->exposed = ++drbd->uuids;
        if (!has_disk(node))
                return;
        node->meta.bitmap = node->meta.current;
        node->meta.current = node->exposed;
        if (is_linked(node) && !has_disk(peer))
                peer->exposed = node->exposed;
}

static bool is_in_history(const DrbdMeta *meta, uint64_t uuid) {
        return uuid != 0 && (meta->history[0] == uuid || meta->history[1] == uuid);
}

static Meeting source_is(bool first) {
        return first ? MEETING_FIRST_IS_SOURCE : MEETING_SECOND_IS_SOURCE;
}

static Meeting compare_equal_generations(const DrbdNode *a, const DrbdNode *b) {
        if ((a->meta.bitmap == 0) != (b->meta.bitmap == 0))
                return source_is(a->meta.bitmap != 0);
        if (!a->has_crashed && !b->has_crashed)
                return MEETING_SAME;
        if (is_primary(a) && is_primary(b))
                return MEETING_SPLIT;
        if (is_primary(a) || is_primary(b))
                return source_is(is_primary(a));
        return source_is(a->has_crashed);
}

static Meeting compare_generations(const DrbdNode *a, const DrbdNode *b) {
        const DrbdMeta *x = &a->meta, *y = &b->meta;

        if (x->current == 0 || y->current == 0)
                return x->current == y->current ? MEETING_SAME : source_is(x->current != 0);
        if (x->current == y->current)
                return compare_equal_generations(a, b);
        if (x->current == y->bitmap || is_in_history(y, x->current))
                return MEETING_SECOND_IS_SOURCE;
        if (y->current == x->bitmap || is_in_history(x, y->current))
                return MEETING_FIRST_IS_SOURCE;
        if ((x->bitmap != 0 && x->bitmap == y->bitmap) || is_in_history(x, y->history[0]) ||
            is_in_history(x, y->history[1]))
                return MEETING_SPLIT;
        return MEETING_UNRELATED;
}

/* ---- changes of state ---- */

static bool lacks_verdict(const DrbdState *state) {
        return state->role == PAIR_ROLE_PRIMARY && !drbd_state_is_connected(state) &&
               state->peer_disk > PAIR_DISK_OUTDATED;
}

static bool lacks_data(const DrbdState *state) {
        return state->role == PAIR_ROLE_PRIMARY && max_of(state->disk, state->peer_disk) != PAIR_DISK_UP_TO_DATE;
}

static bool takes_writes(PairDisk disk) {
        return disk == PAIR_DISK_INCONSISTENT || disk >= PAIR_DISK_CONSISTENT;
}

static DrbdState complete(DrbdState state) {
        if (!drbd_state_is_connected(&state)) {
                state.peer_role = PAIR_ROLE_NONE;
                if (state.peer_disk != PAIR_DISK_INCONSISTENT && state.peer_disk != PAIR_DISK_OUTDATED)
                        state.peer_disk = PAIR_DISK_UNKNOWN;
                return state;
        }
        if (state.disk == PAIR_DISK_NONE || state.peer_disk == PAIR_DISK_NONE)
                state.link = PAIR_LINK_CONNECTED;
        /* Any connection makes a whole disk count as up to date, even one to a peer without a disk. */
        if (state.disk > PAIR_DISK_INCONSISTENT)
                state.disk = state.link == PAIR_LINK_TARGET ? PAIR_DISK_OUTDATED : PAIR_DISK_UP_TO_DATE;
        if (state.peer_disk > PAIR_DISK_INCONSISTENT)
                state.peer_disk = state.link == PAIR_LINK_SOURCE ? PAIR_DISK_CONSISTENT : PAIR_DISK_UP_TO_DATE;
        return state;
}

static bool meta_equals(const DrbdMeta *a, const DrbdMeta *b) {
        return a->current == b->current && a->bitmap == b->bitmap && a->is_consistent == b->is_consistent &&
               a->was_up_to_date == b->was_up_to_date && a->peer_is_outdated == b->peer_is_outdated &&
               a->may_differ == b->may_differ;
}

/* Returns false if the disk does not take it. */
static bool store_meta(DrbdNode *node, bool is_forced) {
        const DrbdState *state = &node->state;
        DrbdMeta *meta = &node->meta;

        meta->is_consistent = state->disk > PAIR_DISK_INCONSISTENT;
        meta->was_up_to_date = state->disk > PAIR_DISK_OUTDATED;
        meta->peer_is_outdated = state->peer_disk == PAIR_DISK_INCONSISTENT || state->peer_disk == PAIR_DISK_OUTDATED;
        meta->may_differ = node->has_crashed || is_primary(node) ||
                           (state->peer_disk == PAIR_DISK_NONE && state->peer_role == PAIR_ROLE_PRIMARY);
        if (node->is_broken)
                return !is_forced && meta_equals(meta, &node->stored);
        node->stored = *meta;
        return true;
}

static void change_one(Drbd *drbd, DrbdNode *node, DrbdState next) {
        const DrbdState before = node->state;
        const DrbdState *now = &node->state;

        node->state = complete(next);
        if (has_disk(node) && lacks_verdict(now) && !lacks_verdict(&before))
                node->awaits_verdict = true;
        if (node->suspends && lacks_data(now) && !lacks_data(&before))
                node->awaits_data = true;
        node->state.is_frozen = node->awaits_verdict || node->awaits_data;
        if (now->disk == PAIR_DISK_UP_TO_DATE && now->peer_disk == PAIR_DISK_UP_TO_DATE)
                node->has_crashed = false;
        if (before.disk < PAIR_DISK_CONSISTENT && now->disk >= PAIR_DISK_CONSISTENT)
                node->exposed = node->meta.current;
        if (now->disk != PAIR_DISK_UP_TO_DATE || node->meta.bitmap != 0)
                return;
        if (takes_writes(before.peer_disk) && !takes_writes(now->peer_disk) &&
            (is_primary(node) || now->peer_role == PAIR_ROLE_PRIMARY)) {
                if (now->is_frozen)
                        node->owes_uuid = true;
                else
                        begin_generation(drbd, node);
        } else if (now->peer_disk == PAIR_DISK_NONE && before.peer_role != PAIR_ROLE_PRIMARY &&
                   now->peer_role == PAIR_ROLE_PRIMARY) {
                begin_generation(drbd, node);
        } else if (now->peer_disk == PAIR_DISK_NONE && before.peer_disk == PAIR_DISK_UNKNOWN && is_primary(node)) {
                begin_generation(drbd, node);
        }
}

static void fail_disk(Drbd *drbd, DrbdNode *node) {
        DrbdNode *peer = peer_of(drbd, node);
        DrbdState next = node->state;

        next.disk = PAIR_DISK_NONE;
        change_one(drbd, node, next);
        if (!is_linked(node))
                return;
        next = peer->state;
        next.peer_disk = PAIR_DISK_NONE;
        change_one(drbd, peer, next);
        if (!has_disk(peer) || store_meta(peer, false))
                return;
        next = peer->state;
        next.disk = PAIR_DISK_NONE;
        change_one(drbd, peer, next);
        next = node->state;
        next.peer_disk = PAIR_DISK_NONE;
        change_one(drbd, node, next);
}

/* The metadata also says whether there is a connection, so each change of that is written. */
static void change(Drbd *drbd, DrbdNode *node, DrbdState next) {
        const bool is_news = drbd_state_is_connected(&node->state) != drbd_state_is_connected(&next);

        change_one(drbd, node, next);
        if (has_disk(node) && !store_meta(node, is_news))
                fail_disk(drbd, node);
}

/* ---- writes ---- */

static bool write_to_disk(Drbd *drbd, DrbdNode *node, unsigned write) {
        if (has_disk(node) && node->is_broken)
                fail_disk(drbd, node);
        if (!has_disk(node))
                return false;
        write_set_add(&node->data, write);
        return true;
}

/* A write has succeeded if either disk has taken it. Nobody waits for the peer's cache to be flushed. */
static void send_write(Drbd *drbd, DrbdNode *node) {
        DrbdNode *peer = peer_of(drbd, node);
        const bool goes_to_peer = drbd_state_is_connected(&node->state) && node->state.peer_disk != PAIR_DISK_NONE;
        bool is_written = node->is_written_here;

        node->write_state = DRBD_WRITE_SENT;
        if (goes_to_peer && node->is_stale)
                return;
        if (goes_to_peer && write_to_disk(drbd, peer, node->write)) {
                peer->cached = node->write;
                is_written = true;
        }
        if (node->awaits_data && goes_to_peer)
                return;
        node->write_state = is_written ? DRBD_WRITE_DONE : DRBD_WRITE_FAILED;
}

void drbd_write(Drbd *drbd, DrbdNode *node, unsigned write) {
        assert(write > 0 && write < DRBD_WRITES_MAX);
        node->write = write;
        node->write_state = DRBD_WRITE_QUEUED;
        if (node->state.is_frozen)
                return;
        if (!is_primary(node) || lacks_data(&node->state)) {
                node->write_state = DRBD_WRITE_FAILED;
                return;
        }
        node->is_written_here = write_to_disk(drbd, node, write);
        if (node->awaits_data)
                node->write_state = DRBD_WRITE_SENT;
        else
                send_write(drbd, node);
}

/* Without a connection, this reports a write as done that only this node has. */
static void thaw(Drbd *drbd, DrbdNode *node) {
        node->state.is_frozen = node->awaits_verdict = node->awaits_data = false;
        if (node->write_state == DRBD_WRITE_SENT)
                send_write(drbd, node);
        else if (node->write_state == DRBD_WRITE_QUEUED)
                drbd_write(drbd, node, node->write);
}

/* ---- the connection ---- */

static void lose_link(Drbd *drbd, DrbdNode *node, PairLink link) {
        DrbdNode *peer = peer_of(drbd, node);
        DrbdState next = node->state;

        if (is_linked(node))
                peer->is_stale = drbd_state_is_connected(&peer->state);
        node->is_stale = false;
        next.link = link;
        change(drbd, node, next);
        if (lacks_verdict(&node->state) && node->state.disk >= PAIR_DISK_CONSISTENT)
                node->handler_calls++;
        else if (lacks_verdict(&node->state))
                node->awaits_verdict = false;
        if (!node->awaits_verdict && !node->awaits_data)
                thaw(drbd, node);
}

void drbd_notice(Drbd *drbd, DrbdNode *node) {
        if (node->is_stale)
                lose_link(drbd, node, PAIR_LINK_SEARCHING);
}

void drbd_cut(Drbd *drbd, bool is_cut) {
        drbd->is_cut = is_cut;
        for (DrbdNode *node = drbd->nodes; is_cut && node < drbd->nodes + 2; node++)
                node->is_stale = drbd_state_is_connected(&node->state);
}

bool drbd_can_meet(const Drbd *drbd) {
        return !drbd->is_cut && drbd->nodes[0].state.link == PAIR_LINK_SEARCHING &&
               drbd->nodes[1].state.link == PAIR_LINK_SEARCHING;
}

static Meeting judge_disks(const DrbdNode *a, const DrbdNode *b) {
        const Meeting found = compare_generations(a, b);

        if (found == MEETING_UNRELATED)
                return found;
        if ((a->state.disk == PAIR_DISK_INCONSISTENT) != (b->state.disk == PAIR_DISK_INCONSISTENT))
                return source_is(b->state.disk == PAIR_DISK_INCONSISTENT);
        if (found == MEETING_SPLIT && a->discards != b->discards)
                return source_is(b->discards);
        return found;
}

static bool refuses(const DrbdNode *node, const DrbdNode *peer, PairLink link) {
        if (is_primary(node) && (is_primary(peer) || link == PAIR_LINK_TARGET))
                return true;
        if (is_primary(node) && !has_disk(node))
                return node->exposed != peer->meta.current || peer->state.disk <= PAIR_DISK_INCONSISTENT;
        return link == PAIR_LINK_SOURCE && node->state.disk == PAIR_DISK_INCONSISTENT;
}

/* A frozen node does not resend to a peer that has rebooted. It reports its write as done instead, and stays frozen. */
static bool gives_up_write(Drbd *drbd, DrbdNode *node, const DrbdNode *peer) {
        if (!node->state.is_frozen || !node->owes_uuid || peer->state.disk != PAIR_DISK_CONSISTENT)
                return false;
        if (node->write_state == DRBD_WRITE_SENT)
                send_write(drbd, node);
        begin_generation(drbd, node);
        lose_link(drbd, node, PAIR_LINK_SEARCHING);
        return true;
}

void drbd_meet(Drbd *drbd, const DrbdNode *only) {
        DrbdNode *a = &drbd->nodes[0], *b = &drbd->nodes[1];
        const Meeting found = has_disk(a) && has_disk(b) ? judge_disks(a, b) : MEETING_SAME;
        const DrbdState before[2] = {a->state, b->state};
        PairLink links[2] = {PAIR_LINK_CONNECTED, PAIR_LINK_CONNECTED};

        assert(drbd_can_meet(drbd));
        drbd->has_begun = false;
        if (found == MEETING_FIRST_IS_SOURCE || found == MEETING_SECOND_IS_SOURCE) {
                links[found == MEETING_SECOND_IS_SOURCE] = PAIR_LINK_SOURCE;
                links[found == MEETING_FIRST_IS_SOURCE] = PAIR_LINK_TARGET;
        }
        if (found >= MEETING_SPLIT || refuses(a, b, links[0]) || refuses(b, a, links[1])) {
                lose_link(drbd, a, only == b ? PAIR_LINK_SEARCHING : PAIR_LINK_STANDALONE);
                lose_link(drbd, b, only == a ? PAIR_LINK_SEARCHING : PAIR_LINK_STANDALONE);
                return;
        }
        if (found == MEETING_SAME && only != b && gives_up_write(drbd, a, b))
                only = b;
        else if (found == MEETING_SAME && only != a && gives_up_write(drbd, b, a))
                only = a;
        for (size_t i = 0; i < 2; i++) {
                DrbdNode *node = &drbd->nodes[i];
                DrbdState next = node->state;

                if (only && only != node)
                        continue;
                next.link = links[i];
                next.peer_role = before[1 - i].role;
                next.peer_disk = before[1 - i].disk;
                node->connections++;
                node->discards = node->owes_uuid = false;
                node->is_stale = only;
                change_one(drbd, node, next);
        }
        for (DrbdNode *node = drbd->nodes; node < drbd->nodes + 2; node++) {
                if (!drbd_state_is_connected(&node->state))
                        continue;
                if (has_disk(node) && !store_meta(node, true))
                        fail_disk(drbd, node);
                if (!lacks_data(&node->state))
                        thaw(drbd, node);
        }
}

/* ---- resynchronisation ---- */

/* NULL: no resynchronisation can go on. */
static DrbdNode *find_source(Drbd *drbd) {
        for (DrbdNode *node = drbd->nodes; node < drbd->nodes + 2; node++)
                if (node->state.link == PAIR_LINK_SOURCE && is_linked(node))
                        return node;
        return NULL;
}

void drbd_begin_resync(Drbd *drbd) {
        DrbdNode *source = find_source(drbd), *target;

        if (!source || drbd->has_begun)
                return;
        drbd->has_begun = true;
        target = peer_of(drbd, source);
        remember_bitmap(&source->meta);
        source->meta.bitmap = ++drbd->uuids;
        source->state.peer_disk = PAIR_DISK_INCONSISTENT;
        target->meta.current = source->meta.bitmap;
        target->meta.bitmap = 0;
        target->state.disk = PAIR_DISK_INCONSISTENT;
        change(drbd, source, source->state);
        change(drbd, target, target->state);
}

bool drbd_finish_target(Drbd *drbd) {
        DrbdNode *source = find_source(drbd), *target = source ? peer_of(drbd, source) : NULL;
        DrbdState next;

        if (!source || !drbd->has_begun || target->state.link != PAIR_LINK_TARGET)
                return false;
        if (memcmp(&source->data, &target->data, sizeof(source->data)) != 0 &&
            (source->is_broken || target->is_broken)) {
                fail_disk(drbd, source->is_broken ? source : target);
                return false;
        }
        target->data = source->data;
        target->cached = 0;
        target->meta = source->meta;
        remember_bitmap(&target->meta);
        next = target->state;
        next.link = PAIR_LINK_CONNECTED;
        next.disk = PAIR_DISK_UP_TO_DATE;
        change(drbd, target, next);
        return true;
}

void drbd_finish_source(Drbd *drbd) {
        DrbdNode *source = find_source(drbd);
        DrbdState next;

        if (!source || peer_of(drbd, source)->state.link != PAIR_LINK_CONNECTED)
                return;
        remember_bitmap(&source->meta);
        next = source->state;
        next.link = PAIR_LINK_CONNECTED;
        next.peer_disk = PAIR_DISK_UP_TO_DATE;
        change(drbd, source, next);
}

/* ---- commands ---- */

bool drbd_create(Drbd *drbd, DrbdNode *node, bool is_first) {
        if (node->is_broken || node->state.role != PAIR_ROLE_NONE)
                return false;
        node->has_files = true;
        node->data = (WriteSet){0};
        node->stored = (DrbdMeta){0};
        if (is_first)
                node->stored = (DrbdMeta){.current = ++drbd->uuids,
                                          .is_consistent = true,
                                          .was_up_to_date = true,
                                          .peer_is_outdated = true};
        return true;
}

bool drbd_read_meta(DrbdNode *node) {
        if (node->is_broken || !node->has_files || node->state.role != PAIR_ROLE_NONE)
                return false;
        node->stored.peer_is_outdated |= node->stored.bitmap != 0;
        return true;
}

bool drbd_attach(DrbdNode *node) {
        DrbdState state = {.role = PAIR_ROLE_SECONDARY, .disk = PAIR_DISK_INCONSISTENT, .peer_disk = PAIR_DISK_UNKNOWN};

        if (node->is_broken || !node->has_files || node->state.role != PAIR_ROLE_NONE)
                return false;
        node->meta = node->stored;
        node->has_crashed = node->meta.may_differ;
        node->exposed = node->meta.current;
        if (node->meta.is_consistent)
                state.disk = node->meta.was_up_to_date ? PAIR_DISK_CONSISTENT : PAIR_DISK_OUTDATED;
        if (node->meta.peer_is_outdated)
                state.peer_disk = PAIR_DISK_OUTDATED;
        if (node->meta.peer_is_outdated && state.disk == PAIR_DISK_CONSISTENT)
                state.disk = PAIR_DISK_UP_TO_DATE;
        node->state = state;
        return true;
}

bool drbd_connect(DrbdNode *node, bool discards) {
        if (node->state.role == PAIR_ROLE_NONE || node->state.link != PAIR_LINK_STANDALONE)
                return false;
        node->state.link = PAIR_LINK_SEARCHING;
        node->discards = discards;
        return true;
}

void drbd_disconnect(Drbd *drbd, DrbdNode *node) {
        if (node->state.link != PAIR_LINK_STANDALONE)
                lose_link(drbd, node, PAIR_LINK_STANDALONE);
}

static void set_role(Drbd *drbd, DrbdNode *node, PairRole role) {
        DrbdNode *peer = peer_of(drbd, node);
        DrbdState next = node->state;

        next.role = role;
        change(drbd, node, next);
        if (!is_linked(node))
                return;
        next = peer->state;
        next.peer_role = role;
        change(drbd, peer, next);
}

bool drbd_promotion_asks(const DrbdNode *node) {
        return node->state.role == PAIR_ROLE_SECONDARY && !drbd_state_is_connected(&node->state) &&
               node->state.disk >= PAIR_DISK_CONSISTENT && node->state.peer_disk == PAIR_DISK_UNKNOWN;
}

bool drbd_promote(Drbd *drbd, DrbdNode *node) {
        const DrbdState *state = &node->state;

        if (is_primary(node))
                return true;
        if (node->is_stale || drbd_promotion_asks(node) || state->peer_role == PAIR_ROLE_PRIMARY)
                return false;
        if (state->disk == PAIR_DISK_CONSISTENT)
                node->state.disk = PAIR_DISK_UP_TO_DATE;
        if (state->disk != PAIR_DISK_UP_TO_DATE && state->peer_disk != PAIR_DISK_UP_TO_DATE)
                return false;
        if ((!drbd_state_is_connected(state) || state->peer_disk == PAIR_DISK_NONE) && node->meta.bitmap == 0)
                begin_generation(drbd, node);
        node->discards = false;
        set_role(drbd, node, PAIR_ROLE_PRIMARY);
        return true;
}

bool drbd_demote(Drbd *drbd, DrbdNode *node) {
        if (node->write_state == DRBD_WRITE_QUEUED || node->write_state == DRBD_WRITE_SENT)
                return false;
        if (is_primary(node))
                set_role(drbd, node, PAIR_ROLE_SECONDARY);
        peer_of(drbd, node)->cached = 0;
        return node->state.role != PAIR_ROLE_NONE;
}

void drbd_resume(Drbd *drbd, DrbdNode *node) {
        if (node->owes_uuid)
                begin_generation(drbd, node);
        change(drbd, node, node->state);
        thaw(drbd, node);
}

void drbd_outdate_peer(Drbd *drbd, DrbdNode *node, unsigned connections) {
        DrbdState next = node->state;

        if (connections != node->connections || drbd_state_is_connected(&node->state))
                return;
        next.peer_disk = PAIR_DISK_OUTDATED;
        change(drbd, node, next);
        if (!node->awaits_verdict)
                return;
        node->awaits_verdict = false;
        if (!node->awaits_data) {
                drbd_resume(drbd, node);
                return;
        }
        if (node->owes_uuid)
                begin_generation(drbd, node);
        if (node->write_state == DRBD_WRITE_SENT)
                send_write(drbd, node);
}

static void forget_device(DrbdNode *node) {
        node->state = (DrbdState){0};
        node->meta = (DrbdMeta){0};
        node->has_crashed = node->owes_uuid = node->discards = node->is_stale = false;
        node->awaits_verdict = node->awaits_data = node->suspends = false;
        node->handler_calls = node->cached = 0;
        node->write_state = DRBD_WRITE_NONE;
        node->connections++;
}

bool drbd_down(DrbdNode *node) {
        if (is_primary(node) || node->state.link != PAIR_LINK_STANDALONE)
                return false;
        forget_device(node);
        return true;
}

void drbd_fail_disk(Drbd *drbd, DrbdNode *node) {
        fail_disk(drbd, node);
}

void drbd_power_off(Drbd *drbd, DrbdNode *node) {
        DrbdNode *peer = peer_of(drbd, node);

        if (node->cached > 0)
                write_set_remove(&node->data, node->cached);
        peer->is_stale = drbd_state_is_connected(&peer->state);
        forget_device(node);
}
