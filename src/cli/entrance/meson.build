cli_sources += files(
  'change.c',
  'show.c',
  'terms.c',
  'verbs.c',
)
