fleet_pair_local_dependencies = [fleet_registry_dep, fleet_disk_dep, daemon_dep]
libfleet_pair_local = static_library('fleet-pair-local', files('local-pairs.c', 'site.c'), dependencies: fleet_pair_local_dependencies)
fleet_pair_local_dep = declare_dependency(link_with: libfleet_pair_local, dependencies: fleet_pair_local_dependencies)
