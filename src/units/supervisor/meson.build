# What runs units on a machine: systemd, a supervisor of our own, or a fake, behind one seam (supervisor.h).
supervisor_sources = files(
  'kept-state.c',
  'unit-store.c',
  'unit-usage.c',
  'unit-verify.c',
)
subdir('systemd')
subdir('embedded')
supervisor_dependencies = [unitfile_dep, os_dep]
libsupervisor = static_library('supervisor', supervisor_sources, include_directories: source_root, dependencies: supervisor_dependencies)
supervisor_dep = declare_dependency(link_with: libsupervisor, dependencies: supervisor_dependencies)
unit_tests += [{'folder': 'units/supervisor', 'dependencies': [supervisor_dep], 'names': ['kept-state', 'unit-store', 'unit-usage', 'unit-verify']}]
unit_tests += [{'folder': 'units/supervisor/embedded', 'dependencies': [supervisor_dep], 'names': [
  'service-state', 'spawn-request', 'trigger-state', 'unit-log', 'unit-notify', 'unit-record', 'unit-shim',
]}]
fuzzers += [{'name': 'spawn-request', 'dependencies': [supervisor_dep]}, {'name': 'unit-record', 'dependencies': [supervisor_dep]}]

subdir('fake')

# The list of tests that every supervisor must pass.
if with_tests
  libsupervisor_tests = static_library('supervisor-tests', 'test-sequences.c', 'test-supervisor-list.c', include_directories: source_root,
                                       dependencies: [supervisor_dep, cmocka])
  supervisor_tests_dep = declare_dependency(link_with: libsupervisor_tests, dependencies: [supervisor_dep, supervisor_fake_dep])
  unit_tests += [
    {'folder': 'units/supervisor/embedded', 'dependencies': [supervisor_tests_dep],
     'timeout': 180, 'priority': 1, 'names': ['adoption', 'refusals', 'triggers']},
    {'folder': 'units/supervisor/embedded', 'dependencies': [supervisor_tests_dep],
     'timeout': 180, 'priority': 1, 'names': ['embedded-supervisor'], 'parts': ['0', '1', '2', '3']},
    {'folder': 'units/supervisor/fake', 'dependencies': [supervisor_tests_dep], 'names': ['fake-supervisor']},
    {'folder': 'units/supervisor/systemd', 'dependencies': [supervisor_tests_dep], 'suite': 'hosts', 'names': ['systemd-supervisor']},
  ]
endif
