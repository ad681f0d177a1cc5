cli_sources += files(
  'command-run.c',
  'command.c',
  '../app/previews.c', '../app/preview-rules.c',
)
