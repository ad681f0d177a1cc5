unitfile_sources = files(
  'calendar.c',
  'condition.c',
  'confinement.c',
  'environment-file.c',
  'exec-line.c',
  'known-options.c',
  'known-values.c',
  'name.c',
  'service-options.c',
  'specifier.c',
  'trigger-options.c',
  'unitfile.c',
  'value.c',
  'word.c',
)
libunitfile = static_library('unitfile', unitfile_sources, dependencies: [base_dep])
unitfile_dep = declare_dependency(link_with: libunitfile, dependencies: [base_dep])

unit_tests += [{'folder': 'units/file', 'dependencies': [unitfile_dep], 'names': [
  'calendar', 'condition', 'confinement', 'environment-file', 'exec-line', 'known-values', 'name', 'service-options', 'specifier', 'trigger-options', 'unitfile', 'value',
]}]
fuzzers += [
  {'name': 'calendar', 'dependencies': [unitfile_dep]},
  {'name': 'environment-file', 'dependencies': [unitfile_dep]},
  {'name': 'unitfile', 'dependencies': [unitfile_dep]},
  {'name': 'exec-line', 'dependencies': [unitfile_dep]},
]
