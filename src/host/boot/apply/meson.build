boot_apply_sources = files(
  'accounts.c',
  'apply.c',
  'authorized-keys.c',
  'hostname.c',
  'needs.c',
  'root-files.c',
  'root-logins.c',
  'root-users.c',
  'run-script.c',
  'text-diff.c',
  'unit-links.c',
  'unit-manager-init.c',
  'unit-manager-systemd.c',
  'unit-manager.c',
)
boot_apply_dependencies = [dependency('libxcrypt'), boot_config_dep, os_dep, net_dep, libsystemd]
libboot_apply = static_library('boot-apply', boot_apply_sources, include_directories: source_root, dependencies: boot_apply_dependencies)
boot_apply_dep = declare_dependency(link_with: libboot_apply, dependencies: boot_apply_dependencies)

libfake_ops = static_library('fake-ops', 'fake-ops.c', include_directories: source_root, dependencies: [base_dep])
fake_ops_dep = declare_dependency(link_with: libfake_ops, dependencies: [base_dep])
unit_tests += [{'folder': 'host/boot/apply', 'dependencies': [boot_apply_dep, fake_ops_dep], 'names': ['apply', 'root-files', 'text-diff']}]
unit_tests += [{'folder': 'host/boot/apply', 'dependencies': [boot_apply_dep], 'suite': 'hosts', 'names': ['unit-manager-systemd']}]
