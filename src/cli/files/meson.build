cli_sources += files(
  'gather.c',
)
