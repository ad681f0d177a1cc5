peers_sources = files('announcement.c', 'image-replication.c', 'eviction.c', 'follower.c', 'holders.c', 'kept-images.c', 'peers.c')
libpeers = static_library('peers', peers_sources, include_directories: source_root, dependencies: [storeclient_dep, image_dep])
peers_dep = declare_dependency(link_with: libpeers, dependencies: [storeclient_dep, image_dep])

unit_tests += [{'folder': 'containers/peers', 'dependencies': [peers_dep], 'names': ['holders', 'kept-images']}]
fuzzers += [{'name': 'kept-images', 'dependencies': [peers_dep]}]
