cli_sources += files(
  'certificates.c',
  'change.c',
  'logs.c',
  'show.c',
  'terms.c',
  'verbs.c',
)
