cli_sources += files(
  'cert.c',
  'create.c',
)
