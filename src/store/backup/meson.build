backup_sources = files(
  'contents.c',
  'sealed.c',
)
backup_dependencies = [tree_dep, store_api_dep, jansson, openssl_crypto]
libbackup = static_library('backup', backup_sources, include_directories: source_root, dependencies: backup_dependencies)
backup_dep = declare_dependency(link_with: libbackup, dependencies: backup_dependencies)

unit_tests += [{'folder': 'store/backup', 'dependencies': [backup_dep], 'names': ['contents', 'sealed']}]
fuzzers += [{'name': 'backup', 'dependencies': [backup_dep]}]
