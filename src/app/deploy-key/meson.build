app_reach_sources = files(
  'check.c',
  'data.c',
  'extent.c',
  'keys.c',
  'loss-files.c',
  'loss-variables.c',
  'loss.c',
  'mounts.c',
  'shared.c',
  'uses-mounts.c',
  'uses-networks.c',
  'uses.c',
)
libapp_reach = static_library('app-reach', app_reach_sources, include_directories: source_root, dependencies: [app_dep])
app_reach_dep = declare_dependency(link_with: libapp_reach, dependencies: [app_dep])

unit_tests += [{'folder': 'app/deploy-key', 'dependencies': [app_reach_dep], 'names': ['extent', 'loss', 'reach']}]
fuzzers += [{'name': 'app-reach', 'dependencies': [app_reach_dep]}]
