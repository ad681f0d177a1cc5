#include "store/replica/internal.h"
#include "store/replica/test-cluster.h"

static uint64_t disk_bytes(Disk *disk) {
        _cleanup_string_list_ StringList names = {0};
        uint64_t bytes = 0;
        size_t length;

        assert_int_equal(disk->ops->list(disk, &names), 0);
        for (size_t i = 0; i < names.length; i++)
                if (fake_disk_contents(disk, names.items[i], &length))
                        bytes += length;
        return bytes;
}

static void test_one_member_writes_and_restarts(void **state) {
        Cluster cluster;
        Answer answer;

        (void)state;
        cluster_init(&cluster, 1, 0, 0);
        cluster_pass(&cluster, 3 * USEC_PER_SEC);
        assert_non_null(cluster_leader(&cluster));
        answer = cluster_set(&cluster, &cluster.members[0], "/1/a", "x");
        assert_int_equal(answer.r, 0);
        assert_int_equal(answer.code, 0);
        member_stop(&cluster.members[0], true);
        member_start(&cluster.members[0]);
        cluster_pass(&cluster, 3 * USEC_PER_SEC);
        assert_value(&cluster.members[0], "/1/a", "x");
        cluster_deinit(&cluster);
}

/* A client that pipelines: each answer brings the next write, which must not wait for a tick of the clock. */
typedef struct Chain {
        Replica *replica;
        unsigned left;
} Chain;

static void chain_next(void *userdata, const StoreOutcome *outcome) {
        Command command = {.kind = COMMAND_SET, .path = slice_from("/1/chain"), .value = slice_from("v")};
        Chain *chain = userdata;

        assert_true(!outcome || outcome->r == 0);
        if (chain->left-- > 0)
                assert_int_equal(replica_propose(chain->replica, &command, chain_next, chain), 0);
}

static void test_write_that_an_answer_brings_does_not_wait_for_the_clock(void **state) {
        Cluster cluster;
        Chain chain;

        (void)state;
        cluster_init(&cluster, 1, 0, 0);
        cluster_pass(&cluster, 4 * USEC_PER_SEC);
        chain = (Chain){cluster_leader(&cluster)->replica, 20};
        chain_next(&chain, NULL);
        (void)cluster_round(&cluster);
        cluster_settle(&cluster);
        assert_int_equal(chain.left, UINT32_MAX);
        cluster_deinit(&cluster);
}

/* Every member says why to itself, and must not keep it: leaks are what the sanitizer looks for here. */
static void test_refused_writes_leave_nothing_behind(void **state) {
        Cluster cluster;
        Answer answer;

        (void)state;
        cluster_init(&cluster, 3, 0, 0);
        cluster_pass(&cluster, 3 * USEC_PER_SEC);
        answer = cluster_set(&cluster, &cluster.members[0], "/1/a", "x");
        assert_int_equal(answer.code, 0);
        for (size_t i = 0; i < 3; i++) {
                answer = cluster_set(&cluster, &cluster.members[i], "/1/a/b", "x");
                assert_int_equal(answer.r, 0);
                assert_int_equal(answer.code, TREE_NOT_DIRECTORY);
        }
        assert_equal_trees(&cluster);
        cluster_deinit(&cluster);
}

static void test_followers_forward_and_read_their_writes(void **state) {
        Cluster cluster;

        (void)state;
        cluster_init(&cluster, 3, 0, 0);
        cluster_pass(&cluster, 4 * USEC_PER_SEC);
        for (size_t i = 0; i < 3; i++) {
                char path[16];

                (void)snprintf(path, sizeof(path), "/1/k%zu", i);
                assert_int_equal(cluster_set(&cluster, &cluster.members[i], path, "v").r, 0);
                assert_value(&cluster.members[i], path, "v");
        }
        cluster_pass(&cluster, USEC_PER_SEC);
        assert_equal_trees(&cluster);
        cluster_deinit(&cluster);
}

static void test_dead_leader_is_replaced(void **state) {
        Cluster cluster;
        Member *leader, *other;

        (void)state;
        cluster_init(&cluster, 3, 0, 0);
        cluster_pass(&cluster, 4 * USEC_PER_SEC);
        leader = cluster_leader(&cluster);
        assert_non_null(leader);
        assert_int_equal(cluster_set(&cluster, leader, "/1/a", "1").r, 0);
        member_stop(leader, true);
        cluster_pass(&cluster, 4 * USEC_PER_SEC);
        other = cluster_leader(&cluster);
        assert_non_null(other);
        assert_int_equal(cluster_set(&cluster, other, "/1/a", "2").r, 0);
        member_start(leader);
        cluster_pass(&cluster, 2 * USEC_PER_SEC);
        assert_value(leader, "/1/a", "2");
        assert_equal_trees(&cluster);
        cluster_deinit(&cluster);
}

static void test_lagging_member_gets_a_snapshot(void **state) {
        Cluster cluster;
        Member *leader, *slow;

        (void)state;
        cluster_init(&cluster, 3, 50, 10);
        cluster_pass(&cluster, 4 * USEC_PER_SEC);
        leader = cluster_leader(&cluster);
        slow = &cluster.members[leader->id % 3];
        member_stop(slow, true);
        for (int i = 0; i < 300; i++) {
                char path[32];

                (void)snprintf(path, sizeof(path), "/1/dir/k%d", i);
                assert_int_equal(cluster_set(&cluster, leader, path, "some value").r, 0);
        }
        assert_true(replica_counts(leader->replica).snapshots_made > 2);
        member_start(slow);
        cluster_pass(&cluster, 4 * USEC_PER_SEC);
        assert_true(replica_counts(slow->replica).snapshots_received > 0);
        assert_equal_trees(&cluster);
        /* and it recovers from what it installed */
        member_stop(slow, true);
        member_start(slow);
        cluster_pass(&cluster, 4 * USEC_PER_SEC);
        assert_equal_trees(&cluster);
        cluster_deinit(&cluster);
}

