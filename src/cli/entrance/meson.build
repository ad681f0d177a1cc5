cli_sources += files(
  'change.c',
  'show.c',
  'state.c',
  'terms.c',
  'verbs.c',
)
