app_runner_sources = files(
  'container.c',
  'excerpt.c',
  'seed.c',
  'unit-output.c',
)
app_runner_dependencies = [app_dep, dockerclient_dep]
libapp_runner = static_library('app-runner', app_runner_sources, include_directories: source_root, dependencies: app_runner_dependencies)
app_runner_dep = declare_dependency(link_with: libapp_runner, dependencies: app_runner_dependencies)

unit_tests += [{'folder': 'app/runner', 'dependencies': [app_runner_dep], 'names': ['excerpt']}]
