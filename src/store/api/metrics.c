/* /metrics: Prometheus' text format, with etcd's names. */
#include <errno.h>
#include <inttypes.h>

#include "base/metrics-text.h"
#include "store/api/handlers.h"
#include "store/api/quota.h"

static void write_server(Buffer *text, const StoreStatus *status, const StoreMetrics *metrics) {
        bool leads = status->leader_id == status->member_id;

        metrics_head(text, "etcd_server_id", "gauge",
                     "Server or member ID in hexadecimal format. 1 for 'server_id' label with current ID.");
        (void)buffer_printf(text, "etcd_server_id{server_id=\"%" PRIx64 "\"} 1\n", status->member_id);
        metrics_head(text, "etcd_server_version", "gauge",
                     "Which version is running. 1 for 'server_version' label with current version.");
        (void)buffer_printf(text, "etcd_server_version{server_version=\"%s\"} 1\n", status->version);
        metrics_head(text, "etcd_cluster_version", "gauge",
                     "Which version is running. 1 for 'cluster_version' label with current cluster version");
        (void)buffer_printf(text, "etcd_cluster_version{cluster_version=\"%.3s\"} 1\n", status->cluster_version);
        metrics_figure(text, "etcd_server_has_leader", "gauge",
                       "Whether or not a leader exists. 1 is existence, 0 is not.", status->leader_id != 0);
        metrics_figure(text, "etcd_server_is_leader", "gauge",
                       "Whether or not this member is a leader. 1 if is, 0 otherwise.", leads);
        metrics_figure(text, "etcd_server_is_learner", "gauge",
                       "Whether or not this member is a learner. 1 if is, 0 otherwise.", metrics->stands_by);
        metrics_figure(text, "etcd_server_leader_changes_seen_total", "counter", "The number of leader changes seen.",
                       metrics->leader_changes);
        metrics_figure(text, "etcd_server_heartbeat_send_failures_total", "counter",
                       "The total number of messages to other members that could not be sent.",
                       metrics->heartbeats_failed);
        metrics_figure(text, "etcd_server_proposals_committed_total", "gauge",
                       "The total number of consensus proposals committed.", metrics->committed);
        metrics_figure(text, "etcd_server_proposals_applied_total", "gauge",
                       "The total number of consensus proposals applied.", metrics->applied);
        metrics_figure(text, "etcd_server_proposals_pending", "gauge",
                       "The current number of pending proposals to commit.", metrics->pending);
        metrics_figure(text, "etcd_server_proposals_failed_total", "counter",
                       "The total number of failed proposals seen.", metrics->failed);
        metrics_figure(text, "etcd_server_read_indexes_failed_total", "counter",
                       "The total number of failed read indexes seen.", metrics->reads_failed);
        metrics_figure(text, "faering_store_snapshots_sent_total", "counter",
                       "Snapshots sent to members that lagged by more than is kept.", metrics->snapshots_sent);
        metrics_figure(text, "faering_store_snapshots_received_total", "counter", "Snapshots received from a leader.",
                       metrics->snapshots_received);
}

static void write_loop(Buffer *text, const StoreMetrics *metrics) {
        if (!metrics->turns)
                return;
        metrics_head(text, "faering_store_loop_turn_seconds", "histogram",
                     "Duration of event loop iterations, during which other requests wait.");
        metrics_histogram(text, "faering_store_loop_turn_seconds", "", metrics->turns);
}

static void write_disk(Buffer *text, const StoreMetrics *metrics) {
        metrics_figure(text, "etcd_disk_wal_write_bytes_total", "gauge", "Total number of bytes written in WAL.",
                       metrics->log_bytes);
        if (!metrics->log_syncs)
                return;
        metrics_head(text, "etcd_disk_wal_fsync_duration_seconds", "histogram",
                     "The latency distributions of fsync called by WAL.");
        metrics_histogram(text, "etcd_disk_wal_fsync_duration_seconds", "", metrics->log_syncs);
        if (!metrics->snapshot_syncs)
                return;
        metrics_head(text, "etcd_snap_fsync_duration_seconds", "histogram",
                     "The latency distributions of fsync called by snap.");
        metrics_histogram(text, "etcd_snap_fsync_duration_seconds", "", metrics->snapshot_syncs);
}

