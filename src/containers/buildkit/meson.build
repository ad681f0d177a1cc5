buildkit_sources = files(
  'agent.c',
  'buildkit.c',
  'cache-calls.c',
  'context.c',
  'file-packet.c',
  'file-sync.c',
  'folder.c',
  'mirror-update.c',
  'output.c',
  'progress.c',
  'sessions.c',
  'solve-request.c',
  'solve.c',
  'texts.c',
)
buildkit_dependencies = [container_build_dep, peers_dep, grpc_dep, libarchive]
libbuildkit = static_library('buildkit', buildkit_sources, include_directories: source_root, dependencies: buildkit_dependencies)
buildkit_dep = declare_dependency(link_with: libbuildkit, dependencies: buildkit_dependencies)

unit_tests += [{'folder': 'containers/buildkit', 'dependencies': [buildkit_dep], 'names': ['file-packet', 'mirror-update', 'solve-request']}]
fuzzers += [{'name': 'buildkit', 'dependencies': [buildkit_dep]}]
