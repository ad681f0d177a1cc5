cli_sources += files(
  'certificates.c',
  'change.c',
  'show.c',
  'terms.c',
  'verbs.c',
)
