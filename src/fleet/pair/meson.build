fleet_pair_dependencies = [fleet_unit_dep, fleet_volume_dep, storeclient_dep]
libfleet_pair = static_library('fleet-pair', files('changes.c', 'device.c', 'handler.c', 'jobs.c', 'record.c', 'report.c', 'rules.c', 'upkeep.c'), dependencies: fleet_pair_dependencies)
fleet_pair_dep = declare_dependency(link_with: libfleet_pair, dependencies: fleet_pair_dependencies)

unit_tests += [{'folder': 'fleet/pair', 'dependencies': [fleet_pair_dep], 'names': ['changes', 'device', 'record']}]
fuzzers += [{'name': 'pair', 'dependencies': [fleet_pair_dep]}]
