cli_sources += files(
  'print.c',
  'status.c',
)
