# What every daemon does alike: signals, readiness, sockets of the service manager, TLS flags.
daemon_dependencies = [os_dep, net_dep]
libdaemon = static_library('daemon', 'activation.c', 'group-socket.c', 'resident.c', 'service-manager.c', 'stop-signals.c', 'tls-flags.c', include_directories: source_root, 
                               dependencies: daemon_dependencies)
daemon_dep = declare_dependency(link_with: libdaemon, dependencies: daemon_dependencies)

unit_tests += [{'folder': 'daemon', 'dependencies': [daemon_dep], 'names': ['activation', 'service-manager', 'stop-signals']}]
