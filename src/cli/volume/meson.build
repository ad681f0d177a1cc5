cli_sources += files(
  'list.c',
  'orders.c',
  'remove.c',
  'volume.c',
)
