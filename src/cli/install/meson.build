cli_sources += files(
  'answers.c',
  'config.c',
  'device.c',
  'disks.c',
  'firmware.c',
  'install.c',
  'invitation.c',
  'keys.c',
  'printable.c',
  'questions.c',
)
