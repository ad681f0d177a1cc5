subdir('unit')
subdir('volume')
subdir('pair')
subdir('illness')
subdir('disk')
subdir('copy')
subdir('event')
subdir('schedule')
subdir('registry')
subdir('copy/service')
subdir('network')
subdir('recovery')
subdir('relief')
subdir('pair/plan')
subdir('pair/service')
subdir('pair/local')
subdir('secrets')
subdir('secrets/service')
subdir('agent')
subdir('agent/local')
subdir('entrance/rules')
subdir('entrance')
subdir('api')
subdir('keys')

fleet_sources = files(
  'dump.c',
  'engine-drain.c',
  'engine-events.c',
  'engine-failures.c',
  'engine-metrics.c',
  'engine-move.c',
  'engine-network.c',
  'engine-pairs.c',
  'engine-recovery.c',
  'engine-relief.c',
  'engine-replicas.c', 'engine-rollback.c',
  'engine-runs.c',
  'engine-transfers.c',
        'engine-volumes.c',
  'engine.c',
  'guarded-prefix.c',
  'listeners.c',
  'partition.c',
  'presence.c',
  'renewal.c',
  'server.c',
  'settings.c',
  'store-lead.c',
  'timing.c',
  'voters.c',
)
fleet_dependencies = [fleet_api_dep, fleet_keys_dep, fleet_copy_service_dep, fleet_pair_plan_dep, fleet_pair_service_dep, fleet_pair_local_dep, fleet_agent_local_dep, fleet_registry_dep, storeclient_dep, supervisor_dep, daemon_dep]
libfleet = static_library('fleet', fleet_sources, include_directories: source_root, dependencies: fleet_dependencies)
fleet_dep = declare_dependency(link_with: libfleet, dependencies: fleet_dependencies)

subdir('test')
unit_tests += [{'folder': 'fleet', 'dependencies': [fleet_dep], 'names': ['timing']}]

faering_fleet = executable('faering-fleet', 'main.c', include_directories: source_root, dependencies: [fleet_dep, supervisor_fake_dep, cluster_dep], install: true,
           install_dir: get_option('sbindir'))
