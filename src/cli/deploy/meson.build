cli_sources += files(
  'deploy.c',
  'dns.c',
  'only.c',
  'proxies.c',
  'push-plan.c',
  'push.c',
  'shipped.c',
  'variables-plan.c',
  'variables.c',
)
