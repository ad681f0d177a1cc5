# cluster.yml is also what local machines boot with, in a build tree too.
foreach example : ['boot-at-once.yml', 'claim-address.sh', 'cluster.yml', 'discovery.yml', 'join.yml']
  fs.copyfile(example, install: true, install_dir: get_option('datadir') / 'faering/examples')
endforeach
install_subdir('postgres', install_dir: get_option('datadir') / 'faering/examples', exclude_directories: ['member/__pycache__'])
