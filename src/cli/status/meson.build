cli_sources += files(
  'console-cluster.c',
  'console-text.c',
  'console.c',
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
