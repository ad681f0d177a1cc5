cli_sources += files(
  'backup.c',
  'passphrase.c',
  'regular.c',
  'restore.c',
  'target.c',
  'verbs.c',
)
