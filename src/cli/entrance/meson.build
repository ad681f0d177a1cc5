cli_sources += files(
  'certificates.c',
  'change.c',
  'dns.c',
  'logs.c',
  'show.c',
  'terms.c',
  'verbs.c',
)
