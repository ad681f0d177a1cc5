sim_store_sources = files(
  'checker-linear.c',
  'checker-tree.c',
  'checker-watch.c',
  'client.c',
  'faults.c',
  'jobs.c',
  'main.c',
  'members.c',
  'network.c',
  'server.c',
  'world.c',
)
sim_store = executable('sim-store', sim_store_sources, include_directories: source_root,
                       dependencies: [store_replica_dep, fake_disk_dep], install: false)

# A sample for every build. ./check runs many more seeds.
test('sim-store', sim_store, args: ['--seeds', '1-1'], suite: 'unit', timeout: 120)
test('sim-store-odd', sim_store, args: ['--seeds', '5-5', '--odd-voters'], suite: 'unit', timeout: 120)
