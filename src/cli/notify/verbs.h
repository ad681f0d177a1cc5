#pragma once
/* The verbs of "faering notify". They get a FleetGroup. */
#include "cli/fleet/fleet.h"
#include "notify/service/notify.h"

extern const Verb notify_verbs[];

int notify_group_main(const char *program, int argc, char **argv);

int notify_verb_add(void *group, int argc, char **argv);
int notify_verb_remove(void *group, int argc, char **argv);
