# Also for fleet, which reads the logs of applications without the engine.
container_log_sources = files('kept-logs.c', 'log-read.c')
container_log_dependencies = [os_dep, shim_dep, jansson, dependency('zlib')]
libcontainer_log = static_library('container-log', container_log_sources, include_directories: source_root,
                                  dependencies: container_log_dependencies)
container_log_dep = declare_dependency(link_with: libcontainer_log, dependencies: container_log_dependencies)

unit_tests += [{'folder': 'containers/log', 'dependencies': [container_log_dep], 'names': ['kept-logs', 'log-read']}]
