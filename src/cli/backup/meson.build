cli_sources += files(
  'backup.c',
  'passphrase.c',
  'regular.c',
  'target.c',
)
