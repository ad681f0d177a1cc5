cli_sources += files(
  'facts.c',
  'machine-group.c',
  'machines.c',
  'print.c',
  'problems.c',
  'status.c',
)
