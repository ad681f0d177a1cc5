assemble_sources = files(
  'assemble.c',
  'cluster-link.c',
)
assemble_dependencies = [cluster_dep]
libassemble = static_library('assemble', assemble_sources, include_directories: source_root, dependencies: assemble_dependencies)
assemble_dep = declare_dependency(link_with: libassemble, dependencies: assemble_dependencies)
