cli_sources += files(
  'files-request.c',
  'files.c',
)
