entrance_sources = files(
  'acme-failure.c',
  'address-priority.c',
  'address-summary.c',
  'address.c',
  'domain.c',
  'faults.c',
  'haproxy-await.c',
  'haproxy-backend.c',
  'haproxy-frontend.c',
  'haproxy-log.c',
  'haproxy-passthrough.c',
  'haproxy.c',
  'host.c',
  'keepalived.c',
  'log.c',
  'open-requests.c',
  'plan.c',
  'route.c',
  'settings.c',
  'sshd.c',
  'steer.c',
)
entrance_dependencies = [base_dep, unitfile_dep, jansson]
libentrance = static_library('entrance', entrance_sources, include_directories: source_root,
                             dependencies: entrance_dependencies)
entrance_dep = declare_dependency(link_with: libentrance, dependencies: entrance_dependencies)

unit_tests += [{'folder': 'fleet/entrance/rules', 'dependencies': [entrance_dep], 'names': ['acme-failure', 'address', 'faults', 'haproxy', 'log', 'open-requests', 'orders', 'plan', 'settings', 'sshd']}]
fuzzers += [{'name': 'entrance', 'dependencies': [entrance_dep]}, {'name': 'entrance-orders', 'dependencies': [entrance_dep]},
            {'name': 'entrance-address', 'dependencies': [entrance_dep]}, {'name': 'entrance-record', 'dependencies': [entrance_dep]},
            {'name': 'entrance-sshd', 'dependencies': [entrance_dep]}]
