cli_sources += files(
  'restore.c',
)
