cli_sources = files(
  'confirm.c',
  'files-request.c',
  'fleet-context.c',
  'fleet-group.c',
  'fleet-requests.c',
  'group.c',
  'hints.c',
  'listing.c',
  'refuse-context.c',
  'table.c',
  'this-machine.c',
  'verb-help.c',
  'verb-read.c',
  'verb.c',
)
subdir('app')
subdir('backup')
subdir('boot')
subdir('cert')
subdir('cluster')
subdir('containers')
subdir('context')
subdir('dashboard')
subdir('deploy')
subdir('entrance')
subdir('events')
subdir('files')
subdir('fleet')
subdir('gate')
subdir('host')
subdir('local')
subdir('machine')
subdir('notify')
subdir('offsite')
subdir('registry')
subdir('restore')
subdir('setup')
subdir('status')
subdir('store')
subdir('volume')
cli_dependencies = [installer_dep, dashboard_dep, notify_service_dep, console_dep, status_dep, assemble_dep, offsite_dep, app_runner_dep, app_deploy_dep, app_rollout_dep, dockerclient_dep, app_dep, entrance_dep, notify_dep, dockerfile_dep, shim_dep, engine_files_dep, store_import_dep, store_cluster_dep, storeclient_dep, store_replica_dep, fleet_unit_dep, fleet_secrets_dep, boot_dep, machine_dep, cluster_dep, backup_dep, update_dep, libcrypt]
# The folders here have the names of top folders, and must not hide their headers.
libcli = static_library('cli', cli_sources, include_directories: source_root, implicit_include_directories: false,
                        dependencies: cli_dependencies)
cli_dep = declare_dependency(link_with: libcli, dependencies: cli_dependencies)
faering = executable('faering', 'main.c', include_directories: source_root, implicit_include_directories: false, dependencies: cli_dep,
           install: true)

unit_tests += [{'folder': 'cli', 'dependencies': [cli_dep], 'names': ['listing', 'verb-read']}]
unit_tests += [{'folder': 'cli/backup', 'dependencies': [cli_dep], 'names': ['regular']}]
unit_tests += [{'folder': 'cli/context', 'dependencies': [cli_dep], 'names': ['rules']}]
fuzzers += [{'name': 'script-link', 'dependencies': [cli_dep]}]
fuzzers += [{'name': 'template', 'dependencies': [cli_dep]}, {'name': 'gate-command', 'dependencies': [cli_dep]}]
unit_tests += [{'folder': 'cli/containers', 'dependencies': [cli_dep], 'names': ['spec', 'template']}]
unit_tests += [{'folder': 'cli/fleet', 'dependencies': [cli_dep], 'names': ['majority', 'mirror-loss']}]
unit_tests += [{'folder': 'cli/store', 'dependencies': [cli_dep], 'names': ['flags', 'target']}]
