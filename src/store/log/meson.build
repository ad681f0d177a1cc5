store_log_sources = files(
  'data-directory.c',
  'disk-directory.c',
  'log-format.c',
  'log-recover.c',
  'log.c',
  'snapshot-file.c',
)
libstore_log = static_library('store-log', store_log_sources, include_directories: source_root,
                              dependencies: [raft_dep, os_dep])
store_log_dep = declare_dependency(link_with: libstore_log, dependencies: [raft_dep, os_dep])

libfake_disk = static_library('fake-disk', 'fake-disk.c', include_directories: source_root, dependencies: base_dep)
fake_disk_dep = declare_dependency(link_with: libfake_disk, dependencies: base_dep)

unit_tests += [{'folder': 'store/log', 'priority': 1, 'dependencies': [store_log_dep, fake_disk_dep], 'names': ['data-directory', 'log', 'snapshot-file']}]
fuzzers += [
  {'name': 'log', 'dependencies': [store_log_dep, fake_disk_dep]},
  {'name': 'snapshot-file', 'dependencies': [store_log_dep, fake_disk_dep]},
]
# Minutes in a debug build: a suite of its own, which ./check runs with the release build.
unit_tests += [{'folder': 'store/log', 'dependencies': [store_log_dep, fake_disk_dep], 'names': ['log-damage'],
                'suite': 'damage', 'timeout': 300}]
