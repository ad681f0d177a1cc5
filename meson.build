# The first line of debian/changelog is the only place that has the version.
project('faering', 'c',
  version: run_command('sed', '-n', '1s/^faering (\\(.*\\)).*/\\1/p', files('debian/changelog'), check: true).stdout().strip(),
  license: 'Apache-2.0',
  meson_version: '>=1.0.0',
  default_options: ['c_std=gnu17', 'warning_level=2', 'werror=true', 'b_ndebug=false', 'buildtype=debugoptimized'])

compiler = meson.get_compiler('c')
fs = import('fs')

add_project_arguments('-D_GNU_SOURCE', language: 'c')
add_project_arguments(compiler.get_supported_arguments(
  '-Wshadow',
  '-Wstrict-prototypes',
  '-Wmissing-prototypes',
  '-Wold-style-definition',
  '-Wmissing-declarations',
  '-Wpointer-arith',
  '-Wwrite-strings',
  '-Wundef',
  '-Wvla',
  '-Wformat=2',
  '-Wimplicit-fallthrough',
  '-Wredundant-decls',
  '-Wnested-externs',
  '-Winit-self',
  '-Wlogical-op',
  '-Wduplicated-cond',
  '-Wdate-time',
  '-Wno-gnu',
  '-fno-strict-aliasing',
  '-fno-common',
  '-fstack-protector-strong',
  '-fstack-clash-protection',
  '-fcf-protection',
  '-ffunction-sections',
  '-fdata-sections',
), language: 'c')
add_project_link_arguments(compiler.get_supported_link_arguments(
  '-Wl,--gc-sections', '-Wl,-z,relro', '-Wl,-z,now', '-Wl,-z,noexecstack'), language: 'c')
if get_option('b_sanitize') == 'none' and get_option('optimization') not in ['0', 'g']
  add_project_arguments('-U_FORTIFY_SOURCE', '-D_FORTIFY_SOURCE=2', language: 'c')
endif

if get_option('fuzz') # the libraries, too, tell the fuzzer where it has been
  add_project_arguments('-fsanitize=fuzzer-no-link', language: 'c')
endif

source_root = include_directories('src')
cmocka = dependency('cmocka', required: get_option('tests'))
with_tests = cmocka.found()

# Each folder adds to these: test programs test-NAME.c beside the module, and fuzzers tests/fuzz/fuzz-NAME.c. Suite 'hosts':
# needs a machine with systemd as its first process. 'parts': the program runs once with each of these arguments. 'priority':
# long ones start first.
unit_tests = []
fuzzers = []

subdir('data')
subdir('src')
# The packages are built from a tree that may lack this folder.
if not get_option('tests').disabled()
  subdir('tests')
endif

if get_option('manual')
  daemons = [faering_boot, faering_containers, faering_fleet, faering_init, faering_join, faering_machines, faering_store, faering_update]
  manual_files = []
  manual_folders = []
  foreach page : ['faering', 'faering-app', 'faering-boot', 'faering-cert', 'faering-cluster', 'faering-containers', 'faering-context', 'faering-entrance',
                  'faering-files', 'faering-fleet', 'faering-host', 'faering-local', 'faering-machine', 'faering-notify', 'faering-offsite', 'faering-registry',
                  'faering-store', 'faering-volume']
    manual_files += page + '.1'
    manual_folders += get_option('mandir') / 'man1'
  endforeach
  foreach name : ['coreos-cloudinit', 'docker', 'etcdctl', 'fleetctl']
    manual_files += name + '.1'
    manual_folders += get_option('old_names') ? get_option('mandir') / 'man1' : false
  endforeach
  foreach daemon : daemons
    manual_files += fs.name(daemon.full_path()) + '.8'
    manual_folders += get_option('mandir') / 'man8'
  endforeach
  foreach name : ['faering', 'fleetctl']
    manual_files += [name + '.bash', '_' + name, name + '.fish']
    manual_folders += [get_option('datadir') / 'bash-completion/completions', get_option('datadir') / 'zsh/vendor-completions',
                       get_option('datadir') / 'fish/vendor_completions.d']
  endforeach
  emulator = meson.is_cross_build() ? ['--', find_program('exe_wrapper')] : []
  custom_target('manual', command: [find_program('tools/manual.py'), '@OUTDIR@', faering, daemons, emulator], output: manual_files,
                depends: setup_files, install: true, install_dir: manual_folders)
endif

if with_tests
  foreach group : unit_tests
    foreach name : group['names']
      whole_name = group['folder'].replace('/', '-') + '-' + name
      program = executable('test-' + whole_name, 'src' / group['folder'] / 'test-' + name + '.c',
        include_directories: source_root, dependencies: group['dependencies'] + [cmocka])
      foreach part : group.get('parts', [''])
        test(part == '' ? whole_name : whole_name + '-' + part, program, args: part == '' ? [] : [part],
          suite: group.get('suite', 'unit'), timeout: group.get('timeout', 60), priority: group.get('priority', 0))
      endforeach
    endforeach
  endforeach
endif

test('editions', find_program('tools/editions.py'), args: ['--check'], suite: 'unit')
test('layers', find_program('tools/check-layers'), args: [meson.project_source_root()], suite: 'unit')

# Fuzzers: with -Dfuzz=true as libFuzzer programs; otherwise each runs its corpus, and mutations of it from a fixed seed,
# as a test.
if with_tests and not get_option('fuzz')
  run_corpus = static_library('test-run-corpus', 'tests/fuzz/run-corpus.c', include_directories: source_root, dependencies: base_dep)
endif
foreach fuzzer : fuzzers
  source = 'tests/fuzz/fuzz-' + fuzzer['name'] + '.c'
  if get_option('fuzz')
    executable('fuzz-' + fuzzer['name'], source, include_directories: source_root,
      dependencies: fuzzer['dependencies'], c_args: '-fsanitize=fuzzer', link_args: '-fsanitize=fuzzer')
  elif with_tests
    test('fuzz-' + fuzzer['name'],
      executable('fuzz-' + fuzzer['name'], source, link_whole: run_corpus, include_directories: source_root,
        dependencies: fuzzer['dependencies'] + [base_dep]),
      args: [meson.project_source_root() / 'tests/fuzz/corpus' / fuzzer['name']], suite: 'unit', timeout: 60)
  endif
endforeach
