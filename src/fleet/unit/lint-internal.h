#pragma once
/* What the files of lint share. 0 or -ENOMEM. */
#include "fleet/unit/lint.h"

/* lint-fleet.c: keys of [X-Fleet] and their values. */
int lint_fleet_option(const UnitOption *option, LintReport *report);
int lint_fleet_whole(const UnitFile *file, const char *name, LintReport *report);

/* lint-systemd.c: what systemd makes of the rest. */
int lint_systemd_option(const char *section, const UnitOption *option, LintReport *report);
int lint_systemd_whole(const UnitFile *file, const char *name, LintReport *report);

/* lint-habits.c: comments after values, names without a type; limits that do not reach a container. */
int lint_habits_option(const char *section, const UnitOption *option, LintReport *report);
int lint_container_limits(const UnitFile *file, LintReport *report);

/* lint-volumes.c: data that a move would leave behind. */
int lint_volumes(const UnitFile *file, LintReport *report);

/* lint-network.c: Network= and the container that it is for. */
int lint_network(const UnitFile *file, LintReport *report);

/* lint-placement.c: whether a machine of the cluster could run it. */
int lint_placement(const UnitFile *file, const char *name, const LintCluster *cluster, LintReport *report);
