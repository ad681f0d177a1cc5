openssl_crypto = dependency('libcrypto')
store_yaml = dependency('yaml-0.1')

subdir('raft')
subdir('client')
subdir('tree')
subdir('client/fake')
subdir('log')
subdir('replica')
subdir('api')
subdir('backup')
subdir('import')
subdir('cluster')
subdir('proxy')

store_sources = files(
  'cluster-key.c',
  'data-owner.c',
  'discover.c',
  'inherited.c',
  'local-socket.c',
  'loop-latency.c',
  'origin.c',
  'proxy-server.c',
  'server-backend.c',
  'server-peer-urls.c',
  'server-members.c',
  'server-moved.c',
  'server-publish.c',
  'server-warnings.c',
  'server.c',
  'settings-advertise.c',
  'settings-discovery.c',
  'settings-file.c',
  'settings-foreign.c',
  'settings-help.c',
  'settings-old.c',
  'settings-proxy.c',
  'settings-tls.c',
  'settings.c',
)
store_dependencies = [daemon_dep, store_import_dep, store_cluster_dep, store_api_dep, store_proxy_dep, store_replica_dep, openssl_crypto, store_yaml]
libstore = static_library('store', store_sources, include_directories: source_root, dependencies: store_dependencies)
store_dep = declare_dependency(link_with: libstore, dependencies: store_dependencies)

faering_store = executable('faering-store', 'main.c', include_directories: source_root, dependencies: store_dep, install: true,
           install_dir: get_option('sbindir'))

unit_tests += [{'folder': 'store', 'dependencies': [store_dep], 'names': ['inherited', 'settings']}]
fuzzers += [{'name': 'settings-file', 'dependencies': [store_dep]}]
