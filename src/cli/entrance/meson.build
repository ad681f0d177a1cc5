cli_sources += files(
  'state.c',
  'terms.c',
)
