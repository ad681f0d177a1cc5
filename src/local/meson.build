machine_sources = files(
  'answer.c',
  'certificates.c',
  'console.c',
  'disk.c',
  'enter-dev.c',
  'enter-mount.c',
  'enter.c',
  'forward.c',
  'groups.c',
  'hierarchy.c',
  'machine.c',
  'machines-api.c',
  'machines.c',
  'plan.c',
  'programs.c',
  'switch.c',
  'users.c',
)
machine_arguments = [
  '-DFAERING_SBINDIR="@0@"'.format(get_option('prefix') / get_option('sbindir')),
  '-DFAERING_UNITDIR="@0@"'.format(unit_folder),
]
libmachine = static_library('machine', machine_sources, include_directories: source_root, c_args: machine_arguments,
                            dependencies: [supervisor_dep, daemon_dep, cluster_dep])
machine_dep = declare_dependency(link_with: libmachine, dependencies: [supervisor_dep, daemon_dep, cluster_dep])

# The first process of a machine.
init_sources = files(
  'answer.c',
  'hierarchy.c',
  'init-api.c',
  'init.c',
  'root-cgroup.c',
  'system-units.c',
  'unit-condition.c',
  'unit-search.c',
)
libinit = static_library('init', init_sources, include_directories: source_root, dependencies: [supervisor_dep, daemon_dep])
init_dep = declare_dependency(link_with: libinit, dependencies: [supervisor_dep, daemon_dep])

faering_machines = executable('faering-machines', 'machines-main.c', include_directories: source_root, dependencies: machine_dep, install: true,
           install_dir: get_option('sbindir'))
faering_init = executable('faering-init', 'init-main.c', include_directories: source_root, dependencies: init_dep, install: true,
           install_dir: get_option('sbindir'))

unit_tests += [{'folder': 'local', 'dependencies': [machine_dep], 'names': ['console', 'hierarchy', 'plan', 'users']}]
unit_tests += [{'folder': 'local', 'dependencies': [init_dep], 'names': ['system-units']}]
