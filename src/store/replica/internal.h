#pragma once
/* What the files of the replica share. replica.c has the life cycle and the order of work, persist.c the disk's side,
 * apply.c the tree's, members.c what a change
 * makes of the members and change.c their way there, proposals.c proposals and reads, make-snapshot.c snapshots made here, transfer.c those sent and received. */
#include "base/list.h"
#include "base/map.h"
#include "store/raft/memory-storage.h"
#include "store/replica/cluster-time.h"
#include "store/replica/frame.h"
#include "store/replica/replica.h"
#include "store/tree/snapshot.h"

enum {
        REPLICA_TRANSFERS_MAX = RAFT_MEMBERS_MAX,
        REPLICA_PIECE = 512 << 10,          /* bytes of a snapshot in one frame */
        REPLICA_SNAPSHOTS_KEPT = 2,
        REPLICA_COMPACT_STEP = 1000,        /* entries let go of in one turn */
        REPLICA_SNAPSHOT_STEP = 1000,       /* nodes looked at in one turn */
        REPLICA_SNAPSHOT_QUEUE = 4 << 20,   /* bytes that wait for the disk; then the walk pauses */
        REPLICA_INSTALL_STEP = 256 << 10,   /* bytes fed to the tree in one turn */
        REPLICA_ENTRY_OVERHEAD = 48,        /* bytes that the log needs for an entry besides its data, about */
};

/* Housekeeping that failed (a full disk) is tried again after that long: at once it would be tried without pause. */
#define REPLICA_HOUSEKEEPING_RETRY USEC_PER_SEC

/* A log that has more than this is worth a small snapshot; but not one right after the other. */
#define REPLICA_LOG_SMALL ((uint64_t)3 << 19)
#define REPLICA_SNAPSHOT_INTERVAL USEC_PER_SEC
/* A store with few writes makes a snapshot so often, and then forgets the entries that are older than that. */
#define REPLICA_LOG_AGE (600 * USEC_PER_SEC)

/* Work that the core gave the disk: what must be safe before `responses` go out. */
typedef struct PersistWork {
        RaftEntries entries;
        RaftSnapshot *snapshot;
        RaftMessages responses;
        uint64_t commit; /* that is written along; 0: none */
} PersistWork;

typedef struct PersistWorks {
        PersistWork *items;
        size_t length, capacity;
} PersistWorks;

typedef enum RequestKind {
        REQUEST_PROPOSAL,
        REQUEST_READ,
        REQUEST_CHANGE, /* of the members */
} RequestKind;

/* What waits for the cluster: the only record of it between the API's call and the log. */
typedef struct ReplicaRequest {
        RequestKind kind;
        ListNode link; /* in the replica's list of its kind, oldest first */
        Replica *replica;
        uint64_t id;
        Usec deadline;
        size_t bytes;
        StoreDone done;
        void *userdata;
        RaftPayload *payload; /* a proposal that has not been proposed yet */
        bool removes_self;    /* of a change: this member */
        uint64_t round;       /* of a read: the one that serves it; 0: none yet */
} ReplicaRequest;

/* Bringing a received snapshot into the tree, in steps. */
typedef struct Install {
        DiskJob job;
        RaftSnapshot *snapshot; /* NULL: none under way */
        SnapshotFile *file;     /* the job's while it runs */
        Disk *disk;
        SnapshotReader *reader;
        Buffer payload;         /* read, not fed yet */
        bool running, end;
        Error error;
} Install;

/* The time from an append to its answer, one sample at a time. */
typedef struct FollowerLatency {
        ReplicaFollower figures;
        double sum_of_squares;
        uint64_t index; /* the sample is over when this is acknowledged; 0: none under way */
        Usec sent;
} FollowerLatency;

/* A learner's round: it has caught up when it reaches `target` soon enough. */
typedef struct Catching {
        uint64_t id; /* 0: free */
        uint64_t target;
        Usec begun;
} Catching;

/* What travels with a change of the members. */
typedef struct ChangeContext {
        uint64_t member, request; /* whose request it is; 0: nobody's */
        Slice attributes;
        bool later; /* its form is of a later version */
} ChangeContext;

enum { CHANGE_CONTEXT_VERSION = 1 };

