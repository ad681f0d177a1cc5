#include "store/cluster/beginning.h"

#include <errno.h>
#include <inttypes.h>

#include "base/log.h"
#include "store/cluster/ask.h"

static int find_self(const BeginningOptions *options, const BootstrapMember **ret_self, Error *error) {
        *ret_self = bootstrap_find(options->bootstrap, options->name);
        if (*ret_self)
                return 0;
        return error_set(error, -EINVAL,
                         "--initial-cluster does not name this member, \"%s\": add %s=URL to it, or correct --name",
                         options->name, options->name);
}

/* ---- founding ---- */

static bool is_founded(const void *userdata, const ClusterView *view) {
        return view->cluster == ((const BeginningOptions *)userdata)->bootstrap->cluster;
}

/* The others can tell whether it took part; if nobody can, it must not begin anew what may hold data. */
static int refuse_used_token(const BootstrapMember *self, Error *error) {
        return error_set(error, -EEXIST,
                         "member %" PRIx64 " registered at its --discovery token before, but its data is not here, and no other member "
                         "answers that could say whether it took part: it must not found the cluster a second time. Name the right "
                         "--data-dir, or start the others. If the data is lost everywhere, use a new token",
                         self->id);
}

static int begin_new(uv_loop_t *loop, TlsContext *tls, const BeginningOptions *options, Disk *disk, ReplicaConfig *config,
                     Error *error) {
        _cleanup_cluster_view_ ClusterView view = {0};
        ReplicaMember members[RAFT_MEMBERS_MAX];
        const BootstrapMember *self;
        int r;

        r = find_self(options, &self, error);
        if (r < 0)
                return r;
        if (bootstrap_find(options->bootstrap, ""))
                return error_set(error, -EINVAL,
                                 "--initial-cluster has a URL without a name: write NAME=URL for each initial member");
        r = -EHOSTUNREACH;
        if (options->bootstrap->count > 1) {
                r = ask_members(loop, tls, options->bootstrap, self, is_founded, options, &view, NULL);
                if (r >= 0)
                        r = cluster_view_may_found(&view, self, error);
                if (r < 0 && r != -EHOSTUNREACH && r != -ENOENT)
                        return r;
        }
        if (options->bootstrap->used && r < 0)
                return refuse_used_token(self, error);
        for (size_t i = 0; i < options->bootstrap->count; i++)
                members[i] =
                        (ReplicaMember){options->bootstrap->members[i].id, options->bootstrap->members[i].attributes};
        config->id = self->id;
        config->cluster = options->bootstrap->cluster;
        return replica_bootstrap(disk, config, members, options->bootstrap->count, error);
}

/* ---- joining ---- */

static bool any(const void *userdata, const ClusterView *view) {
        (void)userdata;
        return view->count > 0;
}

static int ask_cluster(uv_loop_t *loop, TlsContext *tls, const BeginningOptions *options, const BootstrapMember *self, ClusterView *ret_view,
                       Error *error) {
        int r;

        if (options->bootstrap->count < 2)
                return error_set(error, -EINVAL,
                                 "--initial-cluster-state is existing, but --initial-cluster names no other member to "
                                 "ask: it must be "
                                 "what \"faering store member add\" printed");
        r = ask_members(loop, tls, options->bootstrap, self, any, NULL, ret_view, error);
        return r == -EHOSTUNREACH
                       ? error_prefix(error, r,
                                      "--initial-cluster-state is existing, but the running cluster cannot be queried")
                       : r;
}

static int begin_existing(uv_loop_t *loop, TlsContext *tls, const BeginningOptions *options, Disk *disk, ReplicaConfig *config,
                          ClusterView *ret_view, Error *error) {
        const ClusterViewMember *member;
        const BootstrapMember *self;
        int r;

        r = find_self(options, &self, error);
        if (r >= 0)
                r = ask_cluster(loop, tls, options, self, ret_view, error);
        if (r >= 0)
                r = cluster_view_join(ret_view, options->bootstrap, self, &member, error);
        if (r < 0)
                return r;
        config->id = member->id;
        config->cluster = ret_view->cluster;
        log_info("joining cluster %" PRIx64 " as member %" PRIx64, config->cluster, config->id);
        return replica_join(disk, config, error);
}

/* ---- with data ---- */

static int force_new_cluster(const BeginningOptions *options, Disk *disk, const ReplicaConfig *config, Error *error) {
        int r = replica_force_new_cluster(config, disk, error);

        if (r < 0)
                return error_prefix(error, r, "--force-new-cluster");
        log_warning("--force-new-cluster: this member continues as the only one of its cluster, with the data in %s; "
                    "all others were removed. Start it without this flag from now on, delete the others' data, and "
                    "add them again",
                    options->data_dir);
        return 0;
}

/* A member that was stopped before it had heard anything still has to ask. */
static bool knows_nothing(const Replica *replica) {
        const ReplicaRecovery *found = replica_recovery(replica);

        return found->snapshot_index == 0 && found->commit == 0;
}

int beginning_open(uv_loop_t *loop, const BeginningOptions *options, TlsContext *tls, Disk *disk, const ReplicaOps *ops, void *userdata,
                   Beginning *ret_beginning, Error *error) {
        ReplicaConfig config = options->config;
        Beginning beginning = {0};
        const BootstrapMember *self;
        int r;

        r = log_exists(disk);
        if (r < 0)
                return error_set_errno(error, r, "cannot read %s", options->data_dir);
        beginning.has_data = r > 0;
        if (r > 0)
                r = options->force_new_cluster ? force_new_cluster(options, disk, &config, error) : 0;
        else if (options->force_new_cluster)
                r = error_set(error, -ENOENT, "--force-new-cluster needs a member's data, but %s has none",
                              options->data_dir);
        else if (options->existing)
                r = begin_existing(loop, tls, options, disk, &config, &beginning.view, error);
        else
                r = begin_new(loop, tls, options, disk, &config, error);
        if (r >= 0)
                r = replica_open(&config, disk, ops, userdata, &beginning.replica, error);
        if (r >= 0 && beginning.has_data && knows_nothing(beginning.replica)) {
                r = find_self(options, &self, error);
                if (r >= 0)
                        r = ask_cluster(loop, tls, options, self, &beginning.view, error);
        }
        if (r < 0) {
                cluster_view_deinit(&beginning.view);
                beginning.replica = replica_free(beginning.replica, false);
                return r;
        }
        *ret_beginning = beginning;
        return 0;
}
