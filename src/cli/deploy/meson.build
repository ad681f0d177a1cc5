cli_sources += files(
  'deploy.c',
  'only.c',
  'proxies.c',
)
