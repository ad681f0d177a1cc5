dockerfile_sources = files(
  'dockerfile.c',
  'glob.c',
  'ignore.c',
  'image-settings.c',
  'instruction-check.c',
  'mode.c',
  'mount.c',
  'path.c',
  'words.c',
)
dockerfile_dependencies = [base_dep, jansson]
libdockerfile = static_library('dockerfile', dockerfile_sources, include_directories: source_root, dependencies: dockerfile_dependencies)
dockerfile_dep = declare_dependency(link_with: libdockerfile, dependencies: dockerfile_dependencies)

unit_tests += [{'folder': 'containers/dockerfile', 'dependencies': [dockerfile_dep], 'names': ['dockerfile', 'ignore', 'image-settings', 'mode', 'mount', 'words']}]
fuzzers += [{'name': 'dockerfile', 'dependencies': [dockerfile_dep]}]
