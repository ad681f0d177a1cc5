sim_fleet_sources = files(
  'applications.c',
  'bodies.c',
  'command.c',
  'copier.c',
  'deploys.c',
  'drbd.c',
  'end.c',
  'engines.c',
  'events.c',
  'failover.c',
  'faults.c',
  'illness.c',
  'link-stream.c',
  'link.c',
  'lock.c',
  'machine.c',
  'main.c',
  'network.c',
  'old-release.c',
  'pair-data.c', 'pair-host.c',
  'pair-watch.c',
  'pairs.c',
  'people.c',
  'programs.c',
  'queue.c',
  'recovery-watch.c',
  'recovery.c',
  'replicas.c',
  'schedules.c',
  'stage.c',
  'transfers-watch.c',
  'transfers.c',
  'units.c',
  'visitors.c',
  'volumes-faults.c',
  'volumes-watch.c',
  'watch.c',
  'world.c',
)
sim_fleet = executable('sim-fleet', sim_fleet_sources, include_directories: source_root,
                       dependencies: [app_dep, app_rollout_dep, fleet_dep, storeclient_fake_dep, supervisor_fake_dep], install: false)

# A sample for every build. ./check runs many more seeds.
test('sim-fleet', sim_fleet, args: ['--seeds', '1-3'], suite: 'unit', timeout: 120)
test('sim-deploys', sim_fleet, args: ['--deploys', '--seeds', '1-1'], suite: 'unit', timeout: 120)
test('sim-recovery', sim_fleet, args: ['--recovery', '--seeds', '1-1'], suite: 'unit', timeout: 120)
test('sim-illness', sim_fleet, args: ['--illness', '--seeds', '1-1'], suite: 'unit', timeout: 120)
test('sim-replicas', sim_fleet, args: ['--replicas', '--seeds', '1-1'], suite: 'unit', timeout: 120)
test('sim-mirror', sim_fleet, args: ['--mirror', '--seeds', '1-1'], suite: 'unit', timeout: 120)
# This seed cuts the old home off in the middle of a move.
test('sim-recovery-move', sim_fleet, args: ['--recovery', '--seeds', '646-646'], suite: 'unit', timeout: 120)

drbd_script = executable('drbd-script', 'drbd-script.c', 'drbd.c', include_directories: source_root, dependencies: [fleet_pair_dep], install: false)
foreach name : ['blackout', 'disk-and-link', 'disk-and-link-by-default', 'disk-at-verdict', 'diskless-peer', 'hiccup', 'home-disk',
                'partner-disk', 'partner-reboots', 'partner-returns-diskless', 'takeover']
  test('drbd-' + name, drbd_script, args: files('../data/drbd' / name + '.txt'), suite: 'unit')
endforeach
