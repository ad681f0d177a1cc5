libnghttp2 = dependency('libnghttp2')

grpc_sources = files('connection.c', 'frame.c')
libgrpc = static_library('grpc', grpc_sources, include_directories: source_root, dependencies: [net_dep, libnghttp2])
grpc_dep = declare_dependency(link_with: libgrpc, dependencies: [net_dep, libnghttp2])

unit_tests += [{'folder': 'net/grpc', 'dependencies': [grpc_dep], 'names': ['connection', 'frame']}]
fuzzers += [{'name': 'grpc', 'dependencies': [grpc_dep]}]
