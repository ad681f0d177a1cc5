cluster_sources = files(
  'admit.c',
  'authority.c',
  'board.c',
  'conversion.c',
  'join-server.c',
  'join.c',
  'machine.c',
  'renewal.c',
  'services.c',
  'http-link.c',
)
cluster_dependencies = [invitation_dep, daemon_dep, storeclient_dep, os_dep, net_dep]
libcluster = static_library('cluster', cluster_sources, include_directories: source_root, dependencies: cluster_dependencies)
cluster_dep = declare_dependency(link_with: libcluster, dependencies: cluster_dependencies)

faering_join = executable('faering-join', 'main.c', include_directories: source_root, dependencies: cluster_dep, install: true,
           install_dir: get_option('sbindir'))

unit_tests += [{'folder': 'cluster', 'dependencies': [cluster_dep], 'names': ['authority', 'join', 'machine']}]
fuzzers += [{'name': 'cluster-join', 'dependencies': [cluster_dep]}]
