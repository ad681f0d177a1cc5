# "faering context script" prints these, in a build tree too.
remote_files = []
foreach name : ['faering', 'install.sh']
  remote_files += fs.copyfile(name, install: true, install_dir: get_option('datadir') / 'faering/remote', install_mode: 'rwxr-xr-x')
endforeach
