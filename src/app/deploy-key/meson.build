app_deploy_key_sources = files(
  'check.c',
  'data.c',
  'extent.c',
  'harmless.c',
  'keys.c',
  'loss-files.c',
  'loss-variables.c',
  'loss.c',
  'mounts.c',
  'preview.c',
  'refusals.c',
  'shared.c',
  'uses-mounts.c',
  'uses-networks.c',
  'uses.c',
)
libapp_deploy_key = static_library('app-deploy-key', app_deploy_key_sources, include_directories: source_root, dependencies: [app_dep])
app_deploy_key_dep = declare_dependency(link_with: libapp_deploy_key, dependencies: [app_dep])

unit_tests += [{'folder': 'app/deploy-key', 'dependencies': [app_deploy_key_dep], 'names': ['extent', 'loss', 'check', 'preview']}]
fuzzers += [{'name': 'app-deploy-key', 'dependencies': [app_deploy_key_dep]}]
