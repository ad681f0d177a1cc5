foreach unit : units
  configure_file(input: unit + '.in', output: unit, configuration: unit_values, install: true, install_dir: unit_folder)
endforeach
install_data('faering-backup.timer', 'faering-boot.target', 'faering-boot@.path', 'faering-gate.socket', 'faering-previews.timer', 'faering-store.socket',
             'media-cidata.mount', 'media-configdrive.mount', 'media-configvirtfs.mount', 'media-ovfenv.mount', install_dir: unit_folder)
install_data('90-faering-boot.rules', install_dir: get_option('prefix') / 'lib/udev/rules.d')
configure_file(input: 'faering-unit-names.in', output: 'faering-unit-names', configuration: {'unitdir': unit_folder}, install: true,
               install_dir: fs.parent(unit_folder) / 'system-generators', install_mode: 'rwxr-xr-x')
install_data('faering-boot-network', install_dir: fs.parent(unit_folder) / 'system-generators', install_mode: 'rwxr-xr-x')
