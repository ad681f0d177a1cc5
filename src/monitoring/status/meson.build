status_sources = files(
  'backup-record.c',
  'consequences.c',
  'costs.c',
  'daemons.c',
  'data.c',
  'drills.c',
  'entrance-addresses.c',
  'entrance-errors.c',
  'entrance.c',
  'facts.c',
  'firewalls.c',
  'fleet-ports.c',
  'gaps.c',
  'ill-machine.c',
  'ill-problems.c',
  'images.c',
  'impact.c',
  'machines.c',
  'network.c',
  'next-attempt.c',
  'offsite.c',
  'problems.c',
  'mirrors.c',
  'recovery.c',
  'resources.c',
  'roles.c',
  'same-data.c', 'starts.c',
  'units.c',
  'ways.c',
  'writers.c',
)
status_dependencies = [drill_dep, offsite_dep, notify_dep, entrance_dep]
libstatus = static_library('status', status_sources, include_directories: source_root, dependencies: status_dependencies)
status_dep = declare_dependency(link_with: libstatus, dependencies: status_dependencies)

unit_tests += [{'folder': 'monitoring/status', 'dependencies': [status_dep], 'names': ['firewalls', 'illness', 'next-attempt', 'report']}]
fuzzers += [{'name': 'offsite', 'dependencies': [status_dep]}]
