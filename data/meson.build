# In a build tree units and the example lie below data/ too, where local machines find them.
unit_folder = get_option('unitdir') != '' ? get_option('unitdir') : get_option('prefix') / 'lib/systemd/system'
# `systemctl enable` gives a unit these names. Where packages own them, links that are installed take their place.
with_aliases = get_option('unit_aliases')
unit_values = configuration_data({
  'bindir': get_option('prefix') / get_option('bindir'),
  'sbindir': get_option('prefix') / get_option('sbindir'),
  'libexecdir': get_option('prefix') / get_option('libexecdir'),
  'store_alias': with_aliases ? 'Alias=etcd.service etcd2.service' : '',
  'containers_alias': with_aliases ? 'Alias=docker.service' : '',
  'fleet_alias': with_aliases ? 'Alias=fleet.service' : '',
})
units = [
  'faering-assemble.service',
  'faering-backup.service',
  'faering-boot-check.service',
  'faering-boot-cidata.service',
  'faering-boot-cloud.service',
  'faering-boot-cmdline.service',
  'faering-boot-configdrive.service',
  'faering-boot-configvirtfs.service',
  'faering-boot-identity.service',
  'faering-boot-oem.service',
  'faering-boot-ovfenv.service',
  'faering-boot.service',
  'faering-boot@.service',
  'faering-containers.service',
  'faering-fleet.service',
  'faering-fleetlock.service',
  'faering-gate-open.service',
  'faering-gate@.service',
  'faering-join.service',
  'faering-notify-boot.service',
  'faering-previews.service',
  'faering-store.service',
  'locksmithd.service',
  'update-engine.service',
]
subdir('systemd')
install_data('sysusers.d/faering-store.conf', install_dir: get_option('prefix') / 'lib/sysusers.d')
configure_file(input: 'sysusers.d/faering-deploy.conf.in', output: 'faering-deploy.conf', configuration: unit_values, install: true,
               install_dir: get_option('prefix') / 'lib/sysusers.d')
meson.add_install_script('after-install.sh', get_option('prefix') / 'lib/sysusers.d/faering-store.conf',
                         get_option('prefix') / 'lib/sysusers.d/faering-deploy.conf')
subdir('dashboard')
subdir('examples')
subdir('grafana')
subdir('prometheus')
subdir('remote')
subdir('setup')

# Not by default: other packages may have files of these names.
if get_option('old_names')
  foreach name : ['etcdctl', 'fleetctl', 'docker', 'coreos-cloudinit']
    install_symlink(name, install_dir: get_option('bindir'), pointing_to: 'faering')
  endforeach
  install_symlink('etcd', install_dir: get_option('bindir'), pointing_to: '..' / get_option('sbindir') / 'faering-store')
  old_units = {
    'etcd.service': 'faering-store.service',
    'etcd.socket': 'faering-store.socket',
    'etcd2.service': 'faering-store.service',
    'etcd2.socket': 'faering-store.socket',
    'fleet.service': 'faering-fleet.service',
    'docker.service': 'faering-containers.service',
  }
  foreach name, unit : old_units
    install_symlink(name, install_dir: unit_folder, pointing_to: unit)
  endforeach
endif
