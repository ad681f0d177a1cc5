compose_sources = files(
  'container.c',
  'document.c',
  'forms.c',
  'load.c',
  'places.c',
  'project.c',
  'schema.c',
  'shape.c',
  'support.c',
  'values.c',
  'variables.c',
)
compose_dependencies = [base_dep, yaml_dep, dockerfile_dep, jansson]
libcompose = static_library('compose', compose_sources, dependencies: compose_dependencies)
compose_dep = declare_dependency(link_with: libcompose, dependencies: compose_dependencies)

unit_tests += [{'folder': 'compose', 'dependencies': [compose_dep], 'names': ['compose']}]
fuzzers += [{'name': 'compose', 'dependencies': [compose_dep]}]
