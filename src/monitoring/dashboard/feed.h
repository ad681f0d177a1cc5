#pragma once
/* The commands that keep the dashboard's page up to date. Each prints one JSON object a line, and returns 0 or UI_FAILED. */
#include <jansson.h>

#include "base/str.h"
#include "base/ui.h"

/* Prints the members of the view (view.h) whenever they change, and {} as a sign of life, until it loses fleet. */
int feed_cluster(const Ui *ui);

/* Prints the facts of "faering status" twice: first without the probes of each machine, and then with them. */
int feed_facts(const Ui *ui);

/* Prints the usage of the machines with these IDs at intervals, until nobody reads it. */
int feed_usage(const Ui *ui, const StringList *machines);

/* Prints one line. It ends the program if nobody reads any more. */
void feed_print(const Ui *ui, const json_t *object);
