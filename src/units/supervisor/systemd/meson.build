supervisor_sources += files(
  'bus.c',
  'journal-sync.c',
  'journal.c',
  'own-job.c',
  'request.c',
  'systemd-supervisor.c',
  'unit-files.c',
  'unit-states.c',
)
