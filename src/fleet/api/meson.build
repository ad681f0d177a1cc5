fleet_api_sources = files(
  'api.c',
  'applications.c',
  'body-limits.c',
  'changes.c',
  'conditions.c',
  'discovery.c',
  'engine-tunnel.c',
  'explain.c',
  'forecast.c',
  'json-fault.c',
  'json-shape.c',
  'logs.c',
  'machines.c',
  'metrics.c',
  'old-clients.c',
  'orders.c',
  'overview.c',
  'own-states.c',
  'programs.c',
  'relay.c',
  'rolls.c',
  'states.c',
  'units.c',
  'usage.c',
  'verify.c',
  'volume-orders.c',
  'volume-sizes.c',
  'volume-waits.c',
  'volumes.c',
  'write.c',
)
libfleet_api = static_library('fleet-api', fleet_api_sources, include_directories: source_root,
                              dependencies: [net_dep, fleet_agent_dep, fleet_registry_dep, fleet_schedule_dep, supervisor_dep])
fleet_api_dep = declare_dependency(link_with: libfleet_api, dependencies: [net_dep, fleet_agent_dep, fleet_registry_dep, fleet_schedule_dep, supervisor_dep])

unit_tests += [{'folder': 'fleet/api', 'dependencies': [fleet_api_dep], 'names': ['json-fault', 'json-shape']}]
fuzzers += [{'name': 'json-fault', 'dependencies': [fleet_api_dep]}]
