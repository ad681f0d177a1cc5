copier_pause_dependencies = [os_dep, net_dep]
libcopier_pause = static_library('copier-pause',
  files('pause-engine.c', 'pause-find.c', 'pause-guard.c', 'pause-hold.c', 'pause-set.c', 'pause.c'),
  include_directories: source_root, dependencies: copier_pause_dependencies)
copier_pause_dep = declare_dependency(link_with: libcopier_pause, dependencies: copier_pause_dependencies)
