threads = dependency('threads')

boot_sources_dependencies = [boot_config_dep, os_dep, threads]
libboot_sources = static_library('boot-sources', 'azure.c', 'choose.c', 'clouds.c', 'cloudsigma.c', 'fetch-curl.c', 'fetch.c', 'files.c', 'find.c', 'http.c', 'nocloud.c', 'openstack.c', 'vmware.c',
                                 include_directories: source_root, dependencies: boot_sources_dependencies)
boot_sources_dep = declare_dependency(link_with: libboot_sources, dependencies: boot_sources_dependencies)

libfake_fetch = static_library('fake-fetch', 'fake-fetch.c', include_directories: source_root, dependencies: [base_dep])
fake_fetch_dep = declare_dependency(link_with: libfake_fetch, dependencies: [base_dep])
unit_tests += [{'folder': 'host/boot/sources', 'dependencies': [boot_sources_dep, fake_fetch_dep], 'names': ['clouds', 'datasource']}]
fuzzers += [{'name': 'datasource', 'dependencies': [boot_sources_dep]}]
