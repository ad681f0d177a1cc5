cluster_sources = files(
  'absence.c',
  'authority-keys.c',
  'authority-read.c',
  'authority.c',
  'clients.c',
  'gate.c',
  'join-server.c',
  'pem.c',
  'sshd.c',
  'system-files.c',
  'system-follow.c',
  'system-knock.c',
  'system-machine.c',
  'system-network.c',
  'system-services.c',
  'system-store.c',
  'system.c',
  'tls-files.c',
  'http-link.c',
)
cluster_dependencies = [cluster_rules_dep, invitation_dep, daemon_dep, storeclient_dep, os_dep, net_dep]
libcluster = static_library('cluster', cluster_sources, include_directories: source_root, dependencies: cluster_dependencies)
cluster_dep = declare_dependency(link_with: libcluster, dependencies: cluster_dependencies)

faering_join = executable('faering-join', 'main.c', include_directories: source_root, dependencies: cluster_dep, install: true,
           install_dir: get_option('sbindir'))

unit_tests += [{'folder': 'cluster', 'dependencies': [cluster_dep], 'names': ['authority', 'clients']},
               {'folder': 'cluster/rules', 'dependencies': [cluster_dep], 'names': ['join']}]
fuzzers += [{'name': 'cluster-join', 'dependencies': [cluster_dep]}, {'name': 'client-record', 'dependencies': [cluster_dep]}]
