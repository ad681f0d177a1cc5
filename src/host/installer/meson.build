installer_sources = files(
  'answers.c',
  'device.c',
  'disks.c',
  'firmware.c',
  'invitation.c',
  'key-block.c',
  'keys.c',
  'printable.c',
)
installer_dependencies = [boot_dep, cluster_dep]
libinstaller = static_library('installer', installer_sources, include_directories: source_root, dependencies: installer_dependencies)
installer_dep = declare_dependency(link_with: libinstaller, dependencies: installer_dependencies)

unit_tests += [{'folder': 'host/installer', 'dependencies': [installer_dep], 'names': ['install']}]
fuzzers += [{'name': 'install', 'dependencies': [installer_dep]}]
