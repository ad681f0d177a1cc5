cli_sources += files(
  'host.c',
  'identity.c',
  'status.c',
  'unlock.c',
  'update.c',
)
