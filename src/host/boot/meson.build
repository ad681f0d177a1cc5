subdir('config')
subdir('sources')
subdir('apply')

boot_dependencies = [boot_sources_dep, boot_apply_dep, libsystemd]
libboot = static_library('boot', 'boot.c', 'include.c', 'instance.c', 'session.c', 'settings.c', 'steps-file.c', include_directories: source_root, dependencies: boot_dependencies)
boot_dep = declare_dependency(link_with: libboot, dependencies: boot_dependencies)

faering_boot = executable('faering-boot', 'main.c', include_directories: source_root, dependencies: boot_dep, install: true,
                          install_dir: get_option('sbindir'))

# Recorded cloud-configs (tests/cloud-config), and our own examples, which must give no report.
if with_tests
  test('cloud-config', find_program('../../../tests/cloud-config/run'), args: [faering_boot], suite: 'unit', timeout: 60)
endif
unit_tests += [{'folder': 'host/boot', 'dependencies': [boot_dep, fake_fetch_dep], 'names': ['include', 'instance', 'settings']}]
fuzzers += [{'name': 'boot-instance', 'dependencies': [boot_dep]}]
