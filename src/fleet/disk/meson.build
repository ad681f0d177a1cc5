fleet_disk_sources = files(
  'bounded-call.c',
  'disk-probe.c',
  'disk-room.c',
  'disk-watch.c',
  'path-look.c',
  'state-disk.c',
  'volume-disk.c',
)
fleet_disk_dependencies = [fleet_unit_dep, fleet_volume_dep, fleet_illness_dep, os_dep]
libfleet_disk = static_library('fleet-disk', fleet_disk_sources, dependencies: fleet_disk_dependencies)
fleet_disk_dep = declare_dependency(link_with: libfleet_disk, dependencies: fleet_disk_dependencies)

unit_tests += [{'folder': 'fleet/disk', 'dependencies': [fleet_disk_dep], 'names': ['bounded-call', 'disk-room', 'disk-watch']}]
