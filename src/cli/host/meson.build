cli_sources += files(
  'host.c',
  'identity.c',
  'install-config.c',
  'install-questions.c',
  'install.c',
  'status.c',
  'unlock.c',
  'update.c',
)
