libfleet_copy = static_library('fleet-copy', files('keep.c', 'manifest.c', 'obstacle.c', 'pauses.c', 'steps.c', 'transfer.c'),
                               dependencies: [fleet_volume_dep, fleet_unit_dep, fleet_pair_dep])
fleet_copy_dep = declare_dependency(link_with: libfleet_copy, dependencies: [fleet_volume_dep, fleet_unit_dep, fleet_pair_dep])

unit_tests += [{'folder': 'fleet/copy', 'dependencies': [fleet_copy_dep], 'names': ['keep', 'obstacle', 'pauses', 'steps']}]
fuzzers += [{'name': 'copy-records', 'dependencies': [fleet_copy_dep]}]
