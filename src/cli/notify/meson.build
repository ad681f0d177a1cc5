cli_sources += files(
  'receivers.c',
  'verbs.c',
)
