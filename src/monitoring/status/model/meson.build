libstatus_model = static_library('status-model', 'fact.c', 'problem.c', include_directories: source_root, dependencies: [base_dep, jansson])
status_model_dep = declare_dependency(link_with: libstatus_model, dependencies: [base_dep, jansson])
