# faering-waiter must stay small: of the shared libraries it needs only libc.
libapp_waiter = static_library('app-waiter', 'excerpt.c', 'unit-output.c', 'waiter.c', include_directories: source_root, dependencies: os_dep)
app_waiter_dep = declare_dependency(link_with: libapp_waiter, dependencies: os_dep)
executable('faering-waiter', 'waiter-main.c', include_directories: source_root, dependencies: app_waiter_dep, install: true,
           install_dir: get_option('libexecdir') / 'faering')

app_runner_sources = files(
  'container.c',
  'instance.c',
  'rights.c',
  'seed.c',
)
app_runner_dependencies = [app_waiter_dep, app_dep, dockerclient_dep]
libapp_runner = static_library('app-runner', app_runner_sources, include_directories: source_root, dependencies: app_runner_dependencies)
app_runner_dep = declare_dependency(link_with: libapp_runner, dependencies: app_runner_dependencies)

unit_tests += [{'folder': 'app/runner', 'dependencies': [app_runner_dep], 'names': ['excerpt', 'rights']}]
