fleet_files_sources = files(
  'bundle.c',
  'seal.c',
  'unpack.c',
  'vault-bundles.c',
  'vault-entrance.c',
  'vault-keys.c',
  'vault-logins.c',
  'vault-permissions.c',
  'vault.c',
)
fleet_files_dependencies = [storeclient_dep, os_dep, jansson, libcrypto]
libfleet_files = static_library('fleet-files', fleet_files_sources, include_directories: source_root,
                                dependencies: fleet_files_dependencies)
fleet_files_dep = declare_dependency(link_with: libfleet_files, dependencies: fleet_files_dependencies)

unit_tests += [{'folder': 'fleet/files', 'dependencies': [fleet_files_dep], 'names': ['bundle', 'seal']}]
fuzzers += [{'name': 'sealed-files', 'dependencies': [fleet_files_dep]}]
