libgate_receive = static_library('gate-receive', files('receive.c'), include_directories: source_root, dependencies: [copier_archive_dep, app_model_dep])
gate_receive_dep = declare_dependency(link_with: libgate_receive, dependencies: [copier_archive_dep, app_model_dep])
fuzzers += [{'name': 'deploy-archive', 'dependencies': [gate_receive_dep, image_dep]}]

faering_gate = executable('faering-gate',
  files('jail.c', 'key.c', 'main.c', 'open.c', 'relay.c', 'session.c', 'shell.c', 'slots.c', 'sshd-settings.c'),
  include_directories: source_root, dependencies: [gate_receive_dep, cli_dep], install: true,
  install_dir: get_option('libexecdir') / 'faering')
