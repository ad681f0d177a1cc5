#pragma once
/* Replicas on fake disks in one process, for tests: jobs and frames wait in queues that the test empties. The simulation under
 * tests/sim does the same with time and faults. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>

#include <cmocka.h>
#include <errno.h>
#include <stdio.h>

#include "base/list.h"
#include "store/log/fake-disk.h"
#include "store/replica/frame.h"
#include "store/replica/replica.h"

enum { MEMBERS_MAX = 5, TICK = 100000, ROUNDS_MAX = 200000 };

#define WALL_BEGIN ((WallUsec)1767225600 * 1000000)

typedef struct Parcel {
        ListNode link;
        uint64_t from, to;
        RaftPayload *payload;
} Parcel;

typedef struct Job {
        ListNode link;
        DiskJob *job;
} Job;

typedef struct Cluster Cluster;

typedef struct Member {
        Cluster *cluster;
        uint64_t id;
        Disk *disk;
        Replica *replica; /* NULL: down */
        List jobs;
        bool hangs;          /* its disk does: no job ends */
        WallUsec wall_error; /* of its wall clock */
} Member;

struct Cluster {
        Member members[MEMBERS_MAX];
        size_t count;
        List parcels;
        Usec now;
        uint64_t snapshot_entries;
        uint64_t keep_entries;
        uint64_t segment_size;
        bool odd_voters;
        unsigned pieces_left; /* of a snapshot that still arrive, when `cut` */
        bool cut;
};

typedef struct Answer {
        bool given;
        int r, code;
        uint64_t index;
} Answer;

static inline void on_answer(void *userdata, const StoreOutcome *outcome) {
        Answer *answer = userdata;

        *answer = (Answer){.given = true, .r = min_of(outcome->r, 0), .code = max_of(outcome->r, 0)};
        if (outcome->event)
                answer->index = event_index(outcome->event);
}

static inline void member_run_job(void *userdata, DiskJob *job) {
        Member *member = userdata;
        Job *one = calloc(1, sizeof(*one));

        one->job = job;
        list_append(&member->jobs, &one->link);
}

static inline void member_send(void *userdata, uint64_t to, bool bulk, Slice frame) {
        Member *member = userdata;
        Parcel *parcel = calloc(1, sizeof(*parcel));

        (void)bulk;
        parcel->from = member->id;
        parcel->to = to;
        assert_int_equal(raft_payload_new(frame.data, frame.length, &parcel->payload), 0);
        list_append(&member->cluster->parcels, &parcel->link);
}

static const ReplicaOps member_ops = {.run_job = member_run_job, .send = member_send};

static inline ReplicaConfig member_config(const Member *member) {
        ReplicaConfig config = {
                .id = member->id,
                .cluster = 7,
                .tick = TICK,
                .election_ticks = 10,
                .request_timeout = 7 * USEC_PER_SEC,
                .snapshot_entries = member->cluster->snapshot_entries,
                .keep_entries = member->cluster->keep_entries,
                .segment_size = member->cluster->segment_size,
                .odd_voters = member->cluster->odd_voters,
        };

        random_seed(&config.random, member->id * 77 + member->cluster->now);
        return config;
}

static inline WallUsec member_wall(const Member *member) {
        return WALL_BEGIN + (WallUsec)member->cluster->now + member->wall_error;
}

static inline void member_start(Member *member) {
        ReplicaConfig config = member_config(member);
        Error error = ERROR_NONE;
        int r = replica_open(&config, member->disk, &member_ops, member, &member->replica, &error);

        assert_string_equal(error.text, "");
        assert_int_equal(r, 0);
        replica_tick(member->replica, member->cluster->now, member_wall(member));
        /* the others connect to it, and tell it the time */
        for (size_t i = 0; i < member->cluster->count; i++) {
                const Member *other = &member->cluster->members[i];
                _cleanup_raft_payload_ RaftPayload *payload = NULL;
                _cleanup_buffer_ Buffer frame = BUFFER_INIT;
                WallUsec time;

                if (other == member || !other->replica || !replica_tell_time(other->replica, &time))
                        continue;
                assert_int_equal(frame_encode_time(time, &frame), 0);
                assert_int_equal(raft_payload_new(buffer_data(&frame), buffer_length(&frame), &payload), 0);
                assert_int_equal(replica_receive(member->replica, other->id, payload), 0);
        }
}

static inline void member_stop(Member *member, bool crash) {
        list_foreach (&member->jobs, node) {
                list_unlink(node);
                free(container_of(node, Job, link));
        }
        member->replica = replica_free(member->replica, true);
        if (crash)
                fake_disk_crash(member->disk);
}

static inline Disk *disk_new(uint64_t seed) {
        Random random;

        random_seed(&random, seed);
        return fake_disk_new(&random);
}

