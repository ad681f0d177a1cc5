cli_sources += files(
  'daemon.c',
  'down.c',
  'exec-terminal.c',
  'exec.c',
  'local.c',
  'ready.c',
  'status.c',
  'up.c',
)
