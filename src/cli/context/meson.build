cli_sources += files(
  'rules.c',
  'script.c',
  'session.c',
  'supervise.c',
  'verbs.c',
)