typedef enum PeerFigure { PEER_ACTIVE, PEER_SENT, PEER_RECEIVED, PEER_FAILED } PeerFigure;

static void write_peer_figure(Buffer *text, const StoreMetrics *metrics, const StoreStatus *status, PeerFigure which) {
        for (size_t i = 0; i < metrics->peer_count; i++) {
                const StorePeerMetrics *peer = &metrics->peers[i];

                switch (which) {
                case PEER_ACTIVE:
                        (void)buffer_printf(
                                text, "etcd_network_active_peers{Local=\"%" PRIx64 "\",Remote=\"%" PRIx64 "\"} %d\n",
                                status->member_id, peer->id, peer->connected);
                        break;
                case PEER_SENT:
                        (void)buffer_printf(text,
                                            "etcd_network_peer_sent_bytes_total{To=\"%" PRIx64 "\"} %" PRIu64 "\n",
                                            peer->id, peer->sent_bytes);
                        break;
                case PEER_RECEIVED:
                        (void)buffer_printf(
                                text, "etcd_network_peer_received_bytes_total{From=\"%" PRIx64 "\"} %" PRIu64 "\n",
                                peer->id, peer->received_bytes);
                        break;
                case PEER_FAILED:
                        (void)buffer_printf(text,
                                            "etcd_network_peer_sent_failures_total{To=\"%" PRIx64 "\"} %" PRIu64 "\n",
                                            peer->id, peer->sent_failures);
                        break;
                }
        }
}

static void write_peers(Buffer *text, const StoreStatus *status, const StoreMetrics *metrics) {
        if (metrics->peer_count == 0)
                return;
        metrics_head(text, "etcd_network_active_peers", "gauge", "The current number of active peer connections.");
        write_peer_figure(text, metrics, status, PEER_ACTIVE);
        metrics_head(text, "faering_store_peer_is_learner", "gauge", "1 for another member that does not vote.");
        for (size_t i = 0; i < metrics->peer_count; i++)
                (void)buffer_printf(text, "faering_store_peer_is_learner{Remote=\"%" PRIx64 "\"} %d\n",
                                    metrics->peers[i].id, metrics->peers[i].stands_by);
        metrics_head(text, "etcd_network_peer_sent_bytes_total", "counter", "The total number of bytes sent to peers.");
        write_peer_figure(text, metrics, status, PEER_SENT);
        metrics_head(text, "etcd_network_peer_received_bytes_total", "counter",
                     "The total number of bytes received from peers.");
        write_peer_figure(text, metrics, status, PEER_RECEIVED);
        metrics_head(text, "etcd_network_peer_sent_failures_total", "counter",
                     "The total number of send failures from peers.");
        write_peer_figure(text, metrics, status, PEER_FAILED);
        metrics_head(text, "etcd_network_peer_round_trip_time_seconds", "histogram",
                     "Round-trip time to each other member.");
        for (size_t i = 0; i < metrics->peer_count; i++) {
                char label[32];

                (void)snprintf(label, sizeof(label), "To=\"%" PRIx64 "\"", metrics->peers[i].id);
                if (metrics->peers[i].round_trips.buckets > 0)
                        metrics_histogram(text, "etcd_network_peer_round_trip_time_seconds", label,
                                          &metrics->peers[i].round_trips);
        }
}

