cli_sources += files(
  'refuse.c',
  'verbs.c',
)
