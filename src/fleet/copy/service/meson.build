libfleet_copy_service = static_library('fleet-copy-service', files('copying-jobs.c', 'copying-pauses.c', 'copying-replicas.c', 'copying-standby.c', 'copying.c'), dependencies: [fleet_registry_dep])
fleet_copy_service_dep = declare_dependency(link_with: libfleet_copy_service, dependencies: [fleet_registry_dep])
