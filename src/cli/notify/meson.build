cli_sources += files(
  'notify.c',
  'outlet.c',
  'post.c',
  'receivers.c',
  'serve.c',
  'verbs.c',
  'wake.c',
)
