cli_sources += files(
  'files.c',
)
