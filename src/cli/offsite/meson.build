cli_sources += files(
  'prune.c',
  'read.c',
  'restore-all.c',
  'restore-errands.c',
  'restore-words.c',
  'run.c',
  'set.c',
  'show.c',
  'verbs.c',
)