/* The sender gives up in the middle and begins anew at byte 0, while the receiver still has the first half. */
static void test_snapshot_that_broke_off_halfway_is_taken_up_again(void **state) {
        _cleanup_free_ char *value = calloc(1, 100000);
        Cluster cluster;
        Member *leader, *slow;

        (void)state;
        memset(value, 'v', 99999);
        cluster_init(&cluster, 3, 40, 5);
        cluster_pass(&cluster, 5 * USEC_PER_SEC);
        leader = cluster_leader(&cluster);
        slow = &cluster.members[leader == &cluster.members[0] ? 1 : 0];
        member_stop(slow, false);
        for (int i = 0; i < 100; i++) {
                char path[32];

                (void)snprintf(path, sizeof(path), "/1/k%d", i % 30);
                assert_int_equal(cluster_set(&cluster, leader, path, value).code, 0);
        }
        cluster.cut = true;
        cluster.pieces_left = 3;
        member_start(slow);
        cluster_pass(&cluster, 20 * USEC_PER_SEC);
        assert_int_equal(cluster.pieces_left, 0);
        assert_int_equal(replica_counts(slow->replica).snapshots_received, 0);
        cluster.cut = false;
        cluster_pass(&cluster, 3 * USEC_PER_SEC);
        assert_int_equal(replica_counts(slow->replica).snapshots_received, 1);
        assert_equal_trees(&cluster);
        cluster_deinit(&cluster);
}

static void test_snapshot_that_never_comes_whole_does_not_hold_up_ones_own(void **state) {
        _cleanup_buffer_ Buffer frame = BUFFER_INIT;
        _cleanup_raft_payload_ RaftPayload *payload = NULL;
        SnapshotPiece piece = {.index = 1000000, .term = 1, .bytes = {"abc", 3}};
        Cluster cluster;
        Member *member;

        (void)state;
        cluster_init(&cluster, 1, 20, 5);
        cluster_pass(&cluster, 5 * USEC_PER_SEC);
        member = &cluster.members[0];
        assert_int_equal(frame_encode_piece(&piece, &frame), 0);
        assert_int_equal(raft_payload_new(buffer_data(&frame), buffer_length(&frame), &payload), 0);
        cluster.cut = true;
        assert_int_equal(replica_receive(member->replica, 1, payload), 0);
        cluster_pass(&cluster, 30 * USEC_PER_SEC);
        for (int i = 0; i < 100; i++)
                assert_int_equal(cluster_set(&cluster, member, "/1/k", "v").code, 0);
        assert_true(replica_counts(member->replica).snapshots_made > 2);
        cluster_deinit(&cluster);
}

static size_t count_files(Member *member, const char *prefix) {
        _cleanup_string_list_ StringList names = {0};
        size_t count = 0;

        assert_int_equal(member->disk->ops->list(member->disk, &names), 0);
        for (size_t i = 0; i < names.length; i++)
                count += str_starts_with(names.items[i], prefix);
        return count;
}

static size_t count_snapshots(Member *member) {
        _cleanup_string_list_ StringList names = {0};

        assert_int_equal(snapshot_list(member->disk, &names), 0);
        return names.length;
}

static void test_old_snapshots_go_where_none_is_made(void **state) {
        Cluster cluster;
        Member *leader, *slow;

        (void)state;
        cluster_init(&cluster, 3, 50, 10);
        cluster_pass(&cluster, 4 * USEC_PER_SEC);
        leader = cluster_leader(&cluster);
        slow = &cluster.members[leader->id % 3];
        for (int round = 0; round < 4; round++) {
                member_stop(slow, true);
                for (int i = 0; i < 120; i++)
                        assert_int_equal(cluster_set(&cluster, leader, "/1/a", "x").r, 0);
                member_start(slow);
                cluster_pass(&cluster, 4 * USEC_PER_SEC);
                assert_true(replica_counts(slow->replica).snapshots_received > 0);
                assert_int_equal(replica_counts(slow->replica).snapshots_made, 0);
        }
        assert_true(count_snapshots(slow) <= 2);
        cluster_deinit(&cluster);
}

static void test_damaged_snapshot_is_not_sent_for_ever(void **state) {
        _cleanup_string_list_ StringList names = {0};
        Cluster cluster;
        Member *leader, *slow;
        size_t length;

        (void)state;
        cluster_init(&cluster, 3, 50, 10);
        cluster_pass(&cluster, 4 * USEC_PER_SEC);
        leader = cluster_leader(&cluster);
        slow = &cluster.members[leader->id % 3];
        member_stop(slow, true);
        for (int i = 0; i < 120; i++)
                assert_int_equal(cluster_set(&cluster, leader, "/1/a", "x").r, 0);
        cluster_pass(&cluster, USEC_PER_SEC);
        assert_int_equal(leader->disk->ops->list(leader->disk, &names), 0);
        for (size_t i = 0; i < names.length; i++)
                if (str_starts_with(names.items[i], "snapshot-"))
                        fake_disk_contents(leader->disk, names.items[i], &length)[40] ^= 1;
        member_start(slow);
        cluster_pass(&cluster, 10 * USEC_PER_SEC);
        assert_true(replica_counts(slow->replica).snapshots_received > 0);
        assert_int_equal(replica_counts(slow->replica).applied_index, replica_counts(leader->replica).applied_index);
        cluster_deinit(&cluster);
}

/* A downgrade: the program must neither take it for a damaged one and start from the one before, nor delete it. */
static void test_snapshot_of_a_later_version_is_refused_and_kept(void **state) {
        _cleanup_string_list_ StringList names = {0}, left = {0};
        Replica *replica;
        Cluster cluster;
        Member *member;
        Error error = ERROR_NONE;
        ReplicaConfig config;
        size_t length;

        (void)state;
        cluster_init(&cluster, 1, 20, 5);
        cluster_pass(&cluster, 4 * USEC_PER_SEC);
        member = &cluster.members[0];
        for (int i = 0; i < 100; i++)
                assert_int_equal(cluster_set(&cluster, member, "/1/a", "x").r, 0);
        member_stop(member, false);
        assert_int_equal(member->disk->ops->list(member->disk, &names), 0);
        for (size_t i = 0; i < names.length; i++)
                if (str_starts_with(names.items[i], "snapshot-"))
                        fake_disk_contents(member->disk, names.items[i], &length)[7]++;
        config = member_config(member);
        assert_int_equal(replica_open(&config, member->disk, &member_ops, member, &replica, &error), -ENOTSUP);
        assert_non_null(strstr(error.text, "later version"));
        assert_int_equal(member->disk->ops->list(member->disk, &left), 0);
        assert_int_equal(left.length, names.length);
        cluster_deinit(&cluster);
}

