#include "store/settings-foreign.h"

#include <assert.h>
#include <errno.h>

#define V3 "it belongs to etcd's v3 API, which this server does not speak"
#define BOLT "it belongs to etcd's v3 database, which this server does not have"
#define GRPC "gRPC is not supported"
#define LOGS "log lines go to standard error, and from there into the journal"
#define KEEPS "old files are removed automatically"
#define NOTHING "this server has no such feature"
#define PEERS "connections between members have their own time limits"
#define TRACING "there is no distributed tracing"
#define OLD "it belongs to etcd 0.4, and etcd 2 ignores it too"

typedef enum FlagKind {
        VALUE,
        SWITCH,     /* "false" asks for nothing that this server lacks, and is not reported */
        ANY_SWITCH, /* neither value has an effect */
} FlagKind;

static const struct {
        const char *name;
        const char *environment;
        FlagKind kind;
        const char *why;
} flags[] = {
        {"quota-backend-bytes", "ETCD_QUOTA_BACKEND_BYTES", VALUE, BOLT},
        {"backend-batch-interval", "ETCD_BACKEND_BATCH_INTERVAL", VALUE, BOLT},
        {"backend-batch-limit", "ETCD_BACKEND_BATCH_LIMIT", VALUE, BOLT},
        {"backend-bbolt-freelist-type", "ETCD_BACKEND_BBOLT_FREELIST_TYPE", VALUE, BOLT},
        {"experimental-backend-bbolt-freelist-type", "ETCD_EXPERIMENTAL_BACKEND_BBOLT_FREELIST_TYPE", VALUE, BOLT},
        {"experimental-compaction-batch-limit", "ETCD_EXPERIMENTAL_COMPACTION_BATCH_LIMIT", VALUE, BOLT},
        {"experimental-initial-corrupt-check", "ETCD_EXPERIMENTAL_INITIAL_CORRUPT_CHECK", SWITCH, BOLT},
        {"experimental-corrupt-check-time", "ETCD_EXPERIMENTAL_CORRUPT_CHECK_TIME", VALUE, BOLT},
        {"auto-compaction-retention", "ETCD_AUTO_COMPACTION_RETENTION", VALUE, V3},
        {"auto-compaction-mode", "ETCD_AUTO_COMPACTION_MODE", VALUE, V3},
        {"max-txn-ops", "ETCD_MAX_TXN_OPS", VALUE, V3},
        {"experimental-enable-v2v3", "ETCD_EXPERIMENTAL_ENABLE_V2V3", VALUE, V3},
        {"experimental-enable-lease-checkpoint", "ETCD_EXPERIMENTAL_ENABLE_LEASE_CHECKPOINT", SWITCH, V3},
        {"experimental-watch-progress-notify-interval", "ETCD_EXPERIMENTAL_WATCH_PROGRESS_NOTIFY_INTERVAL", VALUE, V3},
        {"auth-token", "ETCD_AUTH_TOKEN", VALUE, V3},
        {"auth-token-ttl", "ETCD_AUTH_TOKEN_TTL", VALUE, V3},
        {"bcrypt-cost", "ETCD_BCRYPT_COST", VALUE, "passwords are hashed at cost 10, as in etcd's v2"},
        {"grpc-keepalive-min-time", "ETCD_GRPC_KEEPALIVE_MIN_TIME", VALUE, GRPC},
        {"grpc-keepalive-interval", "ETCD_GRPC_KEEPALIVE_INTERVAL", VALUE, GRPC},
        {"grpc-keepalive-timeout", "ETCD_GRPC_KEEPALIVE_TIMEOUT", VALUE, GRPC},
        {"max-concurrent-streams", "ETCD_MAX_CONCURRENT_STREAMS", VALUE, "HTTP/2 is not supported; see --max-connections"},
        {"enable-grpc-gateway", "ETCD_ENABLE_GRPC_GATEWAY", SWITCH, GRPC},
        {"logger", "ETCD_LOGGER", VALUE, LOGS},
        {"log-output", "ETCD_LOG_OUTPUT", VALUE, LOGS},
        {"log-outputs", "ETCD_LOG_OUTPUTS", VALUE, LOGS},
        {"log-package-levels", "ETCD_LOG_PACKAGE_LEVELS", VALUE, "there is one level for all; see --log-level"},
        {"max-snapshots", "ETCD_MAX_SNAPSHOTS", VALUE, KEEPS},
        {"max-wals", "ETCD_MAX_WALS", VALUE, KEEPS},
        {"pre-vote", "ETCD_PRE_VOTE", ANY_SWITCH, "pre-vote is always on"},
        {"initial-election-tick-advance", "ETCD_INITIAL_ELECTION_TICK_ADVANCE", ANY_SWITCH,
         "a member that votes alone leads at once, and others wait for the election time-out"},
        {"metrics", "ETCD_METRICS", VALUE, "there is one set of metrics"},
        {"enable-pprof", "ETCD_ENABLE_PPROF", SWITCH, "use perf(1) to profile this program"},
        {"experimental-peer-skip-client-san-verification", "ETCD_EXPERIMENTAL_PEER_SKIP_CLIENT_SAN_VERIFICATION", SWITCH, NOTHING},
        {"v2-deprecation", "ETCD_V2_DEPRECATION", VALUE, "the v2 API is always served, and its data is never dropped"},
        {"unsafe-no-fsync", "ETCD_UNSAFE_NO_FSYNC", SWITCH, "every write is synced to disk before it is acknowledged"},
        {"socket-reuse-port", "ETCD_SOCKET_REUSE_PORT", SWITCH, "ports are never shared with other processes"},
        {"socket-reuse-address", "ETCD_SOCKET_REUSE_ADDRESS", SWITCH, "listening sockets always have SO_REUSEADDR"},
        {"raft-read-timeout", "ETCD_RAFT_READ_TIMEOUT", VALUE, PEERS},
        {"raft-write-timeout", "ETCD_RAFT_WRITE_TIMEOUT", VALUE, PEERS},
        {"self-signed-cert-validity", "ETCD_SELF_SIGNED_CERT_VALIDITY", VALUE, "generated certificates are valid for ten years"},
        {"enable-log-rotation", "ETCD_ENABLE_LOG_ROTATION", SWITCH, LOGS},
        {"log-rotation-config-json", "ETCD_LOG_ROTATION_CONFIG_JSON", VALUE, LOGS},
        {"experimental-enable-distributed-tracing", "ETCD_EXPERIMENTAL_ENABLE_DISTRIBUTED_TRACING", SWITCH, TRACING},
        {"experimental-distributed-tracing-address", "ETCD_EXPERIMENTAL_DISTRIBUTED_TRACING_ADDRESS", VALUE, TRACING},
        {"experimental-distributed-tracing-service-name", "ETCD_EXPERIMENTAL_DISTRIBUTED_TRACING_SERVICE_NAME", VALUE, TRACING},
        {"experimental-distributed-tracing-instance-id", "ETCD_EXPERIMENTAL_DISTRIBUTED_TRACING_INSTANCE_ID", VALUE, TRACING},
        {"experimental-distributed-tracing-sampling-rate", "ETCD_EXPERIMENTAL_DISTRIBUTED_TRACING_SAMPLING_RATE", VALUE, TRACING},
        {"experimental-compact-hash-check-enabled", "ETCD_EXPERIMENTAL_COMPACT_HASH_CHECK_ENABLED", SWITCH, BOLT},
        {"experimental-compact-hash-check-time", "ETCD_EXPERIMENTAL_COMPACT_HASH_CHECK_TIME", VALUE, BOLT},
        {"experimental-compaction-sleep-interval", "ETCD_EXPERIMENTAL_COMPACTION_SLEEP_INTERVAL", VALUE, BOLT},
        {"experimental-bootstrap-defrag-threshold-megabytes", "ETCD_EXPERIMENTAL_BOOTSTRAP_DEFRAG_THRESHOLD_MEGABYTES", VALUE, BOLT},
        {"experimental-memory-mlock", "ETCD_EXPERIMENTAL_MEMORY_MLOCK", SWITCH, BOLT},
        {"experimental-txn-mode-write-with-shared-buffer", "ETCD_EXPERIMENTAL_TXN_MODE_WRITE_WITH_SHARED_BUFFER", SWITCH, V3},
        {"experimental-enable-lease-checkpoint-persist", "ETCD_EXPERIMENTAL_ENABLE_LEASE_CHECKPOINT_PERSIST", SWITCH, V3},
        {"experimental-downgrade-check-time", "ETCD_EXPERIMENTAL_DOWNGRADE_CHECK_TIME", VALUE, V3},
        {"experimental-stop-grpc-service-on-defrag", "ETCD_EXPERIMENTAL_STOP_GRPC_SERVICE_ON_DEFRAG", SWITCH, GRPC},
        {"snapshot", "ETCD_SNAPSHOT", ANY_SWITCH, "snapshots are always taken; see --snapshot-count"},
        {"force", "ETCD_FORCE", SWITCH, OLD},
        {"v", "ETCD_VERBOSE", SWITCH, "see --log-level"},
        {"config", "ETCD_CONFIG", VALUE, "this is the TOML file of etcd 0.4; see --config-file"},
        {"max-result-buffer", "ETCD_MAX_RESULT_BUFFER", VALUE, OLD},
        {"max-retry-attempts", "ETCD_MAX_RETRY_ATTEMPTS", VALUE, OLD},
        {"retry-interval", "ETCD_RETRY_INTERVAL", VALUE, OLD},
        {"cluster-active-size", "ETCD_CLUSTER_ACTIVE_SIZE", VALUE, OLD},
        {"cluster-remove-delay", "ETCD_CLUSTER_REMOVE_DELAY", VALUE, OLD},
        {"cluster-sync-interval", "ETCD_CLUSTER_SYNC_INTERVAL", VALUE, OLD},
        {"test.coverprofile", NULL, VALUE, NOTHING},
        {"test.outputdir", NULL, VALUE, NOTHING},
};

