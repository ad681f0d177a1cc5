cli_sources += files(
  'command-run.c',
  'command.c',
  'sent.c',
)