static inline void cluster_init(Cluster *cluster, size_t count, uint64_t snapshot_entries, uint64_t keep_entries) {
        ReplicaMember members[MEMBERS_MAX];

        *cluster = (Cluster){.count = count,
                             .segment_size = 1 << 16,
                             .snapshot_entries = snapshot_entries,
                             .keep_entries = keep_entries};
        list_init(&cluster->parcels);
        for (size_t i = 0; i < count; i++)
                members[i] = (ReplicaMember){i + 1, "{\"peerURLs\":[\"http://10.0.0.1:2380\"]}"};
        for (size_t i = 0; i < count; i++) {
                Member *member = &cluster->members[i];
                ReplicaConfig config;

                *member = (Member){.cluster = cluster, .id = i + 1};
                list_init(&member->jobs);
                member->disk = disk_new(i);
                config = member_config(member);
                assert_int_equal(replica_bootstrap(member->disk, &config, members, count, NULL), 0);
                assert_int_equal(replica_bootstrap(member->disk, &config, members, count, NULL), -EEXIST);
                member_start(member);
        }
}

static inline void parcel_free(Parcel *parcel) {
        list_unlink(&parcel->link);
        raft_payload_unref(parcel->payload);
        free(parcel);
}

static inline void cluster_deinit(Cluster *cluster) {
        list_foreach (&cluster->parcels, node)
                parcel_free(container_of(node, Parcel, link));
        for (size_t i = 0; i < cluster->count; i++) {
                if (cluster->members[i].replica)
                        member_stop(&cluster->members[i], false);
                fake_disk_free(cluster->members[i].disk);
        }
}

static inline void member_work(Member *member) {
        list_foreach (&member->jobs, node) {
                Job *one = container_of(node, Job, link);
                DiskJob *job = one->job;

                list_unlink(node);
                free(one);
                replica_job_done(member->replica, job, job->run(job));
        }
}

static inline bool parcel_is_lost(Cluster *cluster, const Parcel *parcel) {
        if (!cluster->cut || parcel->payload->data[0] != FRAME_SNAPSHOT_PIECE)
                return false;
        if (cluster->pieces_left == 0)
                return true;
        cluster->pieces_left--;
        return false;
}

/* One round: jobs, frames, work. True when anything happened. */
static inline bool cluster_round(Cluster *cluster) {
        bool busy = !list_is_empty(&cluster->parcels);

        list_foreach (&cluster->parcels, node) {
                Parcel *parcel = container_of(node, Parcel, link);
                Member *member =
                        parcel->to <= cluster->count ? &cluster->members[parcel->to - 1] : NULL; /* not started yet */

                if (member && member->replica && !parcel_is_lost(cluster, parcel))
                        (void)replica_receive(member->replica, parcel->from, parcel->payload);
                parcel_free(parcel);
        }
        for (size_t i = 0; i < cluster->count; i++) {
                Member *member = &cluster->members[i];
                Error error = ERROR_NONE;

                if (!member->replica)
                        continue;
                if (!member->hangs) {
                        busy = busy || !list_is_empty(&member->jobs);
                        member_work(member);
                }
                busy = replica_run(member->replica) || busy || (!member->hangs && !list_is_empty(&member->jobs));
                (void)replica_failure(member->replica, &error);
                assert_string_equal(error.text, "");
        }
        return busy || !list_is_empty(&cluster->parcels);
}

static inline void cluster_settle(Cluster *cluster) {
        for (int i = 0; i < ROUNDS_MAX && cluster_round(cluster); i++)
                ;
}

static inline void cluster_pass(Cluster *cluster, Usec time) {
        for (Usec end = cluster->now + time; cluster->now < end;) {
                cluster->now += TICK / 2;
                for (size_t i = 0; i < cluster->count; i++)
                        if (cluster->members[i].replica)
                                replica_tick(cluster->members[i].replica, cluster->now,
                                             member_wall(&cluster->members[i]));
                cluster_settle(cluster);
        }
}

static inline Member *cluster_leader(Cluster *cluster) {
        for (size_t i = 0; i < cluster->count; i++) {
                Member *member = &cluster->members[i];

                if (member->replica && raft_basic_status(replica_raft(member->replica)).soft_state.state == RAFT_LEADER)
                        return member;
        }
        return NULL;
}

static inline Answer cluster_set(Cluster *cluster, Member *member, const char *path, const char *value) {
        Command command = {.kind = COMMAND_SET, .path = slice_from(path), .value = slice_from(value)};
        Answer answer = {0};

        assert_int_equal(replica_propose(member->replica, &command, on_answer, &answer), 0);
        for (int i = 0; i < 100 && !answer.given; i++) {
                cluster_settle(cluster);
                cluster_pass(cluster, TICK);
        }
        assert_true(answer.given);
        return answer;
}

static inline void assert_value(Member *member, const char *path, const char *value) {
        const Node *node;

        assert_int_equal(tree_find(replica_tree(member->replica), slice_from(path), &node, NULL), 0);
        assert_true(slice_equals(value_slice(node->value), slice_from(value)));
}

static inline void assert_equal_trees(Cluster *cluster) {
        for (size_t i = 1; i < cluster->count; i++) {
                _cleanup_free_ char *where = NULL;

                if (!tree_equal(replica_tree(cluster->members[0].replica), replica_tree(cluster->members[i].replica),
                                &where))
                        fail_msg("members 1 and %zu differ at %s", i + 1, where);
        }
}