static void test_full_disk_is_not_tried_without_pause(void **state) {
        char value[8192];
        Cluster cluster;
        Member *member;
        uint64_t before;

        (void)state;
        memset(value, 'x', sizeof(value) - 1);
        value[sizeof(value) - 1] = '\0';
        cluster_init(&cluster, 1, 10, 5);
        member = &cluster.members[0];
        cluster_pass(&cluster, 3 * USEC_PER_SEC);
        for (int i = 0; i < 4; i++)
                assert_int_equal(cluster_set(&cluster, member, "/1/a", value).r, 0);
        fake_disk_faults(member->disk)->capacity = disk_bytes(member->disk);
        for (int i = 0; i < 10; i++) /* more than half of a segment is full, and a snapshot is due */
                assert_int_equal(cluster_set(&cluster, member, "/1/b", "x").r, 0);
        before = fake_disk_counts(member->disk)->full;
        cluster_pass(&cluster, 10 * USEC_PER_SEC);
        assert_in_range(fake_disk_counts(member->disk)->full - before, 2, 30);
        assert_int_equal(count_files(member, "unfinished-"), 0); /* the log needs the room */
        fake_disk_faults(member->disk)->capacity = 0;
        cluster_pass(&cluster, 3 * USEC_PER_SEC);
        assert_true(replica_counts(member->replica).snapshots_made > 0);
        cluster_deinit(&cluster);
}

static void test_quorum_read_on_every_member(void **state) {
        Cluster cluster;

        (void)state;
        cluster_init(&cluster, 3, 0, 0);
        cluster_pass(&cluster, 4 * USEC_PER_SEC);
        assert_int_equal(cluster_set(&cluster, cluster_leader(&cluster), "/1/a", "1").r, 0);
        for (size_t i = 0; i < 3; i++) {
                Answer first = {0}, second = {0};

                assert_int_equal(replica_read(cluster.members[i].replica, 0, on_answer, &first), 0);
                (void)replica_run(cluster.members[i].replica);
                assert_int_equal(replica_read(cluster.members[i].replica, 0, on_answer, &second), 0);
                cluster_settle(&cluster);
                assert_true(first.given && first.r == 0);
                assert_true(second.given && second.r == 0);
                assert_value(&cluster.members[i], "/1/a", "1");
        }
        cluster_deinit(&cluster);
}

static void test_requests_without_quorum_time_out(void **state) {
        Command command = {.kind = COMMAND_SET, .path = {"/1/a", 4}, .value = {"x", 1}};
        Cluster cluster;
        Answer write = {0}, read = {0};

        (void)state;
        cluster_init(&cluster, 3, 0, 0);
        cluster_pass(&cluster, 4 * USEC_PER_SEC);
        member_stop(&cluster.members[1], false);
        member_stop(&cluster.members[2], false);
        assert_int_equal(replica_propose(cluster.members[0].replica, &command, on_answer, &write), 0);
        assert_int_equal(replica_read(cluster.members[0].replica, 0, on_answer, &read), 0);
        cluster_pass(&cluster, 8 * USEC_PER_SEC);
        assert_true(write.given && read.given);
        assert_int_equal(write.r, -ETIMEDOUT);
        assert_int_equal(read.r, -ETIMEDOUT);
        cluster_deinit(&cluster);
}

static void test_keys_expire_on_all_members_alike(void **state) {
        Command command = {.kind = COMMAND_SET, .path = {"/1/t", 4}, .value = {"x", 1}, .has_expiry = true};
        Cluster cluster;
        Answer answer = {0};

        (void)state;
        cluster_init(&cluster, 3, 0, 0);
        cluster_pass(&cluster, 4 * USEC_PER_SEC);
        command.time = replica_time(cluster.members[1].replica);
        command.expiry = command.time + 2 * (WallUsec)USEC_PER_SEC;
        assert_int_equal(replica_propose(cluster.members[1].replica, &command, on_answer, &answer), 0);
        cluster_pass(&cluster, USEC_PER_SEC);
        assert_true(answer.given);
        assert_value(&cluster.members[2], "/1/t", "x");
        cluster_pass(&cluster, 2 * USEC_PER_SEC);
        for (size_t i = 0; i < 3; i++) {
                const Node *node;

                assert_int_equal(tree_find(replica_tree(cluster.members[i].replica), slice_from("/1/t"), &node, NULL),
                                 TREE_KEY_NOT_FOUND);
        }
        assert_equal_trees(&cluster);
        cluster_deinit(&cluster);
}

/* A day of a small fleet at full speed: its machines say every few seconds that they are there. */
static void test_renewals_do_not_fill_the_disk(void **state) {
        static const char value[] = "{\"ID\":\"aaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaa\",\"PublicIP\":\"10.0.0.1\",\"Metadata\":{},\"Version\":\"1.0.0\"}";
        Cluster cluster;

        (void)state;
        cluster_init(&cluster, 1, 0, 0);
        cluster.segment_size = 0; /* as in a server */
        member_stop(&cluster.members[0], false);
        member_start(&cluster.members[0]);
        cluster_pass(&cluster, 4 * USEC_PER_SEC);
        for (int i = 0; i < 40000; i++) {
                WallUsec now = replica_time(cluster.members[0].replica);
                Command command = {.kind = COMMAND_SET, .time = now, .path = slice_from("/1/_coreos.com/fleet/machines/a/object"),
                                   .value = slice_from(value), .has_expiry = true, .expiry = now + 30 * (WallUsec)USEC_PER_SEC};
                Answer answer = {0};

                assert_int_equal(replica_propose(cluster.members[0].replica, &command, on_answer, &answer), 0);
                cluster_settle(&cluster);
                if (i % 1000 == 0)
                        cluster_pass(&cluster, USEC_PER_SEC / 4);
        }
        assert_true(disk_bytes(cluster.members[0].disk) < 5000000);
        cluster_deinit(&cluster);
}

