base_sources = files(
  'array.c',
  'buffer.c',
  'decimal.c',
  'duration.c',
  'encode.c',
  'error.c',
  'heap.c',
  'help.c',
  'histogram.c',
  'human.c',
  'json-count.c',
  'json-write.c',
  'log.c',
  'machine-names.c',
  'map.c',
  'metrics-text.c',
  'moment.c',
  'oom-score.c',
  'options.c',
  'own-units.c',
  'pass-files.c',
  'process-figures.c',
  'protobuf.c',
  'rate.c',
  'service-names.c',
  'size.c',
  'str.c',
  'suggest.c',
  'table.c',
  'text-file.c',
  'time-text.c',
  'ui.c',
  'utf16.c',
  'wire.c',
  'words.c',
)
configure_file(input: 'version.h.in', output: 'version.h', configuration: {'VERSION': meson.project_version()})
# Of a clone, git knows the commit; of an archive that git made, the file `commit`.
base_commit = fs.read('commit').strip()
base_sources += vcs_tag(command: ['git', '--git-dir=' + meson.project_source_root() / '.git', 'rev-parse', '--short=7', 'HEAD'],
                        fallback: base_commit.startswith('$') ? 'unknown' : base_commit, input: 'version.c.in', output: 'version.c')
# Tests and simulations hash whole trees after each step, and draw many numbers. Unoptimised, that takes most of their time.
libbase_hashes = static_library('base-hashes', 'crc32c.c', 'random.c', 'siphash.c', include_directories: source_root,
                                override_options: get_option('optimization') == '0' ? ['optimization=2'] : [])
libbase = static_library('base', base_sources, include_directories: source_root, link_with: libbase_hashes,
                         dependencies: compiler.find_library('m', required: false))
base_dep = declare_dependency(link_with: libbase, include_directories: source_root)

unit_tests += [{'folder': 'base', 'dependencies': [base_dep], 'names': [
  'array', 'buffer', 'crc32c', 'duration', 'encode', 'error', 'heap', 'help', 'histogram', 'human', 'json-count', 'json-write', 'machine-names', 'map', 'options', 'own-units', 'pass-files', 'protobuf',
  'random', 'service-names', 'str', 'suggest', 'text-file', 'time-text', 'ui', 'wire', 'words',
]}]
unit_tests += [{'folder': 'base', 'dependencies': [base_dep, jansson], 'names': ['json']}]
fuzzers += [{'name': 'duration', 'dependencies': [base_dep]}]
fuzzers += [{'name': 'moment', 'dependencies': [base_dep]}]
fuzzers += [{'name': 'size', 'dependencies': [base_dep]}]
fuzzers += [{'name': 'text-file', 'dependencies': [base_dep]}]
