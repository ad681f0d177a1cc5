cli_sources += files(
  'registry.c',
)