/* One write in two seconds is what three machines with the default agent_ttl renew. */
static void test_few_writes_take_no_more_memory_after_hours(void **state) {
        const RaftEntries *entries;
        size_t most = 0;
        Cluster cluster;

        (void)state;
        cluster_init(&cluster, 1, 0, 0);
        cluster_pass(&cluster, 4 * USEC_PER_SEC);
        entries = &cluster.members[0].replica->storage.entries;
        for (int i = 0; i < 3 * 1800; i++) {
                assert_int_equal(cluster_set(&cluster, &cluster.members[0], "/1/key", "value").r, 0);
                cluster_pass(&cluster, 2 * USEC_PER_SEC);
                if (i < 1800)
                        most = max_of(most, entries->length);
                assert_true(entries->length <= most);
        }
        cluster_deinit(&cluster);
}

/* ---- members ---- */

static Answer cluster_change(Cluster *cluster, Member *at, ReplicaChangeKind kind, uint64_t id) {
        _cleanup_free_ char *attributes = str_printf("{\"peerURLs\":[\"http://10.0.1.%u:2380\"]}", (unsigned)id);
        ReplicaChange change = {kind, id, attributes};
        Answer answer = {0};

        assert_int_equal(replica_change_members(at->replica, &change, on_answer, &answer), 0);
        for (int i = 0; i < 100 && !answer.given; i++) {
                cluster_settle(cluster);
                cluster_pass(cluster, TICK);
        }
        assert_true(answer.given);
        return answer;
}

/* The next member: on an empty disk, knowing nothing but its id. */
static Member *cluster_join(Cluster *cluster) {
        Member *member = &cluster->members[cluster->count];
        ReplicaConfig config;

        *member = (Member){.cluster = cluster, .id = ++cluster->count};
        list_init(&member->jobs);
        member->disk = disk_new(member->id);
        config = member_config(member);
        assert_int_equal(replica_join(member->disk, &config, NULL), 0);
        assert_int_equal(replica_join(member->disk, &config, NULL), -EEXIST);
        member_start(member);
        return member;
}

static const RaftConfState *configuration(const Member *member) {
        return raft_configuration(replica_raft(member->replica));
}

static uint64_t named_leader(const Member *member) {
        return raft_basic_status(replica_raft(member->replica)).soft_state.leader;
}

/* Commands take a named leader for a majority, and wait for quorum reads. */
static void test_a_learner_names_no_leader_without_a_majority(void **state) {
        Cluster cluster;
        Member *voter, *learner;

        (void)state;
        cluster_init(&cluster, 1, 0, 0);
        cluster.odd_voters = true;
        voter = &cluster.members[0];
        member_stop(voter, true);
        member_start(voter);
        cluster_pass(&cluster, 3 * USEC_PER_SEC);
        assert_int_equal(cluster_change(&cluster, voter, REPLICA_CHANGE_ADD, 2).code, 0);
        learner = cluster_join(&cluster);
        cluster_pass(&cluster, 10 * USEC_PER_SEC);
        assert_true(raft_ids_contain(&configuration(learner)->learners, learner->id));
        assert_int_equal(named_leader(learner), voter->id);

        member_stop(voter, true);
        cluster_pass(&cluster, 3 * USEC_PER_SEC);
        assert_int_equal(named_leader(learner), RAFT_ID_NONE);

        member_start(voter);
        cluster_pass(&cluster, 3 * USEC_PER_SEC);
        assert_int_equal(named_leader(learner), voter->id);
        assert_int_equal(cluster_set(&cluster, learner, "/1/a", "x").r, 0);
        cluster_deinit(&cluster);
}

static void test_cluster_grows_from_one_to_five_by_learners_that_catch_up(void **state) {
        Cluster cluster;
        Member *first;

        (void)state;
        cluster_init(&cluster, 1, 0, 0);
        cluster_pass(&cluster, 3 * USEC_PER_SEC);
        first = &cluster.members[0];
        for (uint64_t id = 2; id <= MEMBERS_MAX; id++) {
                assert_int_equal(cluster_change(&cluster, first, REPLICA_CHANGE_ADD, id).code, 0);
                assert_true(raft_ids_contain(&configuration(first)->learners, id));
                /* it has not been started, and costs nothing: writes go on */
                cluster_pass(&cluster, 3 * USEC_PER_SEC);
                assert_true(raft_ids_contain(&configuration(first)->learners, id));
                assert_int_equal(cluster_set(&cluster, first, "/1/a", "x").r, 0);
                (void)cluster_join(&cluster);
                cluster_pass(&cluster, 3 * USEC_PER_SEC);
                assert_true(raft_ids_contain(&configuration(first)->voters, id));
                assert_int_equal(configuration(first)->learners.length, 0);
        }
        assert_int_equal(configuration(first)->voters.length, 5);
        assert_equal_trees(&cluster);
        /* what was learnt is kept */
        member_stop(&cluster.members[4], true);
        member_start(&cluster.members[4]);
        assert_int_equal(cluster_set(&cluster, &cluster.members[4], "/1/a", "y").r, 0);
        cluster_pass(&cluster, USEC_PER_SEC);
        assert_equal_trees(&cluster);
        cluster_deinit(&cluster);
}

static void test_new_member_gets_a_snapshot_that_was_made_after_it_was_added(void **state) {
        Cluster cluster;
        Member *late;

        (void)state;
        cluster_init(&cluster, 1, 50, 5);
        cluster_pass(&cluster, 3 * USEC_PER_SEC);
        for (int i = 0; i < 120; i++)
                assert_int_equal(cluster_set(&cluster, &cluster.members[0], "/1/a", "x").r, 0);
        assert_true(replica_counts(cluster.members[0].replica).snapshots_made > 0);
        assert_int_equal(cluster_change(&cluster, &cluster.members[0], REPLICA_CHANGE_ADD, 2).code, 0);
        late = cluster_join(&cluster);
        cluster_pass(&cluster, 5 * USEC_PER_SEC);
        assert_true(replica_counts(late->replica).snapshots_received > 0);
        assert_true(raft_ids_contain(&configuration(late)->voters, 2));
        assert_equal_trees(&cluster);
        cluster_deinit(&cluster);
}

