cli_sources += files(
  'prune.c',
  'read.c',
  'set.c',
  'show.c',
  'verbs.c',
)
