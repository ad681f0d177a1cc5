compose_sources = files(
  'container.c',
  'document.c',
  'env-files.c',
  'forms.c',
  'inputs.c',
  'load.c',
  'places.c',
  'project.c',
  'schema.c',
  'shape.c',
  'shipped.c',
  'support.c',
  'values.c',
  'variables.c',
)
compose_dependencies = [base_dep, yaml_dep, dockerfile_dep, jansson]
libcompose = static_library('compose', compose_sources, dependencies: compose_dependencies)
compose_dep = declare_dependency(link_with: libcompose, dependencies: compose_dependencies)

unit_tests += [{'folder': 'app/compose', 'dependencies': [compose_dep], 'names': ['compose', 'inputs', 'shipped']}]
fuzzers += [{'name': 'compose', 'dependencies': [compose_dep]}]
