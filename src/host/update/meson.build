update_rules_sources = files(
  'rules/entries.c',
  'rules/fleetlock.c',
  'rules/history.c',
  'rules/lock.c',
  'rules/manifest.c',
  'rules/semaphore.c',
  'rules/turn.c',
  'rules/verdict.c',
  'rules/versions.c',
  'rules/window.c',
)
update_rules_dependencies = [base_dep, jansson, libcrypto]
libupdate_rules = static_library('update-rules', update_rules_sources, include_directories: source_root,
                                 dependencies: update_rules_dependencies)
update_rules_dep = declare_dependency(link_with: libupdate_rules, dependencies: update_rules_dependencies)

update_sources = files(
  'agents.c',
  'check.c',
  'disk.c',
  'download.c',
  'fleetlock-server.c',
  'holders.c',
  'host.c',
  'install.c',
  'members.c',
  'settings.c',
  'units.c',
)
update_dependencies = [update_rules_dep, cluster_dep, storeclient_dep, unitfile_dep]
libupdate = static_library('update', update_sources, include_directories: source_root, dependencies: update_dependencies)
update_dep = declare_dependency(link_with: libupdate, dependencies: update_dependencies)

faering_update = executable('faering-update', 'main.c', include_directories: source_root, dependencies: update_dep,
                            install: true, install_dir: get_option('sbindir'))

libfake_system = static_library('fake-system', 'rules/fake-system.c', include_directories: source_root,
                                dependencies: update_rules_dep)
fake_system_dep = declare_dependency(link_with: libfake_system, dependencies: update_rules_dep)
unit_tests += [{'folder': 'host/update/rules', 'dependencies': [fake_system_dep],
                'names': ['lock', 'manifest', 'simulation', 'turn', 'verdict', 'window']}]
foreach name : ['update-lock', 'update-manifest', 'update-records']
  fuzzers += [{'name': name, 'dependencies': [fake_system_dep]}]
endforeach
