entrance_sources = files(
  'host.c',
)
entrance_dependencies = [base_dep, jansson, libcrypto]
libentrance = static_library('entrance', entrance_sources, include_directories: source_root,
                             dependencies: entrance_dependencies)
entrance_dep = declare_dependency(link_with: libentrance, dependencies: entrance_dependencies)
