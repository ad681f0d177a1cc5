fleetclient_sources = files(
  'batch.c',
  'client.c',
  'copies.c',
  'costs.c',
  'entrance.c',
  'errors.c',
  'gather.c',
  'images.c',
  'machines.c',
  'names.c',
  'same-data.c', 'secrets.c',
  'service.c',
  'units.c',
  'volumes.c',
)
fleetclient_dependencies = [context_dep, fleet_unit_dep, fleet_secrets_dep]
libfleetclient = static_library('fleetclient', fleetclient_sources, include_directories: source_root, dependencies: fleetclient_dependencies)
fleetclient_dep = declare_dependency(link_with: libfleetclient, dependencies: fleetclient_dependencies)

unit_tests += [{'folder': 'client/fleet', 'dependencies': [fleetclient_dep], 'names': ['copies', 'errors', 'gather']}]
