app_sources = files(
  'build.c',
  'copying.c',
  'diff.c',
  'draft.c',
  'misplaced.c',
  'model/application.c',
  'model/head.c',
  'model/instance.c',
  'model/origin.c',
  'model/pairs.c',
  'model/units.c',
  'model/version-json.c',
  'model/version.c',
  'mounts.c',
  'names.c',
  'networks.c',
  'placement.c',
  'publish.c',
  'rollout/actions.c',
  'rollout/prepare.c',
  'rollout/report.c',
  'rollout/rollout.c',
  'rollout/run.c',
  'rollout/unit.c',
  'schedule.c',
  'unit-settings.c',
  'unit-text.c',
)
libapp = static_library('app', app_sources, dependencies: [compose_dep, fleet_unit_dep])
app_dep = declare_dependency(link_with: libapp, dependencies: [compose_dep, fleet_unit_dep])

unit_tests += [{'folder': 'app', 'dependencies': [app_dep], 'names': ['draft']}]
fuzzers += [{'name': 'app', 'dependencies': [app_dep]}]
