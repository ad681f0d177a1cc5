cli_sources += files(
  'login.c',
  'probe.c',
  'reach.c',
  'remote.c',
  'saved.c',
  'select.c',
  'verbs.c',
)
