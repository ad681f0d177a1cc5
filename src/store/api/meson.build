libcrypt = dependency('libxcrypt')

api_sources = files(
  'access.c',
  'admin.c',
  'api.c',
  'auth-change.c',
  'auth-json.c',
  'auth-read.c',
  'auth-records.c',
  'auth-rules.c',
  'auth.c',
  'backup.c',
  'basic-auth.c',
  'body-limits.c',
  'catch-up.c',
  'client-urls.c',
  'credentials.c',
  'form.c',
  'guard-handler.c',
  'guard.c',
  'hand-over.c',
  'keys-counts.c',
  'keys-request.c',
  'keys-response.c',
  'keys.c',
  'listings.c',
  'members-request.c',
  'members.c',
  'metrics.c',
  'password-pool.c',
  'password.c',
  'quota.c',
  'stats.c',
)
libstore_api = static_library('store-api', api_sources, include_directories: source_root,
                              dependencies: [net_dep, tree_dep, jansson, openssl_crypto, libcrypt])
store_api_dep = declare_dependency(link_with: libstore_api, include_directories: source_root,
                                   dependencies: [net_dep, tree_dep, libcrypt, openssl_crypto])

# For tests only: the seam's fake, and the handlers over it as a server.
libstore_api_fake = static_library('store-api-fake', 'fake-backend.c', include_directories: source_root,
                                   dependencies: [store_api_dep], build_by_default: false)
store_api_fake_dep = declare_dependency(link_with: libstore_api_fake, dependencies: [store_api_dep])
executable('store-fake-server', 'fake-server.c', include_directories: source_root, dependencies: [store_api_fake_dep],
           install: false)

unit_tests += [{'folder': 'store/api', 'priority': 1, 'dependencies': [store_api_fake_dep], 'names': [
  'access', 'admin', 'auth', 'auth-json', 'auth-rules', 'form', 'guard', 'keys', 'keys-request', 'keys-response', 'quota',
]}]
fuzzers += [
  {'name': 'auth', 'dependencies': [store_api_dep]},
  {'name': 'keys-request', 'dependencies': [store_api_dep]},
  {'name': 'members-request', 'dependencies': [store_api_dep]},
]
