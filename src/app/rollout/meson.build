app_rollout_sources = files(
  'actions.c',
  'global.c',
  'prepare.c',
  'recoveries.c',
  'report.c',
  'roles.c',
  'rollout.c',
  'run.c',
  'schedules.c',
  'stops.c',
  'unit.c',
)
app_rollout_dependencies = [app_model_dep]
libapp_rollout = static_library('app-rollout', app_rollout_sources, include_directories: source_root, dependencies: app_rollout_dependencies)
app_rollout_dep = declare_dependency(link_with: libapp_rollout, dependencies: app_rollout_dependencies)
