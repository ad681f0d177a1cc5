# cluster.yml is also what local machines boot with, in a build tree too.
foreach example : ['boot-at-once.yml', 'claim-address.sh', 'cluster.yml', 'discovery.yml', 'join.yml']
  fs.copyfile(example, install: true, install_dir: get_option('datadir') / 'faering/examples')
endforeach

# The projects that a Compose file can name as faering:NAME. A build tree has a link to each, so it is never out of date.
foreach name : ['postgres']
  fs.copyfile(name + '.edition', install: true, install_dir: get_option('datadir') / 'faering/examples')
  run_command('mkdir', '-p', meson.current_build_dir(), check: true)
  run_command('ln', '-sfn', meson.current_source_dir() / name, meson.current_build_dir() / name, check: true)
  install_subdir(name, install_dir: get_option('datadir') / 'faering/examples', exclude_directories: ['member/__pycache__'])
endforeach
