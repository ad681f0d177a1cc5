context_sources = files(
  'login.c',
  'probe.c',
  'reach.c',
  'remote.c',
  'saved.c',
  'select.c',
)
context_dependencies = [cluster_dep]
libcontext = static_library('context', context_sources, include_directories: source_root, dependencies: context_dependencies)
context_dep = declare_dependency(link_with: libcontext, dependencies: context_dependencies)

unit_tests += [{'folder': 'client/context', 'dependencies': [context_dep], 'names': ['context']}]
fuzzers += [{'name': 'login', 'dependencies': [context_dep]}]
