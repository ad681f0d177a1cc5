# Small: of the libraries only our own base.
shim_sources = files(
  'log-file.c',
  'log-forward.c',
  'oom-kills.c',
  'protocol.c',
  'runtime-call.c',
  'shim-clients.c',
  'shim-stage.c',
  'shim-streams.c',
  'shim-tell.c',
  'shim.c',
)
libshim = static_library('shim', shim_sources, include_directories: source_root, dependencies: base_dep)
shim_dep = declare_dependency(link_with: libshim, dependencies: base_dep)

# For those who talk to shims without the engine.
libengine_files = static_library('engine-files', 'engine-files.c', include_directories: source_root, dependencies: [base_dep, jansson])
engine_files_dep = declare_dependency(link_with: libengine_files, dependencies: [base_dep, jansson])

executable('faering-shim', 'main.c', include_directories: source_root, dependencies: shim_dep, install: true,
           install_dir: get_option('libexecdir') / 'faering')

unit_tests += [{'folder': 'containers/shim', 'dependencies': [shim_dep], 'names': ['log-file', 'oom-kills', 'protocol']}]