/* A snapshot on its way to a member. */
typedef struct Sending {
        uint64_t to; /* 0: free */
        RaftMessage message;
        SnapshotRead read;
        bool reading;
        bool last;         /* the piece on its way ends the file */
        uint64_t offset;   /* of the piece on its way */
        Usec retry;        /* when it is sent again */
        unsigned attempts;
        Replica *replica;
        bool lost;         /* given up while a job still runs */
} Sending;

/* A snapshot that comes in. */
typedef struct Receiving {
        SnapshotWriter *writer; /* NULL: none */
        uint64_t from, index, term;
        uint64_t next;          /* offset that is wanted */
        Usec seen;              /* when a piece came last */
        DiskJob *job;
        bool busy, last;
        bool abandoned;         /* free it when the job is done */
} Receiving;

struct Replica {
        ReplicaConfig config;
        Disk *disk;
        const ReplicaOps *ops;
        void *userdata;
        Raft *raft;
        RaftMemoryStorage storage;
        RaftConfState configuration; /* as of the applied index; the core's own is ahead while a snapshot is installed */
        Log *log;
        Tree tree;
        RaftReady ready;
        Random random;
        Usec now, last_tick;
        bool ticked, stood_alone;
        RateWindow appends_sent, appends_received;
        WallUsec wall; /* counts only when the whole cluster was down: cluster-time.h */
        ClusterTime time;
        uint64_t first_term; /* as this life began */
        int failure;
        Error error;
        ReplicaRecovery recovery;
        ReplicaCounts counts;
        FollowerLatency follower_latencies[RAFT_MEMBERS_MAX];

        /* persist.c */
        PersistWorks gathering; /* the next batch */
        PersistWorks writing;   /* the batch on its way */
        DiskJob *write_job;
        DiskJob *maintenance_job;
        Usec maintenance_retry; /* not before */
        uint64_t change_index;   /* of the last change of the members in the log; a commit index that passes it is written */
        uint64_t durable_commit;
        RaftMessages local;     /* responses of the disk and the tree to the core, to be stepped */

        /* lead.c */
        Usec outrun_since; /* the others have committed what this leader's write under way has; 0: they have not */

        /* proposals.c */
        uint64_t next_request;
        List proposals; /* by deadline */
        Map proposals_by_id;
        size_t proposal_count, proposal_bytes;
        List unproposed; /* the next batch */
        List reads;
        size_t read_count;
        uint64_t next_round, round; /* the round under way; 0: none */
        uint64_t round_index;       /* what must be applied to serve it; 0: not known yet */
        Usec round_retry;
        uint64_t round_leader;  /* who was asked */
        bool sync_proposed;
        bool sync_wanted; /* also if nothing is due: it tells the others the time */
        WallUsec synced;  /* keys that were due by then go one SYNC after the other */

        /* change.c */
        List changes; /* requests */
        size_t change_count;
        List held; /* proposals that nobody can take now */
        size_t held_count, held_bytes;
        Catching catching[RAFT_MEMBERS_MAX];
        Usec surplus_since;      /* this leader sees one voter too many; 0: it does not */
        uint64_t last_removal; /* log index of the last one applied in this life; 0: none */
        bool removed;          /* this member */
        Usec removed_since;
        RaftIds removed_by;    /* who has said so */

        /* make-snapshot.c */
        bool snapshot_wanted; /* a member needs one that knows it */
        TreeSnapshot *snapshot;
        SnapshotWriter *snapshot_writer;
        SnapshotMeta snapshot_meta;
        DiskJob *snapshot_job;
        bool snapshot_walked, snapshot_last;
        Usec snapshot_retry; /* not before */
        uint64_t previous_snapshot_index;
        uint64_t bytes_since_snapshot;
        uint64_t bytes_before_snapshot; /* between the one before and the last: the log has them still */
        uint64_t snapshot_size; /* of the last one made here */
        Usec snapshot_begun;
        Usec log_begun;       /* when the last snapshot of this life was begun, or else this life */
        bool snapshot_by_age; /* the one under way, or the last */
        uint64_t compact_up_to; /* entries in memory go up to here */
        SnapshotPurge purge;
        bool purging;

        /* transfer.c */
        Install install;
        Sending sendings[REPLICA_TRANSFERS_MAX];
        Receiving receiving;
        uint64_t received_index, received_term; /* the last that came whole */
};

/* Stops for good. The first call's reason stays. */
void replica_fail(Replica *replica, int r, const char *format, ...) _printf_(3, 4);

