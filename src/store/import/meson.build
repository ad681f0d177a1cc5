# The data of other stores: etcd's.
store_import_sources = files(
  'etcd-answer.c',
  'etcd-data.c',
  'etcd-request.c',
  'etcd-time.c',
  'etcd-tree.c',
  'etcd-wal.c',
)
store_import_dependencies = [tree_dep, os_dep, jansson]
libstore_import = static_library('store-import', store_import_sources, include_directories: source_root, dependencies: store_import_dependencies)
store_import_dep = declare_dependency(link_with: libstore_import, dependencies: store_import_dependencies)

fuzzers += [{'name': 'etcd-tree', 'dependencies': [store_import_dep]}, {'name': 'etcd-wal', 'dependencies': [store_import_dep]}]
