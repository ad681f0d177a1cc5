cli_sources += files(
  'read.c',
  'set.c',
  'show.c',
  'verbs.c',
)
