libfleet_event = static_library('fleet-event', files('event.c', 'chronicle.c', 'repeats.c'), dependencies: [base_dep, jansson])
fleet_event_dep = declare_dependency(link_with: libfleet_event, dependencies: [base_dep, jansson])

unit_tests += [{'folder': 'fleet/event', 'dependencies': [fleet_event_dep], 'names': ['chronicle']}]
fuzzers += [{'name': 'events', 'dependencies': [fleet_event_dep]}]
