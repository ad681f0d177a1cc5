/*
 * Giving the lead away: before a stop or a removal, on request, and when the leader's own disk hangs.
 *
 * Two followers commit without the leader's disk, so their writes go on. But a member applies only what it has written,
 * and the leader decides by its own tree when keys expire and when the members may change. With a log that hangs it
 * would do neither, and its heartbeats would keep the others from electing a leader that can.
 */
#include "store/replica/internal.h"

/* How much longer than the majority a leader may take for one write. The cluster does not suffer from less. */
#define LEAD_PATIENCE (2 * USEC_PER_SEC)

bool replica_hand_over_among(Replica *replica, const RaftIds *heirs) {
        const RaftPeerStatus *best = NULL;
        RaftStatus status;

        if (replica->failure)
                return false;
        raft_status(replica->raft, &status);
        for (size_t i = 0; i < status.length; i++) {
                const RaftPeerStatus *peer = &status.peers[i];

                if (peer->id == replica->config.id || peer->learner || !raft_peer_answers(peer))
                        continue;
                if (heirs && !raft_ids_contain(heirs, peer->id))
                        continue;
                if (!best || raft_peer_is_fitter(peer, best))
                        best = peer;
        }
        return best && raft_transfer_leader(replica->raft, best->id) >= 0;
}

bool replica_hand_over(Replica *replica) {
        return replica_hand_over_among(replica, NULL);
}

/* When all disks are slow, nothing is committed ahead of the leader for long, and the lead stays where it is. */
static bool is_outrun(const Replica *replica) {
        const RaftBasicStatus status = raft_basic_status(replica->raft);

        return status.soft_state.state == RAFT_LEADER && replica->write_job &&
               status.hard_state.commit > raft_memory_storage_last_index(&replica->storage);
}

void lead_tick(Replica *replica) {
        const Usec election = replica->config.tick * replica->config.election_ticks;

        if (replica->failure || !is_outrun(replica)) {
                replica->outrun_since = 0;
                return;
        }
        if (replica->outrun_since == 0)
                replica->outrun_since = replica->now;
        if (replica->now - replica->outrun_since < max_of(LEAD_PATIENCE, 2 * election))
                return;
        replica->outrun_since = 0;
        if (replica_hand_over(replica))
                replica->counts.outruns++;
}
