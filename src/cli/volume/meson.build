cli_sources += files(
  'archive-link.c',
  'archive.c',
  'command.c',
  'copies.c',
  'drill.c',
  'list.c',
  'move.c',
  'orders.c',
  'recover.c',
  'remove.c',
  'rewind.c',
  'volume.c',
)
