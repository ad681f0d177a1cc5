cli_sources += files(
  'outlet.c',
  'post.c',
  'receivers.c',
  'serve.c',
  'verbs.c',
  'wake.c',
)
