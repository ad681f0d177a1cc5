fleet_secrets_sources = files(
  'bundle.c',
  'seal.c',
  'store-bundles.c',
  'store-entrance.c',
  'store-keys.c',
  'store-logins.c',
  'store-permissions.c',
  'store.c',
  'unpack.c',
)
fleet_secrets_dependencies = [storeclient_dep, os_dep, jansson, libcrypto]
libfleet_secrets = static_library('fleet-secrets', fleet_secrets_sources, include_directories: source_root,
                                dependencies: fleet_secrets_dependencies)
fleet_secrets_dep = declare_dependency(link_with: libfleet_secrets, dependencies: fleet_secrets_dependencies)

unit_tests += [{'folder': 'fleet/secrets', 'dependencies': [fleet_secrets_dep], 'names': ['bundle', 'seal']}]
fuzzers += [{'name': 'sealed-files', 'dependencies': [fleet_secrets_dep]}]
