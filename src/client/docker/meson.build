dockerclient_sources = files(
  'client.c',
  'connect.c',
  'credential-helper.c',
  'credentials.c',
  'docker-config.c',
  'env-file.c',
  'events.c',
  'lines.c',
  'transfer.c',
  'tunnel.c',
)
dockerclient_dependencies = [fleetclient_dep]
libdockerclient = static_library('dockerclient', dockerclient_sources, include_directories: source_root, dependencies: dockerclient_dependencies)
dockerclient_dep = declare_dependency(link_with: libdockerclient, dependencies: dockerclient_dependencies)

unit_tests += [{'folder': 'client/docker', 'dependencies': [dockerclient_dep], 'names': ['docker-config', 'env-file']}]
fuzzers += [{'name': 'docker-config', 'dependencies': [dockerclient_dep]}, {'name': 'env-file', 'dependencies': [dockerclient_dep]}]