static void add_and_start(Cluster *cluster, uint64_t id) {
        assert_int_equal(cluster_change(cluster, &cluster->members[0], REPLICA_CHANGE_ADD, id).code, 0);
        (void)cluster_join(cluster);
        cluster_pass(cluster, 3 * USEC_PER_SEC);
}

static void test_with_odd_voters_a_second_member_keeps_a_copy_until_the_third_comes(void **state) {
        static const size_t voters[] = {0, 1, 1, 3, 3, 5}; /* by the number of members */
        Cluster cluster;
        Member *first;

        (void)state;
        cluster_init(&cluster, 1, 0, 0);
        cluster.odd_voters = true;
        first = &cluster.members[0];
        member_stop(first, true);
        member_start(first);
        cluster_pass(&cluster, 3 * USEC_PER_SEC);
        for (uint64_t id = 2; id <= 4; id++) {
                add_and_start(&cluster, id);
                assert_int_equal(configuration(first)->voters.length, voters[id]);
                assert_int_equal(cluster_set(&cluster, first, "/1/a", "x").r, 0);
                assert_equal_trees(&cluster);
                if (id > 2)
                        continue;
                member_stop(&cluster.members[1], true); /* the copy: writes go on without it */
                assert_int_equal(cluster_set(&cluster, first, "/1/a", "y").r, 0);
                member_start(&cluster.members[1]);
        }
        /* the copy takes the place of a voter that goes */
        assert_int_equal(cluster_change(&cluster, first, REPLICA_CHANGE_REMOVE, 2).code, 0);
        cluster_pass(&cluster, 3 * USEC_PER_SEC);
        assert_int_equal(configuration(first)->voters.length, 3);
        assert_int_equal(configuration(first)->learners.length, 0);
        cluster_deinit(&cluster);
}

static void remove_and_wait(Cluster *cluster, Member *at, uint64_t id) {
        assert_int_equal(cluster_change(cluster, at, REPLICA_CHANGE_REMOVE, id).code, 0);
        if (cluster->members[id - 1].replica)
                member_stop(&cluster->members[id - 1], true);
        cluster_pass(cluster, 15 * USEC_PER_SEC);
}

static void test_of_two_that_remain_one_keeps_a_copy_and_takes_over_when_the_other_leaves(void **state) {
        Cluster cluster;
        Member *first, *second;

        (void)state;
        cluster_init(&cluster, 3, 0, 0);
        cluster.odd_voters = true;
        for (size_t i = 0; i < 3; i++) {
                member_stop(&cluster.members[i], true);
                member_start(&cluster.members[i]);
        }
        cluster_pass(&cluster, 4 * USEC_PER_SEC);
        first = &cluster.members[0];
        second = &cluster.members[1];
        remove_and_wait(&cluster, first, 3);
        assert_int_equal(configuration(first)->voters.length, 2); /* a member might be of a version that knows no way back */
        assert_int_equal(cluster_set(&cluster, first, REPLICA_LEVEL_KEY, "2").r, 0);
        cluster_pass(&cluster, 15 * USEC_PER_SEC);
        assert_int_equal(configuration(first)->voters.length, 1);
        assert_int_equal(configuration(second)->learners.length, 1);
        if (configuration(first)->voters.items[0] != first->id) {
                first = second;
                second = &cluster.members[0];
        }
        member_stop(second, true);
        assert_int_equal(cluster_set(&cluster, first, "/1/a", "x").r, 0);
        member_start(second);
        cluster_pass(&cluster, 3 * USEC_PER_SEC);
        remove_and_wait(&cluster, second, first->id);
        assert_int_equal(configuration(second)->voters.items[0], second->id);
        assert_int_equal(cluster_set(&cluster, second, "/1/a", "y").r, 0);
        cluster_deinit(&cluster);
}

static void test_changes_that_make_no_sense_are_refused_by_all_alike(void **state) {
        Cluster cluster;
        Member *at;

        (void)state;
        cluster_init(&cluster, 3, 0, 0);
        cluster_pass(&cluster, 4 * USEC_PER_SEC);
        at = &cluster.members[1];
        assert_int_equal(cluster_change(&cluster, at, REPLICA_CHANGE_ADD, 1).code, STORE_MEMBER_EXISTS);
        assert_int_equal(cluster_change(&cluster, at, REPLICA_CHANGE_UPDATE, 1).code, 0);
        assert_int_equal(cluster_change(&cluster, at, REPLICA_CHANGE_UPDATE, 9).code, STORE_MEMBER_UNKNOWN);
        assert_int_equal(cluster_change(&cluster, at, REPLICA_CHANGE_REMOVE, 9).code, STORE_MEMBER_UNKNOWN);
        assert_int_equal(cluster_change(&cluster, at, REPLICA_CHANGE_ADD, 4).code, 0);
        assert_int_equal(cluster_change(&cluster, at, REPLICA_CHANGE_REMOVE, 4).code, 0);
        assert_int_equal(cluster_change(&cluster, at, REPLICA_CHANGE_REMOVE, 4).code, STORE_MEMBER_GONE);
        assert_int_equal(cluster_change(&cluster, at, REPLICA_CHANGE_ADD, 4).code, STORE_MEMBER_GONE);
        {
                ReplicaChange change = {REPLICA_CHANGE_ADD, 5, "{\"peerURLs\":[\"http://10.0.1.1:2380\"]}"};
                Answer answer = {0};

                assert_int_equal(replica_change_members(at->replica, &change, on_answer, &answer), 0);
                cluster_pass(&cluster, USEC_PER_SEC);
                assert_true(answer.given);
                assert_int_equal(answer.code, STORE_MEMBER_URL_EXISTS);
        }
        assert_equal_trees(&cluster);
        cluster_deinit(&cluster);
}

static void test_last_voter_stays(void **state) {
        Cluster cluster;

        (void)state;
        cluster_init(&cluster, 1, 0, 0);
        cluster_pass(&cluster, 3 * USEC_PER_SEC);
        assert_int_equal(cluster_change(&cluster, &cluster.members[0], REPLICA_CHANGE_REMOVE, 1).code, STORE_MEMBER_CHANGE_REFUSED);
        assert_int_equal(cluster_set(&cluster, &cluster.members[0], "/1/a", "x").r, 0);
        cluster_deinit(&cluster);
}

