container_engine_sources = files(
  'attach.c',
  'build-blocklist.c',
  'call.c',
  'cgroup-gate.c',
  'cluster-place.c',
  'container-id.c',
  'container-record.c',
  'container.c',
  'dependents.c',
  'endpoint-list.c',
  'endpoint-names.c',
  'endpoints.c',
  'engine-clear.c',
  'engine-create.c',
  'engine-host.c',
  'engine-recover.c',
  'engine.c',
  'events.c',
  'exec.c',
  'files.c',
  'guarded.c',
  'health.c',
  'launch.c',
  'life.c',
  'links.c',
  'modify.c',
  'names.c',
  'network-care.c',
  'network-ranges.c',
  'networks.c',
  'past-output.c',
  'record-write.c',
  'remove.c',
  'runtime-command.c',
  'runtime-reason.c',
  'second-writer.c',
  'stop-jobs.c',
  'usage.c',
  'volume-bind.c',
  'volume-fill.c',
  'volume-mount.c',
  'volume-store.c',
  'volumes.c',
)
container_engine_dependencies = [image_dep, container_runtime_dep, container_network_dep, os_dep, net_dep, jansson]
libcontainer_engine = static_library('container-engine', container_engine_sources, include_directories: source_root,
                                     dependencies: container_engine_dependencies)
container_engine_dep = declare_dependency(link_with: libcontainer_engine, dependencies: container_engine_dependencies)

unit_tests += [{'folder': 'containers/engine', 'dependencies': [container_engine_dep], 'names': ['container-id', 'exec', 'runtime-reason', 'stop-jobs']}]
unit_tests += [{'folder': 'containers/engine', 'dependencies': [container_engine_dep], 'names': ['endpoint-names']}]
fuzzers += [{'name': 'runtime-reason', 'dependencies': [container_engine_dep]}]
fuzzers += [{'name': 'stop-jobs', 'dependencies': [container_engine_dep]}]