static void write_tree(Buffer *text, const Tree *tree) {
        const TreeStats *s = &tree->stats;
        const struct {
                const char *action;
                OperationCount count;
        } writes[] = {
                {"set", s->sets},
                {"create", s->creates},
                {"update", s->updates},
                {"delete", s->deletes},
                {"compareAndSwap", s->compare_and_swaps},
                {"compareAndDelete", s->compare_and_deletes},
        };

        metrics_head(text, "etcd_debugging_store_reads_total", "counter",
                     "Total number of reads action by (get/getRecursive), local to this member.");
        (void)buffer_printf(text, "etcd_debugging_store_reads_total{action=\"get\"} %" PRIu64 "\n", s->gets.success);
        metrics_head(text, "etcd_debugging_store_reads_failed_total", "counter",
                     "Failed read actions by (get/getRecursive), local to this member.");
        (void)buffer_printf(text, "etcd_debugging_store_reads_failed_total{action=\"get\"} %" PRIu64 "\n",
                            s->gets.fail);
        metrics_head(text, "etcd_debugging_store_writes_total", "counter",
                     "Total number of writes (e.g. set/compareAndDelete) seen by this member.");
        for (size_t i = 0; i < ARRAY_SIZE(writes); i++)
                (void)buffer_printf(text, "etcd_debugging_store_writes_total{action=\"%s\"} %" PRIu64 "\n",
                                    writes[i].action, writes[i].count.success);
        metrics_head(text, "etcd_debugging_store_writes_failed_total", "counter",
                     "Total number of failed write actions (e.g. set/compareAndDelete) seen by this member.");
        for (size_t i = 0; i < ARRAY_SIZE(writes); i++)
                (void)buffer_printf(text, "etcd_debugging_store_writes_failed_total{action=\"%s\"} %" PRIu64 "\n",
                                    writes[i].action, writes[i].count.fail);
        metrics_figure(text, "etcd_debugging_store_expires_total", "counter", "Total number of expired keys.",
                       s->expired);
        metrics_figure(text, "etcd_debugging_store_watchers", "gauge", "Count of currently active watchers.",
                       tree->hub.count);
}

static void write_requests(Buffer *text, const KeysCounts *metrics) {
        static const char *const methods[KEYS_METHODS] = {"GET", "HEAD", "PUT", "POST", "DELETE"};

        metrics_head(text, "etcd_http_received_total", "counter",
                     "Counter of requests received into the system (successfully parsed and authd).");
        for (size_t i = 0; i < KEYS_METHODS; i++)
                (void)buffer_printf(text, "etcd_http_received_total{method=\"%s\"} %" PRIu64 "\n", methods[i],
                                    metrics->received[i]);
        metrics_head(text, "etcd_http_failed_total", "counter",
                     "Counter of handle failures of requests (non-watches), by method and code.");
        for (size_t i = 0; i < KEYS_METHODS; i++)
                for (size_t k = 0; k < KEYS_COUNTS_FAILURES; k++)
                        if (metrics->failed[i][k] > 0)
                                (void)buffer_printf(text,
                                                    "etcd_http_failed_total{code=\"%u\",method=\"%s\"} %" PRIu64 "\n",
                                                    keys_counts_failures[k], methods[i], metrics->failed[i][k]);
        metrics_head(
                text, "etcd_http_successful_duration_seconds", "histogram",
                "Bucketed histogram of processing time (s) of successfully handled requests (non-watches), by method.");
        for (size_t i = 0; i < KEYS_METHODS; i++) {
                char label[24];

                (void)snprintf(label, sizeof(label), "method=\"%s\"", methods[i]);
                metrics_histogram(text, "etcd_http_successful_duration_seconds", label, &metrics->succeeded[i]);
        }
}

static void write_quota(Buffer *text, Api *api) {
        const Tree *tree = api->backend->tree(api->userdata);

        guard_refresh(&api->guard, tree);
        metrics_figure(text, "faering_store_quota_bytes", "gauge", "The quota of ordinary keys, or 0.", api->quota);
        metrics_figure(text, "faering_store_quota_used_bytes", "gauge", "What ordinary keys take of their quota.",
                       quota_used(&api->guard, tree));
}

void metrics_handle(Api *api, HttpRequest *request, Slice path) {
        _cleanup_buffer_ Buffer text = BUFFER_INIT;
        StoreStatus status = api_status(api);
        StoreMetrics metrics;

        (void)path;
        api->backend->metrics(api->userdata, &metrics);
        write_server(&text, &status, &metrics);
        write_loop(&text, &metrics);
        write_disk(&text, &metrics);
        write_peers(&text, &status, &metrics);
        write_tree(&text, api->backend->tree(api->userdata));
        write_quota(&text, api);
        write_requests(&text, &api->metrics);
        metrics_process(&text);
        if (buffer_failed(&text))
                api_respond_no_memory(request);
        else
                api_respond(request, 200, METRICS_TYPE, NULL, buffer_slice(&text));
}
