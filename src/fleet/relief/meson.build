libfleet_relief = static_library('fleet-relief', files('fate.c', 'roles.c'), include_directories: source_root,
                                 dependencies: [fleet_recovery_dep])
fleet_relief_dep = declare_dependency(link_with: libfleet_relief, dependencies: [fleet_recovery_dep])
