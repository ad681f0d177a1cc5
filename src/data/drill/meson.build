drill_sources = files(
  'body.c',
  'group.c',
  'record.c',
  'run.c',
  'serve.c',
  'site.c',
  'steps.c',
)
drill_dependencies = [app_deploy_dep, app_runner_dep, copier_dep]
libdrill = static_library('drill', drill_sources, include_directories: source_root, dependencies: drill_dependencies)
drill_dep = declare_dependency(link_with: libdrill, dependencies: drill_dependencies)

unit_tests += [{'folder': 'data/drill', 'dependencies': [drill_dep], 'names': ['drill']}]
fuzzers += [{'name': 'drill', 'dependencies': [drill_dep]}]
