cli_sources += files(
  'images.c',
  'notes.c',
  'restic.c',
  'restore.c',
  'save.c',
  'serve.c',
  'service.c',
  'set.c',
  'settings.c',
  'show.c',
  'snapshots.c',
  'verbs.c',
)
