# A disk that forgets what was not synced (test_kill.py), and one that fails (test_faults.py): preloaded into a server, never a
# part of the product.
if with_tests
  shared_library('forget-disk', 'forget-disk.c', c_args: ['-U_FORTIFY_SOURCE', '-U_FILE_OFFSET_BITS'], link_args: '-ldl')
  shared_library('fail-disk', 'fail-disk.c', c_args: ['-U_FORTIFY_SOURCE', '-U_FILE_OFFSET_BITS'], link_args: '-ldl')
  # A disk that is slow (test_hosts_failover.py).
  shared_library('slow-disk', 'slow-disk.c', link_args: '-ldl')
endif

executable('buildkit-client', 'buildkit-client.c', include_directories: source_root, dependencies: [buildkit_dep])
executable('pause-driver', 'pause-driver.c', dependencies: [copier_pause_dep])
executable('compose-model', 'compose-model.c', dependencies: [compose_dep, os_dep])
