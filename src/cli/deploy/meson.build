cli_sources += files(
  'deploy.c',
  'dns.c',
  'only.c',
  'proxies.c',
  'variables-plan.c',
  'variables.c',
)
