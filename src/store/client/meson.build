storeclient_sources = files(
  'event-split.c',
  'http-storeclient.c',
  'http-stream.c',
  'node-walk.c',
  'plain-words.c',
  'reply.c',
  'store-link.c',
  'storeclient.c',
  'wait.c',
  'worker-check.c',
)
libstoreclient = static_library('storeclient', storeclient_sources, include_directories: source_root,
                                dependencies: [net_dep])
storeclient_dep = declare_dependency(link_with: libstoreclient, dependencies: [net_dep])

unit_tests += [{'folder': 'store/client', 'dependencies': [storeclient_dep], 'names': ['event-split', 'http-stream', 'node-walk', 'reply', 'wait']}]
fuzzers += [{'name': 'event-split', 'dependencies': [storeclient_dep]},
            {'name': 'store-reply', 'dependencies': [storeclient_dep]}]
