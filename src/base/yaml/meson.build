yaml = dependency('yaml-0.1')

libyaml_tree = static_library('yaml-tree', 'scalar.c', 'tree.c', 'typography.c', dependencies: [base_dep, yaml])
yaml_dep = declare_dependency(link_with: libyaml_tree, dependencies: [base_dep, yaml])
