# For tests and simulations of what drives a supervisor, and faering-fleet's --supervisor fake.
libsupervisor_fake = static_library('supervisor-fake', 'fake-supervisor.c', 'fake-supervisor-loop.c', include_directories: source_root,
                                    dependencies: [base_dep, unitfile_dep, libuv])
supervisor_fake_dep = declare_dependency(link_with: libsupervisor_fake, dependencies: [base_dep, unitfile_dep, libuv])
