cli_sources += files(
  'machine-group.c',
  'print.c',
  'status.c',
)
