libstoreclient_fake = static_library('storeclient-fake', files('fake-storeclient.c'), include_directories: source_root,
                                     dependencies: [storeclient_dep, tree_dep])
storeclient_fake_dep = declare_dependency(link_with: libstoreclient_fake, dependencies: [storeclient_dep, tree_dep])
