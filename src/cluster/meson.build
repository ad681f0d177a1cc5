cluster_sources = files(
  'rules/admit.c',
  'authority.c',
  'rules/board.c',
  'rules/conversion.c',
  'join-server.c',
  'rules/join.c',
  'rules/machine.c',
  'rules/renewal.c',
  'services.c',
  'http-link.c',
)
cluster_dependencies = [invitation_dep, daemon_dep, storeclient_dep, os_dep, net_dep]
libcluster = static_library('cluster', cluster_sources, include_directories: source_root, dependencies: cluster_dependencies)
cluster_dep = declare_dependency(link_with: libcluster, dependencies: cluster_dependencies)

faering_join = executable('faering-join', 'main.c', include_directories: source_root, dependencies: cluster_dep, install: true,
           install_dir: get_option('sbindir'))

unit_tests += [{'folder': 'cluster', 'dependencies': [cluster_dep], 'names': ['authority', 'machine']},
               {'folder': 'cluster/rules', 'dependencies': [cluster_dep], 'names': ['join']}]
fuzzers += [{'name': 'cluster-join', 'dependencies': [cluster_dep]}]
