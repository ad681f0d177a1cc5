libsystemd = dependency('libsystemd')
libarchive = dependency('libarchive')
# These are loaded when they are needed: library.h
library_headers = []
foreach library : [libsystemd, libarchive, dependency('libcurl')]
  library_headers += library.partial_dependency(compile_args: true, includes: true)
endforeach
libdl = compiler.find_library('dl', required: false)
libmnl = dependency('libmnl')

os_sources = files(
  'announce.c',
  'caller-files.c',
  'caller-link.c',
  'caller-output.c',
  'caller-stage.c',
  'caller.c',
  'cgroup-place.c',
  'cgroup.c',
  'confined.c',
  'disk-reserve.c',
  'file.c',
  'folder.c',
  'freezer.c',
  'hidden-input.c',
  'libarchive.c',
  'libcurl.c',
  'library.c',
  'libsystemd.c',
  'link-lease.c',
  'link.c',
  'listeners.c',
  'machine-state.c',
  'neighbor.c',
  'port-trial.c',
  'process-child.c',
  'process-options.c',
  'process.c',
  'routes.c',
  'run-program.c',
  'socket-holder.c',
  'socket-owner.c',
  'start-program.c',
  'tcp-abort.c',
  'unix-socket.c',
  'user-file.c',
)
os_dependencies = [base_dep, libuv, library_headers, libdl, libmnl]
libos = static_library('os', os_sources, include_directories: source_root, dependencies: os_dependencies)
os_dep = declare_dependency(link_with: libos, dependencies: os_dependencies)

unit_tests += [{'folder': 'os', 'dependencies': [os_dep], 'names': ['caller', 'cgroup', 'file', 'folder', 'link', 'link-lease', 'neighbor', 'port-trial', 'process', 'run-program', 'socket-holder', 'socket-owner', 'start-program', 'user-file']}]
