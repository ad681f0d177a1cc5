libfleet_pair_plan = static_library('fleet-pair-plan', files('groups.c', 'outlook.c', 'partners.c', 'plan.c'), dependencies: [fleet_recovery_dep])
fleet_pair_plan_dep = declare_dependency(link_with: libfleet_pair_plan, dependencies: [fleet_recovery_dep])
