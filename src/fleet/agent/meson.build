# What decides and does no I/O.
libfleet_reconcile = static_library('fleet-reconcile', files('reconcile.c'), dependencies: [fleet_unit_dep])
fleet_reconcile_dep = declare_dependency(link_with: libfleet_reconcile, dependencies: [fleet_unit_dep])

fleet_agent_sources = files(
  'agent-containers.c',
  'agent-disks.c',
  'agent-fence.c',
  'agent-files.c',
  'agent-health.c',
  'agent-illness.c',
  'agent-memory.c',
  'agent-needs.c',
  'agent-network.c',
  'agent-paths.c',
  'agent-ports.c',
  'agent-roles.c',
  'agent-runs.c',
  'agent-schedules.c',
  'agent-states.c',
  'agent-stops.c',
  'agent-tasks.c',
  'agent-volumes.c',
  'agent-withdrawal.c',
  'agent.c',
  'attempt-retry.c',
  'attempt-watch.c',
  'crashes.c',
  'database-look.c',
  'end-reason.c',
  'failures.c',
  'former-units.c',
  'health.c',
  'touched.c',
  'transient.c',
)
fleet_agent_dependencies = [fleet_unit_dep, fleet_reconcile_dep, fleet_disk_dep, fleet_network_dep, fleet_recovery_dep, fleet_secrets_service_dep, daemon_dep, supervisor_dep]
libfleet_agent = static_library('fleet-agent', fleet_agent_sources, include_directories: source_root,
                                dependencies: fleet_agent_dependencies)
fleet_agent_dep = declare_dependency(link_with: libfleet_agent, dependencies: fleet_agent_dependencies)

unit_tests += [
  {'folder': 'fleet/agent', 'dependencies': [fleet_reconcile_dep], 'names': ['reconcile']},
  {'folder': 'fleet/agent', 'dependencies': [fleet_agent_dep], 'names': ['crashes', 'end-reason', 'failures', 'health', 'transient']},
]
fuzzers += [{'name': 'transient', 'dependencies': [fleet_agent_dep]}]
