#include "store/cluster/membership.h"

#include <errno.h>

#include "base/json-write.h"
#include "base/random.h"

static size_t count_reached(const Membership *membership, const RaftIds *members, uint64_t except) {
        size_t reached = 0;

        for (size_t i = 0; i < members->length; i++)
                if (members->items[i] != except)
                        reached += members->items[i] == replica_id(membership->replica) ||
                                   peers_connected(membership->peers, members->items[i]);
        return reached;
}

/* A member that answers is not given up when those that remain and can be reached are no majority of what is left: the cluster
 * would stand still (etcd's --strict-reconfig-check). NULL, or the reason. */
static const char *removal_is_unsafe(const Membership *membership, uint64_t id) {
        const RaftConfState *state = raft_configuration(replica_raft(membership->replica));
        const RaftIds *voters = &state->voters;

        if (!membership->strict || !raft_ids_contain(voters, id))
                return NULL;
        if (voters->length == 1 && count_reached(membership, &state->learners, id) > 0)
                return NULL; /* the leader makes that one a voter first */
        if (voters->length == 1)
                return "etcdserver: re-configuration failed due to not enough started members: the last voting member "
                       "cannot be removed";
        if (count_reached(membership, voters, id) < (voters->length - 1) / 2 + 1)
                return "etcdserver: unhealthy cluster: too few of the members that would remain can be reached, and "
                       "the cluster would stop working; bring them back first";
        return NULL;
}

static uint64_t draw_id(const Members *members) {
        uint64_t id;

        do
                random_secret(&id, sizeof(id));
        while (id == RAFT_ID_NONE || raft_id_is_local(id) || members_find(members, id));
        return id;
}

static int format_urls(Buffer *buffer, const StringList *urls) {
        JsonWriter json = json_writer(buffer);

        json_begin_object(&json);
        json_field_strings(&json, "peerURLs", urls);
        json_end_object(&json);
        return buffer_failed(buffer);
}

static int propose(const Membership *membership, const StoreMemberChange *change, StoreDone done, void *data) {
        static const ReplicaChangeKind kinds[] = {
                [STORE_MEMBER_ADD] = REPLICA_CHANGE_ADD,
                [STORE_MEMBER_UPDATE] = REPLICA_CHANGE_UPDATE,
                [STORE_MEMBER_REMOVE] = REPLICA_CHANGE_REMOVE,
        };
        _cleanup_buffer_ Buffer attributes = BUFFER_INIT;
        ReplicaChange words = {.kind = kinds[change->kind], .id = change->id};
        int r;

        if (change->kind != STORE_MEMBER_REMOVE) {
                r = format_urls(&attributes, change->peer_urls);
                if (r < 0)
                        return r;
                words.attributes = buffer_string(&attributes);
        }
        return replica_change_members(membership->replica, &words, done, data);
}

void membership_change(const Membership *membership, StoreMemberChange *change, StoreDone done, void *data) {
        const char *unsafe = change->kind == STORE_MEMBER_REMOVE ? removal_is_unsafe(membership, change->id) : NULL;
        int r;

        if (unsafe) {
                done(data, &(StoreOutcome){.r = -EPERM, .reason = unsafe});
                return;
        }
        if (change->kind == STORE_MEMBER_ADD)
                change->id = draw_id(membership->members);
        r = propose(membership, change, done, data);
        if (r == -EINVAL && change->kind != STORE_MEMBER_ADD) /* an id that no member can have */
                r = STORE_MEMBER_UNKNOWN;
        if (r != 0)
                done(data, &(StoreOutcome){.r = r});
}
