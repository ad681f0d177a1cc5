# "faering setup" runs these, in a build tree too.
setup_files = []
foreach name : ['check.awk', 'context.sh', 'facts.sh', 'machine-cluster.sh', 'machine-look.sh', 'machine-packages.sh', 'machine-repository.sh',
                'machine-wait.sh', 'machine.sh', 'main.sh', 'options.sh', 'packages.sh', 'plan.awk', 'restore.sh', 'ssh.sh', 'steps.sh']
  setup_files += fs.copyfile(name, install: true, install_dir: get_option('datadir') / 'faering/setup')
endforeach
