cli_sources += files(
  'certificates.c',
  'change.c',
  'dns.c',
  'show.c',
  'terms.c',
  'verbs.c',
)
