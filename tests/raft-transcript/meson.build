raft_transcript = executable('raft-transcript',
  'commands.c',
  'confchange-files.c',
  'environment.c',
  'main.c',
  'print.c',
  'quorum-files.c',
  'script.c',
  dependencies: raft_dep,
  install: false)

transcripts = meson.project_source_root() / 'tests/data/raft'
test('raft-quorum-transcripts', raft_transcript, args: ['--quorum', transcripts / 'quorum'], suite: 'unit')
test('raft-confchange-transcripts', raft_transcript, args: ['--confchange', transcripts / 'confchange'], suite: 'unit')
test('raft-scenario-transcripts', raft_transcript, args: [transcripts / 'scenarios'], suite: 'unit')
test('raft-random-transcripts', raft_transcript, args: [transcripts / 'random'], suite: 'unit')