void replica_send_message(Replica *replica, const RaftMessage *message);
void replica_send_frame(Replica *replica, uint64_t to, bool bulk, Slice frame);

/* follower-latency.c */
void follower_latency_sent(Replica *replica, const RaftMessage *message);
void follower_latency_answered(Replica *replica, const RaftMessage *message);
void follower_latency_failed(Replica *replica, uint64_t id);

/* persist.c */
int persist_add(Replica *replica, RaftMessage *message);
bool persist_run(Replica *replica);
bool persist_job_done(Replica *replica, DiskJob *job, int r);
void persist_deinit(Replica *replica, bool crash);

/* Delivers responses: to this member later in the same run, to others at once. Takes them. */
void replica_deliver(Replica *replica, RaftMessages *responses);

/* The cluster's time, as what came into the log in `term` has it. */
void replica_note_cluster_time(Replica *replica, uint64_t term, WallUsec time);

/* lead.c */
void lead_tick(Replica *replica);

/* apply.c */
int apply_message(Replica *replica, RaftMessage *message);

/* members.c */
int members_apply(Replica *replica, const RaftEntry *entry);
bool members_can_demote(const Replica *replica); /* the level in use has it */
int members_find_removed(const Replica *replica, uint64_t id); /* 1: it was removed */
int change_encode_context(uint64_t member, uint64_t request, Slice attributes, Buffer *buffer);
ChangeContext change_decode_context(Slice bytes);

/* change.c */
void changes_init(Replica *replica);
void changes_deinit(Replica *replica);
void changes_run(Replica *replica);
void changes_tick(Replica *replica);
int changes_step_proposal(Replica *replica, RaftMessage *message); /* one that came from another member; may move it */
ReplicaRequest *changes_find(Replica *replica, uint64_t id);
void removal_noticed(Replica *replica);

/* proposals.c */
ReplicaRequest *request_new(Replica *replica, RequestKind kind, StoreDone done, void *userdata);
void requests_init(Replica *replica);
void requests_deinit(Replica *replica);
void requests_propose(Replica *replica);
void requests_expire(Replica *replica);
void requests_read_state(Replica *replica, const RaftReadState *state);
void requests_serve_reads(Replica *replica);
void requests_sync(Replica *replica);
void requests_read(Replica *replica);
void requests_stamp(Replica *replica, const RaftEntries *entries); /* about to be proposed; a leader puts its time in */
bool request_read_time(const RaftEntry *entry, WallUsec *ret_time); /* false: it has none */
ReplicaRequest *requests_find(Replica *replica, uint64_t id);
void request_finish(ReplicaRequest *request, const StoreOutcome *outcome);

/* make-snapshot.c */
void compact_consider(Replica *replica);
bool compact_run(Replica *replica); /* true: there is more to do at once */
bool compact_job_done(Replica *replica, DiskJob *job, int r);
void compact_abandon(Replica *replica);
void compact_purge(Replica *replica); /* old snapshots may be in the way: one was made, received or sent */

/* transfer.c */
void transfer_send(Replica *replica, RaftMessage *message);
void transfer_tick(Replica *replica);
void transfer_receive_piece(Replica *replica, uint64_t from, const SnapshotPiece *piece);
void transfer_receive_answer(Replica *replica, uint64_t from, const SnapshotPiece *piece);
int transfer_receive_message(Replica *replica, RaftMessage *message);
bool transfer_job_done(Replica *replica, DiskJob *job, int r);
bool transfer_is_sending(const Replica *replica);
int install_begin(Replica *replica, RaftSnapshot *snapshot);
bool install_run(Replica *replica);
void snapshot_transfer_deinit(Replica *replica);

/* force.c: a replica to which nobody speaks, with all that its disk holds applied. */
enum { REPLICA_ALONE_JOBS_MAX = 16 };

typedef struct ReplicaAlone {
        Replica *replica;
        DiskJob *jobs[REPLICA_ALONE_JOBS_MAX];
        size_t count;
        bool overflow;
} ReplicaAlone;

/* Blocks. `alone` must stay where it is until replica_alone_deinit(), which is due after a failure, too. */
int replica_alone_open(const ReplicaConfig *config, Disk *disk, ReplicaAlone *alone, Error *error);
void replica_alone_deinit(ReplicaAlone *alone);
