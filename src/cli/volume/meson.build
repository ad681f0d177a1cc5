cli_sources += files(
  'list.c',
  'orders.c',
  'volume.c',
)
