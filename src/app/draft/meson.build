app_sources = files(
  'apart.c',
  'binds.c',
  'build.c',
  'choice.c',
  'copying.c',
  'database-ports.c',
  'diff.c',
  'draft.c',
  'engine-socket.c',
  'global.c',
  'guard.c',
  'misplaced.c',
  'mounts.c',
  'networks.c',
  'own-proxy.c',
  'owners.c',
  'partial.c',
  'placement.c',
  'publish.c',
  'recording.c',
  'revise-variables.c',
  'revise.c',
  'roles.c',
  'same-data.c',
  'schedule.c',
  'several-writers.c',
  'shipped.c',
  'store.c',
  'traefik.c',
  'unit-settings.c',
  'unit-text.c',
)
libapp = static_library('app', app_sources, dependencies: [compose_dep, app_model_dep])
app_dep = declare_dependency(link_with: libapp, dependencies: [compose_dep, app_model_dep])

unit_tests += [{'folder': 'app/draft', 'dependencies': [app_dep], 'names': ['binds', 'choice', 'draft', 'guard', 'own-proxy', 'owners', 'partial', 'placement', 'records', 'revise-variables', 'sharing', 'shipped']}]
fuzzers += [{'name': 'app', 'dependencies': [app_dep]}, {'name': 'app-records', 'dependencies': [app_dep]}, {'name': 'own-proxy', 'dependencies': [app_dep]}]
