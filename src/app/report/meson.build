app_report_sources = files(
  'notes.c',
  'tail.c',
  'traces.c',
)
libapp_report = static_library('app-report', app_report_sources, include_directories: source_root, dependencies: base_dep)
app_report_dep = declare_dependency(link_with: libapp_report, dependencies: base_dep)

unit_tests += [{'folder': 'app/report', 'dependencies': [app_report_dep], 'names': ['notes', 'tail']}]
test_traces_dep = declare_dependency(compile_args: ['-DTEST_TRACES="@0@/tests/fuzz/corpus/traces"'.format(meson.project_source_root())])
unit_tests += [{'folder': 'app/report', 'dependencies': [app_report_dep, test_traces_dep], 'names': ['traces']}]
fuzzers += [{'name': 'traces', 'dependencies': [app_report_dep]}]
