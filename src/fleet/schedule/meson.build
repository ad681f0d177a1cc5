fleet_schedule_sources = files(
  'copy-group.c',
  'explain.c',
  'forecast.c',
  'global.c',
  'homes.c',
  'move.c',
  'outage.c',
  'paths.c',
  'picture-index.c',
  'picture-own.c',
  'picture-pattern.c',
  'picture-touch.c',
  'picture.c',
  'plan.c',
  'replaces.c',
  'roles.c',
  'same-data.c',
  'schedule.c',
        'teams.c',
)
libfleet_schedule = static_library('fleet-schedule', fleet_schedule_sources, dependencies: [fleet_unit_dep])
fleet_schedule_dep = declare_dependency(link_with: libfleet_schedule, dependencies: [fleet_unit_dep])

fleet_schedule_test_dep = declare_dependency(
  dependencies: [fleet_schedule_dep],
  compile_args: ['-DTEST_SCRIPTS="@0@/tests/data/schedule"'.format(meson.project_source_root())])
unit_tests += [{'folder': 'fleet/schedule', 'dependencies': [fleet_schedule_test_dep], 'names': [
  'forecast', 'move', 'script', 'schedule',
]}]
