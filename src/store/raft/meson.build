raft_sources = files(
  'codec.c',
  'confchange-code.c',
  'confchange.c',
  'election.c',
  'follow.c',
  'log.c',
  'membership.c',
  'memory-storage.c',
  'message.c',
  'payload.c',
  'propose.c',
  'quorum.c',
  'raft.c',
  'read.c',
  'readonly.c',
  'ready.c',
  'replicate.c',
  'step.c',
  'tracker.c',
  'types.c',
  'unstable.c',
)
libraft = static_library('raft', raft_sources, include_directories: source_root, dependencies: base_dep)
raft_dep = declare_dependency(link_with: libraft, include_directories: source_root, dependencies: base_dep)

fuzzers += [{'name': 'raft-codec', 'dependencies': [raft_dep]}]

if with_tests
  raft_test_network = static_library('raft-test-network', 'test-network.c', include_directories: source_root,
                                     dependencies: raft_dep)
  raft_network_dep = declare_dependency(link_with: raft_test_network, dependencies: raft_dep)
  unit_tests += [
    {'folder': 'store/raft', 'dependencies': [raft_network_dep], 'names': ['cluster', 'raft']},
    {'folder': 'store/raft', 'dependencies': [raft_dep], 'names': [
      'codec', 'confchange', 'log', 'memory-storage', 'quorum', 'readonly', 'tracker', 'types',
    ]},
  ]
endif
