offsite_sources = files(
  'errand.c',
  'images-archive.c',
  'images.c',
  'notes.c',
  'offsite.c',
  'restic.c',
  'restore-homes.c',
  'restore-plan.c',
  'restore.c',
  'save.c',
  'schedule.c',
  'scratch.c',
  'serve.c',
  'settings.c',
  'snapshots.c',
  'unlocked.c',
  'verify.c',
  'writers.c',
)
offsite_dependencies = [app_deploy_dep, fleet_disk_dep]
liboffsite = static_library('offsite', offsite_sources, include_directories: source_root, dependencies: offsite_dependencies)
offsite_dep = declare_dependency(link_with: liboffsite, dependencies: offsite_dependencies)

unit_tests += [{'folder': 'data/offsite', 'dependencies': [offsite_dep], 'names': ['offsite', 'restore-plan']}]
