api_images = static_library('containers-images', 'filters.c', 'images.c', 'images-jobs.c', 'images-spared.c', include_directories: source_root, dependencies: [image_dep, peers_dep, container_runtime_dep, container_engine_dep])
container_api_sources = files(
  'api.c',
  'attach.c',
  'build-answer.c',
  'build-cache.c',
  'build-query.c',
  'build.c',
  'buildkit.c',
  'cluster-network.c',
  'commit.c',
  'container-filter.c',
  'containers-change.c',
  'containers-inspect.c',
  'containers-list.c',
  'disk-usage.c',
  'events.c',
  'files.c',
  'image-access.c',
  'info-registries.c',
  'keep.c',
  'logs.c',
  'metrics.c',
  'networks.c',
  'ports.c',
  'routes.c',
  'sizes.c',
  'starts.c',
  'stats.c',
  'system.c',
  'top.c',
  'volumes.c',
  'wait.c',
)
container_api_dependencies = [buildkit_dep, container_build_dep, container_engine_dep, image_dep, peers_dep, net_dep]
libcontainer_api = static_library('container-api', container_api_sources, include_directories: source_root,
                                  dependencies: container_api_dependencies, link_with: api_images)
container_api_dep = declare_dependency(link_with: [libcontainer_api, api_images], dependencies: container_api_dependencies)

unit_tests += [{'folder': 'containers/api', 'dependencies': [container_api_dep], 'names': ['filters', 'ports', 'info-registries']}]
