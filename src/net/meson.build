# llhttp where it is installed (Debian 13), else http-parser (Debian 12): see http-library.h.
http_library = dependency('libllhttp', version: '>=9.2', required: false)
http_library_source = 'http-library-llhttp.c'
if not http_library.found()
  http_library = compiler.find_library('http_parser')
  http_library_source = 'http-library-http-parser.c'
endif
openssl = dependency('openssl', version: '>=3.0')

net_sources = files(
  'address.c',
  'blocklist.c',
  'http-client.c',
  'http-connection.c',
  'http-file.c',
  'http-keep.c',
  http_library_source,
  'http-parse.c',
  'http-request.c',
  'http-server.c',
  'http-turns.c',
  'http-wait.c',
  'http.c',
  'json-call.c',
  'json-request.c',
  'own-address.c',
  'relay.c',
  'splice.c',
  'stream.c',
  'tls-ciphers.c',
  'tls-clients.c',
  'tls-context.c',
  'tls-filter.c',
  'tls-log.c',
  'tls-self-signed.c',
  'tls-text.c',
  'url.c',
)
libnet = static_library('net', net_sources, include_directories: source_root,
                        dependencies: [base_dep, libuv, http_library, jansson, openssl])
net_dep = declare_dependency(link_with: libnet, dependencies: [base_dep, libuv, http_library, jansson, openssl])

unit_tests += [{'folder': 'net', 'priority': 1, 'dependencies': [net_dep], 'names': ['http-client', 'http-parse', 'http-server', 'http-tls', 'tls', 'url']}]
fuzzers += [{'name': 'http', 'dependencies': [net_dep]}, {'name': 'tls', 'dependencies': [net_dep]}]
