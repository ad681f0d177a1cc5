cli_sources += files(
  'dashboard.c',
  'place.c',
)
