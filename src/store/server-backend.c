/* What the API asks of the server. */
#include <errno.h>

#include "base/log.h"
#include "store/cluster/membership.h"
#include "store/log/disk-directory.h"
#include "store/server-internal.h"

static Tree *backend_tree(void *userdata) {
        return replica_tree(((Server *)userdata)->replica);
}

static WallUsec backend_now(void *userdata) {
        return replica_time(((Server *)userdata)->replica);
}

/* The replica answers the API's call by itself. */
static void backend_propose(void *userdata, const Command *command, StoreDone done, void *data) {
        Server *server = userdata;
        int r = server->stopping ? -ESHUTDOWN : replica_propose(server->replica, command, done, data);

        if (r < 0)
                done(data, &(StoreOutcome){.r = r});
}

static void backend_read_index(void *userdata, Usec timeout, StoreDone done, void *data) {
        int r = replica_read(((Server *)userdata)->replica, timeout, done, data);

        if (r < 0)
                done(data, &(StoreOutcome){.r = r});
}

static void backend_change_member(void *userdata, StoreMemberChange *change, StoreDone done, void *data) {
        Server *server = userdata;
        const Membership membership = {
                .replica = server->replica,
                .members = &server->members,
                .peers = server->peers,
                .strict = server->settings->strict_reconfig_check,
        };

        if (server->stopping)
                done(data, &(StoreOutcome){.r = -ESHUTDOWN});
        else
                membership_change(&membership, change, done, data);
}

static bool backend_hand_over(void *userdata, const uint64_t *heirs, size_t count) {
        Server *server = userdata;
        RaftIds ids = {0};

        for (size_t i = 0; i < count; i++)
                (void)raft_ids_add(&ids, heirs[i]); /* it has room for all members */
        if (!replica_hand_over_among(server->replica, &ids))
                return false;
        log_info("handing leadership over on request");
        return true;
}

static void backend_status(void *userdata, StoreStatus *ret_status) {
        Server *server = userdata;
        ReplicaCounts counts = replica_counts(server->replica);

        *ret_status = (StoreStatus){
                .cluster_id = replica_cluster(server->replica),
                .member_id = replica_id(server->replica),
                .leader_id = server->leader,
                .leader_unreachable =
                        server->leader != replica_id(server->replica) && !peers_connected(server->peers, server->leader),
                .raft_index = counts.applied_index,
                .raft_term = raft_basic_status(replica_raft(server->replica)).hard_state.term,
                .name = server->settings->name,
                .version = ETCD_VERSION,
                .cluster_version = ETCD_CLUSTER_VERSION,
                .started = server->started,
                .leader_since = server->leader_since,
                .received_appends = counts.appends_received,
                .sent_appends = counts.appends_sent,
        };
}

static const StoreMember *backend_members(void *userdata, size_t *ret_count) {
        Server *server = userdata;

        *ret_count = server->members.length;
        return server->members.items;
}

static bool backend_followers(void *userdata, const StoreFollower **ret_followers, size_t *ret_count) {
        static StoreFollower followers[RAFT_MEMBERS_MAX];
        Server *server = userdata;
        size_t count = 0;

        if (server->leader != replica_id(server->replica))
                return false;
        for (size_t i = 0; i < server->members.length && count < RAFT_MEMBERS_MAX; i++) {
                uint64_t id = server->members.items[i].id;
                ReplicaFollower follower;

                if (id == replica_id(server->replica))
                        continue;
                follower = replica_follower(server->replica, id);
                followers[count++] = (StoreFollower){
                        .id = id,
                        .latency = follower.latency,
                        .latency_average = follower.average,
                        .latency_deviation = follower.deviation,
                        .latency_minimum = follower.minimum,
                        .latency_maximum = follower.maximum,
                        .success = follower.answers,
                        .fail = follower.failures,
                };
        }
        *ret_followers = followers;
        *ret_count = count;
        return true;
}

static size_t peer_metrics(Server *server, StorePeerMetrics *peers, size_t room) {
        size_t count = 0;

        for (size_t i = 0; i < server->members.length && count < room; i++) {
                uint64_t id = server->members.items[i].id;
                PeerCounts counts = peers_counts(server->peers, id);

                if (id == replica_id(server->replica))
                        continue;
                peers[count++] = (StorePeerMetrics){
                        .id = id,
                        .connected = peers_connected(server->peers, id),
                        .stands_by = raft_ids_contain(&replica_configuration(server->replica)->learners, id),
                        .sent_bytes = counts.sent_bytes,
                        .received_bytes = counts.received_bytes,
                        .sent_failures = counts.failures,
                        /* Of a member that answers no echo, only a leader knows the time from an append to its answer. */
                        .round_trips = counts.round_trips.buckets > 0 ? counts.round_trips : replica_follower(server->replica, id).round_trips,
                };
        }
        return count;
}

static void backend_metrics(void *userdata, StoreMetrics *ret_metrics) {
        static StorePeerMetrics peers[RAFT_MEMBERS_MAX];
        Server *server = userdata;
        ReplicaCounts counts = replica_counts(server->replica);
        RaftBasicStatus raft = raft_basic_status(replica_raft(server->replica));

        *ret_metrics = (StoreMetrics){
                .stands_by = raft.learner,
                .leader_changes = server->leader_changes,
                .committed = raft.hard_state.commit,
                .applied = counts.applied_index,
                .pending = replica_pending(server->replica),
                .failed = counts.proposals_failed,
                .reads = counts.reads,
                .reads_failed = counts.reads_failed,
                .snapshots_made = counts.snapshots_made,
                .snapshots_sent = counts.snapshots_sent,
                .snapshots_received = counts.snapshots_received,
                .log_bytes = counts.batch_bytes,
                .log_syncs = disk_directory_log_syncs(server->disk),
                .snapshot_syncs = disk_directory_snapshot_syncs(server->disk),
                .turns = &server->loop_latency.lengths,
                .peers = peers,
                .peer_count = peer_metrics(server, peers, ARRAY_SIZE(peers)),
        };
        ret_metrics->has_sent_rate = replica_append_rates(server->replica, true, &ret_metrics->sent_rate);
        ret_metrics->has_received_rate = replica_append_rates(server->replica, false, &ret_metrics->received_rate);
        for (size_t i = 0; i < ret_metrics->peer_count; i++)
                ret_metrics->heartbeats_failed += peers[i].sent_failures;
}

const StoreBackend server_backend = {
        .tree = backend_tree,
        .now = backend_now,
        .propose = backend_propose,
        .read_index = backend_read_index,
        .change_member = backend_change_member,
        .hand_over = backend_hand_over,
        .status = backend_status,
        .members = backend_members,
        .followers = backend_followers,
        .metrics = backend_metrics,
};
