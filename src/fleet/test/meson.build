# Registry, engine and agent on a store and a supervisor in memory.
unit_tests += [{'folder': 'fleet/test', 'dependencies': [fleet_dep, storeclient_fake_dep, supervisor_fake_dep], 'names': [
  'agent', 'engine', 'network', 'presence', 'recorder', 'registry', 'starts', 'volumes',
]}]
