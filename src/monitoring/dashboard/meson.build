dashboard_sources = files(
  'access.c',
  'child.c',
  'commands.c',
  'feed-usage.c',
  'feed.c',
  'server.c',
  'view.c',
)
dashboard_sources += custom_target('dashboard-files', input: dashboard_files, output: 'files.c', command: [files('embed'), '@INPUT@'], capture: true)
dashboard_dependencies = [status_dep]
libdashboard = static_library('dashboard', dashboard_sources, include_directories: source_root, dependencies: dashboard_dependencies)
dashboard_dep = declare_dependency(link_with: libdashboard, dependencies: dashboard_dependencies)

unit_tests += [{'folder': 'monitoring/dashboard', 'dependencies': [dashboard_dep], 'names': ['commands', 'access', 'view']}]
fuzzers += [{'name': 'page-command', 'dependencies': [dashboard_dep]}]
