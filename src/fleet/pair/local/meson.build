fleet_pair_local_dependencies = [fleet_registry_dep, fleet_disk_dep, daemon_dep]
libfleet_pair_local = static_library('fleet-pair-local', files('local-pairs.c', 'look.c', 'offer.c', 'site.c'), dependencies: fleet_pair_local_dependencies)
fleet_pair_local_dep = declare_dependency(link_with: libfleet_pair_local, dependencies: fleet_pair_local_dependencies)

faering_mirror = executable('faering-mirror', 'main.c', 'dirty-pages.c', 'drbd.c', 'files.c', 'mounts.c', 'users.c', 'volumes.c', include_directories: source_root,
                            implicit_include_directories: false, dependencies: [fleet_pair_local_dep], install: true,
                            install_dir: get_option('libexecdir') / 'faering')

unit_tests += [{'folder': 'fleet/pair/local', 'dependencies': [fleet_pair_local_dep], 'names': ['offer']}]
