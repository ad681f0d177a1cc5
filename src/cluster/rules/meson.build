cluster_rules_sources = files(
  'admit.c',
  'census.c',
  'conversion.c',
  'departure.c',
  'founding.c',
  'hello.c',
  'identity.c',
  'join.c',
  'joining.c',
  'keeper.c',
  'keys.c',
  'leaving.c',
  'machine-settings.c',
  'machine.c',
  'port.c',
  'readdressing.c',
  'recovering.c',
  'removing.c',
  'renewal-lead.c',
  'renewal.c',
  'roster-store.c',
  'roster.c',
  'secure.c',
  'self.c',
  'status.c',
)
# Whoever links this brings the two seams, system.h and authority.h.
cluster_rules_dependencies = [invitation_dep, net_dep, jansson]
libcluster_rules = static_library('cluster-rules', cluster_rules_sources, include_directories: source_root,
                                  dependencies: cluster_rules_dependencies)
cluster_rules_dep = declare_dependency(link_with: libcluster_rules, dependencies: cluster_rules_dependencies)
