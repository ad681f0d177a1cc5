fleet_registry_sources = files(
  'address-plan.c',
  'backlog.c',
  'cluster.c',
  'copies.c', 'copy-intake.c',
  'disks.c',
  'follow.c',
  'holders.c',
  'host-names.c',
  'illness.c',
  'mirror-copies.c',
  'mirror-orders.c',
  'mirror-placement.c',
  'mirror-text.c',
  'mirror-volumes.c',
  'mirror.c',
  'names.c',
  'network.c',
  'paths.c',
  'recorder-tidy.c',
  'recorder.c',
  'records.c',
  'registry-write.c',
  'registry.c',
  'roll.c',
        'runs.c',
  'sweep-parts.c',
  'sweep.c',
  'text-guard.c',
  'transfer-order.c',
  'volumes.c',
)
libfleet_registry = static_library('fleet-registry', fleet_registry_sources, include_directories: source_root,
                                   dependencies: [storeclient_dep, fleet_schedule_dep, fleet_copy_dep, fleet_event_dep, fleet_illness_dep])
fleet_registry_dep = declare_dependency(link_with: libfleet_registry, dependencies: [storeclient_dep, fleet_schedule_dep, fleet_copy_dep, fleet_event_dep, fleet_illness_dep])
fuzzers += [{'name': 'fleet-records', 'dependencies': [fleet_registry_dep]}]
fuzzers += [{'name': 'volume-records', 'dependencies': [fleet_registry_dep]}]
unit_tests += [{'folder': 'fleet/registry', 'dependencies': [fleet_registry_dep], 'names': ['runs']}]
