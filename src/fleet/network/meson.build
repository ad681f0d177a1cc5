libfleet_network = static_library('fleet-network', files('directory.c', 'document.c', 'ipam.c', 'networking.c', 'questions.c', 'role-checks.c', 'role-report.c', 'routes.c', 'tunnel-mtu.c'),
                                  include_directories: source_root, dependencies: [fleet_registry_dep, fleet_unit_dep])
fleet_network_dep = declare_dependency(link_with: libfleet_network, dependencies: [fleet_registry_dep, fleet_unit_dep])

unit_tests += [{'folder': 'fleet/network', 'dependencies': [fleet_network_dep], 'names': ['ipam', 'tunnel-mtu']}]
fuzzers += [{'name': 'network-records', 'dependencies': [fleet_network_dep]}]
