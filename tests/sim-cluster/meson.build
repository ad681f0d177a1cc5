sim_cluster_sources = files(
  'administrator.c',
  'authority.c',
  'checks.c',
  'daemons.c',
  'data.c',
  'disk.c',
  'end.c',
  'faults.c',
  'hosts.c',
  'main.c',
  'network.c',
  'orders.c',
  'process.c',
  'store-begin.c',
  'store-calls.c',
  'store.c',
  'units.c',
  'world.c',
)
sim_cluster = executable('sim-cluster', sim_cluster_sources, include_directories: source_root,
                         dependencies: cluster_rules_dep, install: false)

# A sample for every build. ./check runs many more seeds.
test('sim-cluster', sim_cluster, args: ['--seeds', '1-5'], suite: 'unit', timeout: 120)
