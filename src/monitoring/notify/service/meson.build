notify_service_sources = files(
  'notify.c',
  'post.c',
  'receiver.c',
  'serve.c',
  'wake.c',
)
notify_service_dependencies = [status_dep]
libnotify_service = static_library('notify-service', notify_service_sources, include_directories: source_root, dependencies: notify_service_dependencies)
notify_service_dep = declare_dependency(link_with: libnotify_service, dependencies: notify_service_dependencies)
