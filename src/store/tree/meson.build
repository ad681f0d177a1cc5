tree_sources = files(
  'apply.c',
  'children.c',
  'command.c',
  'compare.c',
  'event.c',
  'export.c',
  'history.c',
  'hub.c',
  'node.c',
  'path.c',
  'restore.c',
  'snapshot-read.c',
  'snapshot-record.c',
  'snapshot.c',
  'tree-error.c',
  'tree.c',
  'view.c',
  'weight.c',
)
libtree = static_library('store-tree', tree_sources, include_directories: source_root, dependencies: base_dep)
tree_dep = declare_dependency(link_with: libtree, include_directories: source_root, dependencies: base_dep)

# The golden scripts: tests/data/tree/README.md.
tree_scripts_dep = declare_dependency(
  compile_args: '-DTREE_SCRIPTS="@0@"'.format(meson.project_source_root() / 'tests/data/tree'))

unit_tests += [{'folder': 'store/tree', 'priority': 1, 'dependencies': [tree_dep, tree_scripts_dep], 'names': [
  'children', 'command', 'export', 'history', 'hub', 'path', 'scripts', 'snapshot', 'tree', 'view',
]}]

# Allocations of the program fail as the test says.
failing_memory_dep = declare_dependency(link_args: [
  '-Wl,--wrap=malloc', '-Wl,--wrap=calloc', '-Wl,--wrap=realloc', '-Wl,--wrap=reallocarray'])
unit_tests += [{'folder': 'store/tree', 'dependencies': [tree_dep, failing_memory_dep], 'names': ['memory']}]

fuzzers += [
  {'name': 'command', 'dependencies': [tree_dep]},
  {'name': 'store-snapshot', 'dependencies': [tree_dep]},
]
