cli_sources += files(
  'deploy.c',
)
