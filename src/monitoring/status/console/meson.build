console_sources = files(
  'console-cluster.c',
  'console-text.c',
  'console.c',
)
console_dependencies = [assemble_dep, boot_dep]
libconsole = static_library('console', console_sources, include_directories: source_root, dependencies: console_dependencies)
console_dep = declare_dependency(link_with: libconsole, dependencies: console_dependencies)

unit_tests += [{'folder': 'monitoring/status/console', 'dependencies': [console_dep], 'names': ['console-text']}]
