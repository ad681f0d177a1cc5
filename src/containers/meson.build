subdir('dockerfile')
subdir('image')
subdir('peers')
subdir('shim')
subdir('log')
subdir('runtime')
subdir('network')
subdir('engine')
subdir('build')
subdir('buildkit')
subdir('api')

containers_sources = files('api-sockets.c', 'daemon-file.c', 'server.c', 'settings.c')
containers_dependencies = [container_api_dep, container_engine_dep, peers_dep, daemon_dep]
libcontainers = static_library('containers', containers_sources, include_directories: source_root, dependencies: containers_dependencies)
containers_dep = declare_dependency(link_with: libcontainers, dependencies: containers_dependencies)

faering_containers = executable('faering-containers', 'main.c', include_directories: source_root, dependencies: containers_dep, install: true,
           install_dir: get_option('sbindir'))