/* Ends just after a quorum check, before any member has answered the leader again. */
static void pass_to_quorum_check(Cluster *cluster, Member *leader) {
        for (int ticks = 0; ticks < 100; ticks++) {
                RaftStatus status;
                size_t active = 0;

                cluster_settle(cluster);
                cluster->now += TICK;
                replica_tick(leader->replica, cluster->now, member_wall(leader));
                raft_status(replica_raft(leader->replica), &status);
                for (size_t i = 0; i < status.length; i++)
                        active += status.peers[i].active;
                if (active == 1)
                        return;
        }
        fail();
}

static void test_only_voter_can_leave_just_after_a_quorum_check_unless_the_copy_is_dead(void **state) {
        Cluster cluster;
        Member *first = &cluster.members[0], *second = &cluster.members[1];

        (void)state;
        cluster_init(&cluster, 1, 0, 0);
        cluster.odd_voters = true;
        member_stop(first, true);
        member_start(first);
        cluster_pass(&cluster, 3 * USEC_PER_SEC);
        add_and_start(&cluster, 2);
        member_stop(second, true);
        cluster_pass(&cluster, USEC_PER_SEC);
        assert_int_equal(cluster_change(&cluster, first, REPLICA_CHANGE_REMOVE, 1).code, STORE_MEMBER_CHANGE_REFUSED);
        member_start(second);
        cluster_pass(&cluster, 3 * USEC_PER_SEC);

        pass_to_quorum_check(&cluster, first);
        remove_and_wait(&cluster, first, 1);
        assert_int_equal(cluster_set(&cluster, second, "/1/a", "x").r, 0);
        cluster_deinit(&cluster);
}

static void test_leader_hands_over_to_a_live_member_just_after_a_quorum_check(void **state) {
        (void)state;
        for (size_t dead = 0; dead < 2; dead++) {
                Cluster cluster;
                Member *leader;

                cluster_init(&cluster, 3, 0, 0);
                cluster_pass(&cluster, 4 * USEC_PER_SEC);
                leader = cluster_leader(&cluster);
                member_stop(&cluster.members[(leader->id + dead) % 3], true);
                cluster_pass(&cluster, 3 * USEC_PER_SEC);
                pass_to_quorum_check(&cluster, leader);
                assert_true(replica_hand_over(leader->replica));
                cluster_settle(&cluster);
                assert_ptr_equal(cluster_leader(&cluster), &cluster.members[(leader->id + 1 - dead) % 3]);
                cluster_deinit(&cluster);
        }
}

/* Changes that come at once are carried out one after the other. */
static void test_changes_wait_for_each_other(void **state) {
        Cluster cluster;
        Answer answers[4] = {0};

        (void)state;
        cluster_init(&cluster, 3, 0, 0);
        cluster_pass(&cluster, 4 * USEC_PER_SEC);
        for (size_t i = 0; i < ARRAY_SIZE(answers); i++) {
                _cleanup_free_ char *attributes = str_printf("{\"peerURLs\":[\"http://10.0.2.%zu:2380\"]}", i);
                ReplicaChange change = {REPLICA_CHANGE_ADD, 11 + i, attributes};

                assert_int_equal(replica_change_members(cluster.members[i % 3].replica, &change, on_answer, &answers[i]), 0);
        }
        cluster_pass(&cluster, USEC_PER_SEC);
        for (size_t i = 0; i < ARRAY_SIZE(answers); i++) {
                assert_true(answers[i].given);
                assert_int_equal(answers[i].r, 0);
                assert_int_equal(answers[i].code, 0);
        }
        assert_int_equal(configuration(&cluster.members[0])->learners.length, 4);
        assert_equal_trees(&cluster);
        cluster_deinit(&cluster);
}

/* It leaves when a majority of the others says so, and cannot come back. */
static void test_removed_leader_hands_over_and_leaves(void **state) {
        Cluster cluster;
        Member *leader, *other;
        uint64_t term;

        (void)state;
        cluster_init(&cluster, 3, 0, 0);
        cluster_pass(&cluster, 4 * USEC_PER_SEC);
        leader = cluster_leader(&cluster);
        term = raft_basic_status(replica_raft(leader->replica)).hard_state.term;
        assert_int_equal(cluster_change(&cluster, leader, REPLICA_CHANGE_REMOVE, leader->id).code, 0);
        cluster_pass(&cluster, TICK);
        other = cluster_leader(&cluster);
        assert_ptr_not_equal(other, leader);
        assert_int_equal(raft_basic_status(replica_raft(other->replica)).hard_state.term, term + 1);
        assert_true(replica_is_removed(other->replica, leader->id));
        assert_false(replica_may_leave(leader->replica));
        for (size_t i = 0; i < 3; i++)
                if (&cluster.members[i] != leader)
                        replica_hear_removed(leader->replica, cluster.members[i].id);
        assert_true(replica_may_leave(leader->replica));
        assert_false(replica_may_leave(other->replica));
        member_stop(leader, true);
        assert_int_equal(cluster_set(&cluster, other, "/1/a", "x").r, 0);
        member_start(leader);
        cluster_pass(&cluster, 20 * USEC_PER_SEC);
        assert_ptr_not_equal(cluster_leader(&cluster), leader);
        assert_true(replica_may_leave(leader->replica));
        cluster_deinit(&cluster);
}

/* With two the one that stays may need the other's vote, until it has the removal on its disk and says so. */
static void test_one_of_two_leaves_only_when_the_other_knows(void **state) {
        Cluster cluster;
        Member *leader, *other;

        (void)state;
        cluster_init(&cluster, 2, 0, 0);
        cluster_pass(&cluster, 4 * USEC_PER_SEC);
        leader = cluster_leader(&cluster);
        other = &cluster.members[leader->id == 1 ? 1 : 0];
        assert_int_equal(cluster_change(&cluster, leader, REPLICA_CHANGE_REMOVE, other->id).code, 0);
        cluster_pass(&cluster, 30 * USEC_PER_SEC);
        assert_false(replica_may_leave(other->replica));
        assert_true(replica_is_removed(leader->replica, other->id));
        member_stop(other, true);
        /* after a crash the one that stays still knows */
        member_stop(leader, true);
        member_start(leader);
        cluster_pass(&cluster, 4 * USEC_PER_SEC);
        assert_int_equal(cluster_set(&cluster, leader, "/1/a", "x").r, 0);
        cluster_deinit(&cluster);
}

