cli_sources += files(
  'boot.c',
  'plan.c',
  'status.c',
  'verbs.c',
)
