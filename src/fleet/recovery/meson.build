libfleet_recovery = static_library('fleet-recovery', files('absence.c', 'choice.c', 'cost.c', 'lease.c', 'story.c'),
                                   include_directories: source_root, dependencies: [fleet_registry_dep])
fleet_recovery_dep = declare_dependency(link_with: libfleet_recovery, dependencies: [fleet_registry_dep])

unit_tests += [{'folder': 'fleet/recovery', 'dependencies': [fleet_recovery_dep], 'names': ['absence']}]
