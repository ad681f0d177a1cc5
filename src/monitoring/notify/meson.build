libnotify = static_library('notify', 'answer.c', 'forms.c', 'ledger.c', 'mail.c', 'message.c', 'records.c', 'select-problems.c',
                           include_directories: source_root, dependencies: [status_model_dep])
notify_dep = declare_dependency(link_with: libnotify, dependencies: [status_model_dep])

unit_tests += [{'folder': 'monitoring/notify', 'dependencies': [notify_dep], 'names': ['answer', 'ledger', 'message', 'records', 'select-problems']}]
fuzzers += [{'name': 'notify', 'dependencies': [notify_dep]}]
