fleet_entrance_sources = files(
  'address-probes.c',
  'address-site.c',
  'address.c',
  'certificate-use.c',
  'certificates.c',
  'entrance.c',
  'lead-unit.c',
  'lead.c',
  'lego.c',
  'request-log.c',
  'task-acme.c',
  'task-claim.c',
  'task-load.c',
  'task-sshd.c',
  'task-steer.c',
  'task.c',
)
fleet_entrance_dependencies = [entrance_dep, cluster_dep, fleet_agent_local_dep, fleet_registry_dep, shim_dep]
libfleet_entrance = static_library('fleet-entrance', fleet_entrance_sources, include_directories: source_root,
                                   implicit_include_directories: false, dependencies: fleet_entrance_dependencies)
fleet_entrance_dep = declare_dependency(link_with: libfleet_entrance, dependencies: fleet_entrance_dependencies)
