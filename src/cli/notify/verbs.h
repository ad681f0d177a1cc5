#pragma once
/* The verbs of "faering notify". They get a FleetGroup. */
#include "cli/fleet-group.h"
#include "monitoring/notify/service/notify.h"

extern const Verb notify_verbs[];

int notify_group_main(const char *program, int argc, char **argv);

VerbRun notify_verb_add;
VerbRun notify_verb_start;
VerbRun notify_verb_remove;
