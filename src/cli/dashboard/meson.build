cli_sources += files(
  'child.c',
  'commands.c',
  'dashboard.c',
  'feed-usage.c',
  'feed.c',
  'gate.c',
  'place.c',
  'server.c',
  'view.c',
)
cli_sources += custom_target('dashboard-files', input: dashboard_files, output: 'files.c', command: [files('embed'), '@INPUT@'], capture: true)
