cli_sources += files(
  'login.c',
  'probe.c',
  'reach.c',
  'refuse.c',
  'remote.c',
  'saved.c',
  'select.c',
  'verbs.c',
)
