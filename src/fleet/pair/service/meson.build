fleet_pair_service_dependencies = [fleet_network_dep, fleet_recovery_dep]
libfleet_pair_service = static_library('fleet-pair-service', files('agent-disk.c', 'pairing.c', 'reports.c'), dependencies: fleet_pair_service_dependencies)
fleet_pair_service_dep = declare_dependency(link_with: libfleet_pair_service, dependencies: fleet_pair_service_dependencies)
