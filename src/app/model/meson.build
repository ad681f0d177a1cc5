app_model_sources = files(
  'application.c',
  'commit.c',
  'databases.c',
  'deploy-key.c',
  'edition.c',
  'head.c',
  'instance.c',
  'lost-jobs.c',
  'names.c',
  'origin.c',
  'pairs.c',
  'queue.c',
  'sharing.c',
  'units.c',
  'version-json.c',
  'version.c',
  'writes.c',
)
app_model_dependencies = [fleet_unit_dep]
libapp_model = static_library('app-model', app_model_sources, include_directories: source_root, dependencies: app_model_dependencies)
app_model_dep = declare_dependency(link_with: libapp_model, dependencies: app_model_dependencies)

unit_tests += [{'folder': 'app/model', 'dependencies': [app_model_dep], 'names': ['commit', 'edition', 'lost-jobs', 'queue']}]
