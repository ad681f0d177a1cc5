
container_runtime_sources = files(
  'apparmor.c',
  'bundle.c',
  'capability.c',
  'changes.c',
  'copy-entry.c',
  'copy-tree.c',
  'files-view.c',
  'host-devices.c',
  'json-fields.c',
  'log-driver.c',
  'oom-watch.c',
  'place.c',
  'rootfs.c',
  'seccomp-custom.c',
  'seccomp.c',
  'shim-connection.c',
  'shim-link.c',
  'spec-block-io.c',
  'spec-check.c',
  'spec-defaults.c',
  'spec-discard.c',
  'spec-mounts.c',
  'spec-ports.c',
  'spec-validate.c',
  'spec.c',
  'tree-archive.c',
  'ulimits.c',
  'user.c',
  'volume-options.c',
)
container_runtime_dependencies = [os_dep, shim_dep, container_log_dep, net_dep, image_dep, jansson, dependency('libarchive'), dependency('zlib')]
libcontainer_runtime = static_library('container-runtime', container_runtime_sources, include_directories: source_root,
                                      dependencies: container_runtime_dependencies)
container_runtime_dep = declare_dependency(link_with: libcontainer_runtime, dependencies: container_runtime_dependencies)

test_containers_dep = declare_dependency(compile_args: ['-DTEST_CONTAINERS="@0@/tests/data/containers"'.format(meson.project_source_root())])
unit_tests += [{'folder': 'containers/runtime', 'dependencies': [container_runtime_dep, image_dep, test_containers_dep],
                'names': ['bundle', 'copy-tree', 'host-files', 'place', 'seccomp', 'spec', 'spec-discard', 'ulimits', 'user']}]
fuzzers += [
  {'name': 'container-create', 'dependencies': [container_runtime_dep, image_dep]},
  {'name': 'container-log', 'dependencies': [container_runtime_dep]},
  {'name': 'unpack', 'dependencies': [container_runtime_dep, image_dep]},
]
