copier_pause_dependencies = [os_dep, net_dep]
libcopier_pause = static_library('copier-pause',
  files('pause-engine.c', 'pause-find.c', 'pause-guard.c', 'pause-hold.c', 'pause-set.c', 'pause.c'),
  include_directories: source_root, dependencies: copier_pause_dependencies)
copier_pause_dep = declare_dependency(link_with: libcopier_pause, dependencies: copier_pause_dependencies)

copier_archive_dependencies = [os_dep, libarchive, dependency('zlib')]
libcopier_archive = static_library('copier-archive',
  files('archive-attributes.c', 'archive-input.c', 'archive-pack.c', 'archive-unpack.c'),
  implicit_include_directories: false, # our archive.h would hide libarchive's
  include_directories: source_root, dependencies: copier_archive_dependencies)
copier_archive_dep = declare_dependency(link_with: libcopier_archive, dependencies: copier_archive_dependencies)
unit_tests += [{'folder': 'data/copier', 'dependencies': [copier_archive_dep], 'names': ['archive']}]
fuzzers += [{'name': 'volume-archive', 'dependencies': [copier_archive_dep, image_dep]}]

copier_dependencies = [copier_archive_dep, copier_pause_dep, fleet_agent_local_dep, fleet_pair_local_dep, dockerclient_dep]
libcopier = static_library('copier',
  files('archive-job.c',
        'busy.c', 'child.c', 'clear.c', 'clones.c', 'images.c', 'index.c', 'intake-volumes.c', 'intake.c', 'into.c', 'job.c', 'link.c', 'put-back.c', 'ready.c', 'rsync.c', 'scan.c',
        'send-holder.c', 'send-source.c', 'send.c', 'shelf.c', 'snapshot.c', 'unreadable.c', 'view.c', 'writers.c'),
  implicit_include_directories: false, # our link.h would hide the system's
  include_directories: source_root, dependencies: copier_dependencies)
copier_dep = declare_dependency(link_with: libcopier, dependencies: copier_dependencies)
faering_copy = executable('faering-copy', 'main.c', implicit_include_directories: false, include_directories: source_root,
                          dependencies: [copier_dep], install: true, install_dir: get_option('libexecdir') / 'faering')
unit_tests += [{'folder': 'data/copier', 'dependencies': [copier_dep], 'names': ['busy']}]
fuzzers += [{'name': 'copier-lines', 'dependencies': [copier_dep]}]
