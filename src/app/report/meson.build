app_report_sources = files(
  'notes.c',
)
libapp_report = static_library('app-report', app_report_sources, include_directories: source_root, dependencies: base_dep)
app_report_dep = declare_dependency(link_with: libapp_report, dependencies: base_dep)

unit_tests += [{'folder': 'app/report', 'dependencies': [app_report_dep], 'names': ['notes']}]
