# One runs for each unit: without libraries but our own, of one piece and small where the compiler allows it.
unit_shim_sources = files('birth.c', 'main.c', 'shim-children.c', 'shim-log.c', 'shim-notes.c', 'shim.c', 'spawner.c', '../../../../os/file.c', '../../../../os/process-child.c',
                          '../../../../os/process-options.c', '../spawn-request.c', '../unit-log.c', '../unit-notify.c', '../unit-part.c', '../unit-shim.c')
unit_shim_static = get_option('b_sanitize') == 'none' and compiler.links('int main(void) { return 0; }', args: '-static')
executable('faering-unit-shim', unit_shim_sources, include_directories: source_root, dependencies: base_dep,
           link_args: unit_shim_static ? ['-static'] : [], install: true, install_dir: get_option('libexecdir') / 'faering')
