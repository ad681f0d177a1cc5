cli_sources += files(
  'prune.c',
  'read.c',
  'run.c',
  'set.c',
  'show.c',
  'verbs.c',
)
