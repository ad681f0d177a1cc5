nftables = dependency('libnftables')

container_network_sources = files(
  'address-pool.c',
  'bolt.c',
  'bridge-options.c',
  'cluster-document.c',
  'cluster-names.c',
  'cluster-rules.c',
  'cluster.c',
  'conntrack.c',
  'dns-forward.c',
  'dns-message.c',
  'dns-servers.c',
  'docker-ranges.c',
  'echo.c',
  'firewall-plan.c',
  'firewall.c',
  'mender.c',
  'mending.c',
  'network-mend.c',
  'network.c',
  'nft.c',
  'ports.c',
  'resolver.c',
  'route-sizes.c',
  'rules.c',
  'store-port.c',
  'subnet.c',
  'subnet6.c',
  'wireguard-plan.c',
  'wireguard.c',
  'udp-relay.c',
)
libcontainer_network = static_library('container-network', container_network_sources, include_directories: source_root,
                                      dependencies: [os_dep, net_dep, nftables, jansson])
container_network_dep = declare_dependency(link_with: libcontainer_network, dependencies: [os_dep, net_dep, nftables, jansson])

unit_tests += [{'folder': 'containers/network', 'dependencies': [container_network_dep], 'names': ['address-pool', 'bridge-options', 'cluster-document', 'cluster-names', 'cluster-rules', 'dns-message', 'dns-servers', 'docker-ranges', 'firewall-plan', 'mending', 'rules', 'subnet', 'subnet6', 'wireguard-plan']}]
fuzzers += [{'name': 'bridge-options', 'dependencies': [container_network_dep]}]
fuzzers += [{'name': 'cluster-document', 'dependencies': [container_network_dep]}]
fuzzers += [{'name': 'dns-message', 'dependencies': [container_network_dep]}]
fuzzers += [{'name': 'dns-servers', 'dependencies': [container_network_dep]}]
fuzzers += [{'name': 'docker-ranges', 'dependencies': [container_network_dep]}]
fuzzers += [{'name': 'firewall-plan', 'dependencies': [container_network_dep]}]
