fleet_agent_local_sources = files(
  'health-probe.c',
  'local-containers.c',
  'local-copier.c',
  'local-echo.c',
  'local-fence.c',
  'local-kills.c',
  'local-machine.c',
  'local-network.c',
  'local-probes.c',
  'local-services.c',
  'local-stalls.c',
)
fleet_agent_local_dependencies = [fleet_agent_dep, engine_files_dep]
libfleet_agent_local = static_library('fleet-agent-local', fleet_agent_local_sources, dependencies: fleet_agent_local_dependencies)
fleet_agent_local_dep = declare_dependency(link_with: libfleet_agent_local, dependencies: fleet_agent_local_dependencies)
