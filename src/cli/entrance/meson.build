cli_sources += files(
  'address.c',
  'certificates.c',
  'change.c',
  'dns.c',
  'logs.c',
  'show.c',
  'terms.c',
  'verbs.c',
)
