# "faering setup" runs these, in a build tree too.
setup_files = []
foreach name : ['check.awk', 'machine.sh', 'main.sh', 'plan.awk', 'ssh.sh']
  setup_files += fs.copyfile(name, install: true, install_dir: get_option('datadir') / 'faering/setup')
endforeach
