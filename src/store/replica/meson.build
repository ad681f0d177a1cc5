store_replica_sources = files(
  'apply.c',
  'backup.c',
  'change.c',
  'cluster-time.c',
  'follower-latency.c',
  'force.c',
  'frame.c',
  'lead.c',
  'make-snapshot.c',
  'members.c',
  'persist.c',
  'proposals.c',
  'replica.c',
  'transfer.c',
)
libstore_replica = static_library('store-replica', store_replica_sources, include_directories: source_root,
                                  dependencies: [base_dep, raft_dep, tree_dep, store_log_dep, jansson, compiler.find_library('m', required: false)])
store_replica_dep = declare_dependency(link_with: libstore_replica, dependencies: [raft_dep, tree_dep, store_log_dep])

unit_tests += [{'folder': 'store/replica', 'dependencies': [store_replica_dep, fake_disk_dep], 'names': ['cluster-time', 'replica', 'time-to-live']}]
fuzzers += [{'name': 'frame', 'dependencies': [store_replica_dep]}]
