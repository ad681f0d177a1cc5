libfleet_illness = static_library('fleet-illness', files('illness.c', 'judge.c', 'signs.c'), dependencies: [base_dep, jansson])
fleet_illness_dep = declare_dependency(link_with: libfleet_illness, dependencies: [base_dep, jansson])

unit_tests += [{'folder': 'fleet/illness', 'dependencies': [fleet_illness_dep], 'names': ['illness', 'judge']}]
fuzzers += [{'name': 'illness', 'dependencies': [fleet_illness_dep]}]
