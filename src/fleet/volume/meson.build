libfleet_volume = static_library('fleet-volume', files('describe.c', 'fake-disk.c', 'judge.c', 'records.c'),
                                 dependencies: [base_dep, jansson])
fleet_volume_dep = declare_dependency(link_with: libfleet_volume, dependencies: [base_dep, jansson])

unit_tests += [{'folder': 'fleet/volume', 'dependencies': [fleet_volume_dep], 'names': ['judge']}]