static_assert(ARRAY_SIZE(flags) <= SETTINGS_FOREIGN_OPTIONS, "room for all flags");

static int take_value(void *target, const char *value, Error *error) {
        (void)value;
        (void)error;
        *(ForeignUse *)target = FOREIGN_GIVEN;
        return 0;
}

static int take_switch(void *target, const char *value, Error *error) {
        bool on;

        if (str_parse_bool(slice_from(value ?: "true"), &on) < 0)
                return error_set(error, -EINVAL, "\"%s\" is not true or false", value);
        *(ForeignUse *)target = on ? FOREIGN_GIVEN : FOREIGN_FALSE;
        return 0;
}

size_t settings_foreign_options(SettingsForeign *foreign, Option options[static SETTINGS_FOREIGN_OPTIONS]) {
        for (size_t i = 0; i < ARRAY_SIZE(flags); i++)
                options[i] = (Option){
                        .name = flags[i].name,
                        .type = OPTION_CALL,
                        .argument = flags[i].kind == VALUE ? "VALUE" : NULL,
                        .environment = flags[i].environment,
                        .target = &foreign->uses[i],
                        .call = flags[i].kind == VALUE ? take_value : take_switch,
                };
        return ARRAY_SIZE(flags);
}

void settings_foreign_tell(const SettingsForeign *foreign, void (*tell)(const char *flag, const char *why)) {
        for (size_t i = 0; i < ARRAY_SIZE(flags); i++)
                if (foreign->uses[i] == FOREIGN_GIVEN || (foreign->uses[i] == FOREIGN_FALSE && flags[i].kind == ANY_SWITCH))
                        tell(flags[i].name, flags[i].why);
}
