fleet_keys_dependencies = [storeclient_dep, fleet_unit_dep]
libfleet_keys = static_library('fleet-keys', files('forward.c', 'members.c', 'ports.c', 'probe.c'),
                               include_directories: source_root, dependencies: fleet_keys_dependencies)
fleet_keys_dep = declare_dependency(link_with: libfleet_keys, dependencies: fleet_keys_dependencies)

unit_tests += [{'folder': 'fleet/keys', 'dependencies': [fleet_keys_dep], 'names': ['probe']}]
