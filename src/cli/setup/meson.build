cli_sources += files(
  'setup.c',
)
