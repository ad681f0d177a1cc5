cli_sources += files(
  'data.c',
  'entrance.c',
  'facts.c',
  'machine-group.c',
  'machines.c',
  'network.c',
  'print.c',
  'problems.c',
  'status.c',
)
