libfleet_network = static_library('fleet-network', files('directory.c', 'document.c', 'ledger.c', 'networking.c', 'routes.c'),
                                  include_directories: source_root, dependencies: [fleet_registry_dep])
fleet_network_dep = declare_dependency(link_with: libfleet_network, dependencies: [fleet_registry_dep])