static void test_survivor_goes_on_alone_with_all_that_its_log_holds(void **state) {
        Cluster cluster;
        Member *member;
        ReplicaConfig config;
        Error error = ERROR_NONE;

        (void)state;
        cluster_init(&cluster, 3, 20, 5);
        cluster_pass(&cluster, 4 * USEC_PER_SEC);
        for (int i = 0; i < 50; i++)
                assert_int_equal(cluster_set(&cluster, cluster_leader(&cluster), "/1/a", "x").r, 0);
        assert_int_equal(cluster_set(&cluster, cluster_leader(&cluster), "/1/a", "last").r, 0);
        member = &cluster.members[2];
        for (size_t i = 0; i < 3; i++)
                member_stop(&cluster.members[i], true);
        config = member_config(member);
        assert_int_equal(replica_force_new_cluster(&config, member->disk, &error), 0);
        member_start(member);
        cluster_pass(&cluster, 4 * USEC_PER_SEC);
        assert_value(member, "/1/a", "last");
        assert_int_equal(configuration(member)->voters.length, 1);
        assert_true(replica_is_removed(member->replica, 1));
        assert_int_equal(cluster_set(&cluster, member, "/1/a", "new").r, 0);
        cluster_deinit(&cluster);
}

static Node *find_node(Member *member, const char *path) {
        const Node *node = NULL;

        assert_int_equal(tree_find(replica_tree(member->replica), slice_from(path), &node, NULL), 0);
        return (Node *)(uintptr_t)node;
}

static void test_backup_is_another_cluster_with_the_same_keys(void **state) {
        Command lives = {.kind = COMMAND_SET, .path = {"/1/ttl", 6}, .value = {"x", 1}, .has_expiry = true, .expiry = TREE_EXPIRY_MIN * 2};
        Cluster cluster;
        Member *member, copied;
        ReplicaConfig config;
        ReplicaBackup done;
        Error error = ERROR_NONE;
        Answer answer = {0};
        Random random;
        uint64_t created, modified;
        WallUsec expiry;

        (void)state;
        cluster_init(&cluster, 3, 20, 5);
        cluster_pass(&cluster, 4 * USEC_PER_SEC);
        member = cluster_leader(&cluster);
        for (int i = 0; i < 50; i++)
                assert_int_equal(cluster_set(&cluster, member, "/1/a", "x").r, 0);
        assert_int_equal(replica_propose(member->replica, &lives, on_answer, &answer), 0);
        cluster_pass(&cluster, USEC_PER_SEC);
        assert_true(answer.given && answer.r == 0);
        created = find_node(member, "/1/a")->created;
        modified = find_node(member, "/1/a")->modified;
        expiry = find_node(member, "/1/ttl")->expiry->at;
        for (size_t i = 0; i < 3; i++)
                member_stop(&cluster.members[i], false);

        random_seed(&random, 5);
        copied = (Member){.cluster = &cluster, .id = 99, .disk = fake_disk_new(&random)};
        list_init(&copied.jobs);
        config = member_config(&copied);
        config.cluster = 7; /* what member_start() says */
        assert_int_equal(replica_backup(&config, member->disk, copied.disk, &done, &error), 0);
        assert_int_equal(done.keys, 2);
        assert_int_equal(replica_backup(&config, member->disk, copied.disk, &done, &error), -EEXIST);

        assert_int_equal(replica_force_new_cluster(&config, copied.disk, &error), 0);
        member_start(&copied);
        assert_int_equal(find_node(&copied, "/1/a")->created, created);
        assert_int_equal(find_node(&copied, "/1/a")->modified, modified);
        assert_true(find_node(&copied, "/1/ttl")->expiry->at == expiry);
        assert_int_equal(configuration(&copied)->voters.length, 1);
        assert_true(raft_ids_contain(&configuration(&copied)->voters, 99));
        assert_non_null(find_node(&copied, "/0/members/63/raftAttributes"));
        assert_false(replica_is_removed(copied.replica, 1));
        member_stop(&copied, false);
        fake_disk_free(copied.disk);
        cluster_deinit(&cluster);
}

static void test_backup_of_a_damaged_log_is_refused_and_leaves_nothing(void **state) {
        _cleanup_string_list_ StringList names = {0}, left = {0};
        Cluster cluster;
        Member *member;
        ReplicaConfig config;
        ReplicaBackup done;
        Error error = ERROR_NONE;
        Disk *copy;
        Random random;
        size_t length;

        (void)state;
        cluster_init(&cluster, 1, 0, 0);
        cluster_pass(&cluster, 4 * USEC_PER_SEC);
        member = &cluster.members[0];
        for (int i = 0; i < 5; i++)
                assert_int_equal(cluster_set(&cluster, member, "/1/a", "x").r, 0);
        member_stop(member, false);
        assert_int_equal(member->disk->ops->list(member->disk, &names), 0);
        string_list_sort(&names);
        for (size_t i = 0; i < names.length; i++)
                if (str_starts_with(names.items[i], "log-")) {
                        fake_disk_contents(member->disk, names.items[i], &length)[40] ^= 1;
                        break;
                }
        random_seed(&random, 5);
        copy = fake_disk_new(&random);
        config = member_config(member);
        assert_int_equal(replica_backup(&config, member->disk, copy, &done, &error), -EBADMSG);
        assert_non_null(strstr(error.text, "damaged"));
        assert_int_equal(copy->ops->list(copy, &left), 0);
        assert_int_equal(left.length, 0);
        fake_disk_free(copy);
        cluster_deinit(&cluster);
}

