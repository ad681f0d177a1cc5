fleet_secrets_service_dependencies = [fleet_secrets_dep, fleet_registry_dep, daemon_dep]
libfleet_secrets_service = static_library('fleet-secrets-service', files('follow.c', 'service.c'), include_directories: source_root,
                                          dependencies: fleet_secrets_service_dependencies)
fleet_secrets_service_dep = declare_dependency(link_with: libfleet_secrets_service, dependencies: fleet_secrets_service_dependencies)
