fleet_unit_sources = files(
  'app-names.c',
  'application-keys.c',
        'container-use.c',
  'docker-call.c',
  'fleet-options.c',
  'glob.c',
  'guarded.c',
  'health-check.c',
  'host-name.c',
  'lint-fleet.c',
  'lint-habits.c',
  'lint-network.c',
  'lint-placement.c',
  'lint-systemd.c',
  'lint-volumes.c',
  'lint.c',
  'network-keys.c',
  'path-findings.c',
  'port.c',
        'programs.c',
  'request-wait.c',
  'resources.c',
  'same-data.c',
  'run-mounts.c',
  'state.c',
  'text-files.c',
  'unit.c',
  'validate.c',
  'verdict.c',
  'volume-name.c',
)
libfleet_unit = static_library('fleet-unit', fleet_unit_sources, dependencies: [unitfile_dep, jansson, libcrypto])
fleet_unit_dep = declare_dependency(link_with: libfleet_unit, dependencies: [unitfile_dep, jansson, libcrypto])

fleet_unit_test_dep = declare_dependency(
  dependencies: [fleet_unit_dep],
  compile_args: ['-DTEST_UNITS="@0@/tests/data/units"'.format(meson.project_source_root())])
unit_tests += [{'folder': 'fleet/unit', 'dependencies': [fleet_unit_test_dep], 'names': [
  'application-keys', 'container-use', 'glob', 'guarded', 'health-check', 'host-name', 'lint', 'network-keys', 'programs', 'request-wait', 'resources', 'run-mounts', 'same-data', 'unit', 'validate', 'verdict', 'volume-name',
]}]

fuzzers += [{'name': 'lint', 'dependencies': [fleet_unit_dep]}, {'name': 'resources', 'dependencies': [fleet_unit_dep]},
            {'name': 'application-keys', 'dependencies': [fleet_unit_dep]},
            {'name': 'run-mounts', 'dependencies': [fleet_unit_dep]}]