/* While leadership moves nobody can take a write: it waits instead of being dropped. */
static void test_writes_survive_a_handover(void **state) {
        Command command = {.kind = COMMAND_SET, .path = {"/1/a", 4}, .value = {"x", 1}};
        Cluster cluster;
        Member *leader;
        Answer answers[3] = {0};
        Usec begun;

        (void)state;
        cluster_init(&cluster, 3, 0, 0);
        cluster_pass(&cluster, 4 * USEC_PER_SEC);
        leader = cluster_leader(&cluster);
        assert_true(replica_hand_over(leader->replica));
        for (size_t i = 0; i < 3; i++) {
                assert_int_equal(replica_propose(cluster.members[i].replica, &command, on_answer, &answers[i]), 0);
                (void)replica_run(cluster.members[i].replica);
        }
        begun = cluster.now;
        while (!(answers[0].given && answers[1].given && answers[2].given) && cluster.now - begun < 10 * USEC_PER_SEC)
                cluster_pass(&cluster, TICK / 2);
        assert_true(cluster.now - begun <= 2 * TICK);
        assert_ptr_not_equal(cluster_leader(&cluster), leader);
        for (size_t i = 0; i < 3; i++)
                assert_int_equal(answers[i].r, 0);
        cluster_deinit(&cluster);
}

static void test_leader_whose_disk_hangs_hands_over(void **state) {
        Cluster cluster;
        Member *leader;

        (void)state;
        cluster_init(&cluster, 3, 0, 0);
        cluster_pass(&cluster, 5 * USEC_PER_SEC);
        leader = cluster_leader(&cluster);
        leader->hangs = true;
        assert_int_equal(cluster_set(&cluster, &cluster.members[leader->id % 3], "/a", "1").r, 0);
        cluster_pass(&cluster, USEC_PER_SEC);
        assert_ptr_equal(cluster_leader(&cluster), leader);
        cluster_pass(&cluster, 2 * USEC_PER_SEC);
        assert_non_null(cluster_leader(&cluster));
        assert_ptr_not_equal(cluster_leader(&cluster), leader);
        leader->hangs = false;
        cluster_pass(&cluster, USEC_PER_SEC);
        assert_equal_trees(&cluster);
        cluster_deinit(&cluster);
}

static void test_lead_stays_while_all_disks_hang(void **state) {
        const Command command = {.kind = COMMAND_SET, .path = slice_from("/a"), .value = slice_from("1")};
        Answer answer = {0};
        Cluster cluster;
        Member *leader;

        (void)state;
        cluster_init(&cluster, 3, 0, 0);
        cluster_pass(&cluster, 5 * USEC_PER_SEC);
        leader = cluster_leader(&cluster);
        for (size_t i = 0; i < 3; i++)
                cluster.members[i].hangs = true;
        assert_int_equal(replica_propose(leader->replica, &command, on_answer, &answer), 0);
        cluster_pass(&cluster, 20 * USEC_PER_SEC);
        for (size_t i = 0; i < 3; i++)
                cluster.members[i].hangs = false;
        cluster_pass(&cluster, 5 * USEC_PER_SEC);
        assert_int_equal(replica_counts(leader->replica).outruns, 0);
        assert_ptr_equal(cluster_leader(&cluster), leader);
        cluster_deinit(&cluster);
}

int main(void) {
        const struct CMUnitTest tests[] = {
                cmocka_unit_test(test_one_member_writes_and_restarts),
                cmocka_unit_test(test_write_that_an_answer_brings_does_not_wait_for_the_clock),
                cmocka_unit_test(test_refused_writes_leave_nothing_behind),
                cmocka_unit_test(test_followers_forward_and_read_their_writes),
                cmocka_unit_test(test_dead_leader_is_replaced),
                cmocka_unit_test(test_lagging_member_gets_a_snapshot),
                cmocka_unit_test(test_snapshot_that_broke_off_halfway_is_taken_up_again),
                cmocka_unit_test(test_snapshot_that_never_comes_whole_does_not_hold_up_ones_own),
                cmocka_unit_test(test_old_snapshots_go_where_none_is_made),
                cmocka_unit_test(test_damaged_snapshot_is_not_sent_for_ever),
                cmocka_unit_test(test_snapshot_of_a_later_version_is_refused_and_kept),
                cmocka_unit_test(test_full_disk_is_not_tried_without_pause),
                cmocka_unit_test(test_quorum_read_on_every_member),
                cmocka_unit_test(test_requests_without_quorum_time_out),
                cmocka_unit_test(test_renewals_do_not_fill_the_disk),
                cmocka_unit_test(test_few_writes_take_no_more_memory_after_hours),
                cmocka_unit_test(test_keys_expire_on_all_members_alike),
                cmocka_unit_test(test_a_learner_names_no_leader_without_a_majority),
                cmocka_unit_test(test_cluster_grows_from_one_to_five_by_learners_that_catch_up),
                cmocka_unit_test(test_of_two_that_remain_one_keeps_a_copy_and_takes_over_when_the_other_leaves),
                cmocka_unit_test(test_with_odd_voters_a_second_member_keeps_a_copy_until_the_third_comes),
                cmocka_unit_test(test_new_member_gets_a_snapshot_that_was_made_after_it_was_added),
                cmocka_unit_test(test_changes_that_make_no_sense_are_refused_by_all_alike),
                cmocka_unit_test(test_last_voter_stays),
                cmocka_unit_test(test_only_voter_can_leave_just_after_a_quorum_check_unless_the_copy_is_dead),
                cmocka_unit_test(test_leader_hands_over_to_a_live_member_just_after_a_quorum_check),
                cmocka_unit_test(test_changes_wait_for_each_other),
                cmocka_unit_test(test_removed_leader_hands_over_and_leaves),
                cmocka_unit_test(test_one_of_two_leaves_only_when_the_other_knows),
                cmocka_unit_test(test_survivor_goes_on_alone_with_all_that_its_log_holds),
                cmocka_unit_test(test_backup_is_another_cluster_with_the_same_keys),
                cmocka_unit_test(test_backup_of_a_damaged_log_is_refused_and_leaves_nothing),
                cmocka_unit_test(test_writes_survive_a_handover),
                cmocka_unit_test(test_leader_whose_disk_hangs_hands_over),
                cmocka_unit_test(test_lead_stays_while_all_disks_hang),
        };

        return cmocka_run_group_tests(tests, NULL, NULL);
}
